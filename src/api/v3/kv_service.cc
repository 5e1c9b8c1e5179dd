#include <algorithm>
#include <memory>
#include <utility>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/long_read.h"
#include "api/v3/quota_check.h"
#include "api/v3/range.h"
#include "api/v3/requests.h"
#include "base/status.h"
#include "store/apply/kv.h"
#include "store/apply/read_cost.h"
#include "store/auth/errors.h"
#include "store/quotas/enforcer.h"

namespace kvorum::api_v3 {
namespace {

using SharedTxn = std::shared_ptr<const ParsedTxn>;  // by the call's loop and a thread for long reads

admission::Cost CostOf(const apply::ReadCost& reads) { return admission::ReadCost(reads.keys, reads.bytes); }

/// Measures a transaction that reads more than its I/O thread may, and goes on with `then(Call, ReadCost)`
/// unless that is too much.
template <typename Then>
void MeasureOffLoop(Call call, auth::Identity caller, SharedTxn txn, Then then) {
  member::Member& member = call.member();
  ReadOffLoop(
      std::move(call), kTypicalLongReadCost,
      [&member, caller = std::move(caller),
       txn = std::move(txn)](const std::atomic<bool>& cancelled) -> absl::StatusOr<apply::ReadCost> {
        apply::ReadCost reads;
        const reads::ReadView view = member.reads().Open(caller);
        KVORUM_ASSIGN_OR_RETURN(const bool fits,
                                view.ReadsAtMost(txn->view, apply::kMaxReadCost, &cancelled, &reads));
        if (!fits) return apply::ReadsTooMuchError();
        return reads;
      },
      std::move(then));
}

/// Proposes `request->encoded`, unless `request->view` reads too much.
void ProposeMeasured(Call call, apply::RequestKind kind, std::unique_ptr<ParsedTxn> request) {
  member::Member& member = call.member();
  ApplyEstimate estimate{.changes = member.reads().Open({}).CostOfChanges(request->view)};
  if (apply::ReadsFewKeys(request->view)) {
    estimate.reads.memory_bytes = member.reads().Open({}).ResponseBytes(request->view);
    return Propose(std::move(call), kind, request->encoded, estimate);
  }
  absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  const bool little = member.reads().Open(*caller).ReadsLittle(request->view, &estimate.reads);
  ChargeShortRead(call, admission::ReadCost(estimate.reads.keys));
  if (little) return Propose(std::move(call), kind, request->encoded, estimate);
  const SharedTxn shared = std::move(request);
  MeasureOffLoop(std::move(call), *std::move(caller), shared,
                 [kind, shared, estimate](Call measured, apply::ReadCost reads) mutable {
                   estimate.reads = reads;
                   Propose(std::move(measured), kind, shared->encoded, estimate);
                 });
}

/// For a write of one key.
ApplyEstimate EstimateOf(const Call& call, std::string_view key, bool prev_kv) {
  return {.reads = {.memory_bytes = prev_kv ? call.member().reads().Open({}).RecordBytes(key) : 0}};
}

void ProposePut(Call&& call, const apply::PutRequestView& put, std::string_view encoded) {
  if (absl::Status quota = call.member().writes().CheckQuota(apply::QuotaCost(put)); !quota.ok()) {
    return call.Fail(quota);
  }
  const ApplyEstimate estimate = EstimateOf(call, put.key, put.prev_kv);
  Propose(std::move(call), apply::RequestKind::kPut, encoded, estimate);
}

void Put(Call call) {
  const auto put = ParsePut(call.request());
  if (!put.ok()) return call.FailWith(put.status());
  const std::string_view encoded = put->encoded(call.request());
  if (call.member().prefix_quotas().SurelyFits(put->view))
    return ProposePut(std::move(call), put->view, encoded);
  // It is checked as a transaction with this one operation.
  auto request = std::make_unique<ParsedTxn>();
  request->encoded = put->reencoded;
  apply::RequestOpView& op = request->view.success.emplace_back();
  op.kind = apply::RequestOpView::Kind::kPut;
  op.put = put->view;  // points into the call, which outlives the check
  CheckPrefixQuotas(std::move(call), std::move(request), [](Call checked, std::unique_ptr<ParsedTxn> txn) {
    const std::string_view body = txn->encoded.empty() ? checked.request() : std::string_view(txn->encoded);
    ProposePut(std::move(checked), txn->view.success.front().put, body);
  });
}

void DeleteRange(Call call) {
  const auto del = ParseDeleteRange(call.request());
  if (!del.ok()) return call.FailWith(del.status());
  const std::string_view encoded = del->encoded(call.request());
  if (del->view.range_end.empty()) {
    const ApplyEstimate estimate = EstimateOf(call, del->view.key, del->view.prev_kv);
    return Propose(std::move(call), apply::RequestKind::kDeleteRange, encoded, estimate);
  }
  // It is measured as a transaction with this one operation.
  auto request = std::make_unique<ParsedTxn>();
  request->encoded = encoded;
  apply::RequestOpView& op = request->view.success.emplace_back();
  op.kind = apply::RequestOpView::Kind::kDeleteRange;
  op.delete_range = del->view;  // points into the call, which outlives the measuring
  ProposeMeasured(std::move(call), apply::RequestKind::kDeleteRange, std::move(request));
}

void ReplyWithTxn(Call call, reads::TxnAnswer answer) {
  const uint64_t term = call.member().status().term;
  if (answer.body.has_ranges())
    return ReplyFromDatabase(call, answer.revision, term, std::move(answer.body), /*count=*/0);
  std::string body(answer.body.size(), '\0');
  if (const absl::Status read = answer.body.Read(body.data(), body.size()); !read.ok())
    return call.Fail(read);
  call.ReplyWithBody(answer.revision, term, std::move(body));
}

void AnswerLongReadTxn(Call call, auth::Identity caller, SharedTxn txn, const apply::ReadCost& reads) {
  if (!TryReserve(call, reads.memory_bytes)) {
    return AwaitMemory(std::move(call), reads.memory_bytes, [caller, txn, reads](Call admitted) {
      AnswerLongReadTxn(std::move(admitted), caller, txn, reads);
    });
  }
  member::Member& member = call.member();
  ReadOffLoop(
      std::move(call), CostOf(reads),
      [&member, caller = std::move(caller), txn = std::move(txn)](const std::atomic<bool>& cancelled) {
        return member.reads().Open(caller).LongTxn(txn->view, cancelled);
      },
      &ReplyWithTxn);
}

void ServeReadTxn(Call call, std::unique_ptr<ParsedTxn> txn) {
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  const reads::ReadView view = call.member().reads().Open(*caller);
  apply::ReadCost reads;
  if (!view.ReadsLittle(txn->view, &reads)) {
    ChargeShortRead(call, admission::ReadCost(reads.keys));
    const SharedTxn shared = std::move(txn);
    return MeasureOffLoop(std::move(call), *caller, shared,
                          [caller = *caller, shared](Call measured, apply::ReadCost all) {
                            AnswerLongReadTxn(std::move(measured), caller, shared, all);
                          });
  }
  absl::StatusOr<apply::KvReply> reply = view.Txn(txn->view);
  if (!reply.ok()) return call.Fail(reply.status());
  const int64_t size = std::ssize(reply->body);
  ChargeShortRead(call, admission::ReadCost(2 * reads.keys, size));
  if (TryReserve(call, size))
    return call.ReplyWithBody(reply->revision, call.member().status().term, std::move(reply->body));
  AwaitMemory(std::move(call), size, [txn = std::move(txn)](Call admitted) mutable {
    ServeReadTxn(std::move(admitted), std::move(txn));
  });
}

/// REQUIRES: IsReadOnly(txn->view)
void AnswerReadTxn(Call call, std::unique_ptr<ParsedTxn> txn) {
  const int64_t keys =
      apply::ReadsFewKeys(txn->view) ? 1 : call.member().options().read_limits.inline_records;
  InTurnForShortRead(std::move(call), keys, [txn = std::move(txn)](Call admitted) mutable {
    ServeReadTxn(std::move(admitted), std::move(txn));
  });
}

/// Whether every release checks a permission for `txn`. etcd 3.4 does not look into nested transactions.
bool NamesKeys(const apply::TxnRequestView& txn) {
  const auto names_keys = [](const apply::RequestOpView& op) {
    return op.kind != apply::RequestOpView::Kind::kTxn;
  };
  return !txn.compare.empty() || std::ranges::any_of(txn.success, names_keys) ||
         std::ranges::any_of(txn.failure, names_keys);
}

/// `login`: whether the caller was admitted as a user.
void ProposeTxn(Call call, std::unique_ptr<ParsedTxn> txn, const absl::Status& login) {
  if (absl::Status quota = call.member().writes().CheckQuota(apply::QuotaCost(txn->view)); !quota.ok()) {
    return call.Fail(quota);
  }
  if (login.ok()) return ProposeMeasured(std::move(call), apply::RequestKind::kTxn, std::move(txn));
  if (login != auth::UserEmptyError()) return call.Fail(login);
  // The entry will be refused, but its size and the alarms are checked first. Measuring the transaction would
  // let anonymous callers cause work.
  Propose(std::move(call), apply::RequestKind::kTxn, txn->encoded);
}

void Txn(Call call) {
  absl::StatusOr<std::unique_ptr<ParsedTxn>> parsed =
      ParseTxn(call.request(), call.core().options().max_txn_ops);
  if (!parsed.ok()) return call.FailWith(parsed.status());
  const ParsedTxn& txn = **parsed;
  const absl::Status login = call.core().gate().Admit(call.info(), Audience::kUsers);
  if (!login.ok() && !NamesKeys(txn.view)) return call.Fail(login);
  if (apply::IsReadOnly(txn.view)) {
    if (apply::IsSerializable(txn.view)) return AnswerReadTxn(std::move(call), *std::move(parsed));
    return WhenReadConfirmed(std::move(call), [txn = *std::move(parsed)](Call confirmed) mutable {
      AnswerReadTxn(std::move(confirmed), std::move(txn));
    });
  }
  if (!login.ok() || call.member().prefix_quotas().SurelyFits(txn.view))
    return ProposeTxn(std::move(call), *std::move(parsed), login);
  CheckPrefixQuotas(std::move(call), *std::move(parsed),
                    [](Call checked, std::unique_ptr<ParsedTxn> fitting) {
                      ProposeTxn(std::move(checked), std::move(fitting), absl::OkStatus());
                    });
}

/// Answers when the removal is finished and on disk here.
void AnswerWhenRemoved(Call call, int64_t revision, apply::Result result) {
  member::Member& member = call.member();
  member.database().WaitCompacted(
      revision, [call = std::move(call), result = std::move(result)](absl::Status status) mutable {
        http::Loop& loop = call.loop();
        loop.Post([call = std::move(call), result = std::move(result), status = std::move(status)]() mutable {
          if (!status.ok()) return call.Fail(status);
          call.Reply(result.revision, result.term, result.body);
        });
      });
}

void Compact(Call call) {
  etcdserverpb::CompactionRequest request;
  if (!request.ParseFromArray(call.request().data(), static_cast<int>(call.request().size()))) {
    return call.FailWith(MalformedRequestError());
  }
  request.DiscardUnknownFields();
  const std::string encoded = request.SerializeAsString();
  if (!request.physical()) return Propose(std::move(call), apply::RequestKind::kCompaction, encoded);
  Propose(std::move(call), apply::RequestKind::kCompaction, encoded,
          [revision = request.revision()](Call compacted, apply::Result result) {
            AnswerWhenRemoved(std::move(compacted), revision, std::move(result));
          });
}

}  // namespace

void RegisterKv(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/etcdserverpb.KV/Range", &Range);
  AddUnary(core, server, "/etcdserverpb.KV/Put", &Put);
  AddUnary(core, server, "/etcdserverpb.KV/DeleteRange", &DeleteRange);
  AddUnary(core, server, "/etcdserverpb.KV/Txn", &Txn);
  AddUnary(core, server, "/etcdserverpb.KV/Compact", &Compact);
  RegisterRangeStream(core, server);
}

}  // namespace kvorum::api_v3
