#include "api/v3/call.h"

#include "absl/container/inlined_vector.h"
#include "api/v3/errors.h"
#include "api/v3/inner_calls.h"
#include "api/v3/request_stats.h"
#include "base/status.h"
#include "base/wire.h"

namespace kvorum::api_v3 {
namespace {

/// The writes that one turn of a loop has read. They go to the member together, so that the first one does
/// not wake its threads and start a write of the log by itself.
class TurnProposals final : public http::TurnEnd {
 public:
  explicit TurnProposals(member::Member& member) : member_(member) {}

  /// On `loop`.
  static void Add(http::Loop& loop, member::Member& member, member::Proposal proposal) {
    thread_local std::weak_ptr<TurnProposals> newest;  // the loop holds it until the turn ends
    std::shared_ptr<TurnProposals> batch = newest.lock();
    if (batch == nullptr || &batch->member_ != &member) {
      newest = batch = std::make_shared<TurnProposals>(member);
      loop.AtTurnEnd(batch);
    }
    batch->proposals_.push_back(std::move(proposal));
    if (batch->proposals_.size() == kMost) batch->OnTurnEnd();
  }

  void OnTurnEnd() override {
    member_.writes().ProposeAll({proposals_.data(), proposals_.size()});
    proposals_.clear();
  }

 private:
  /// In a long turn, the disk should not stand idle.
  static constexpr size_t kMost = 32;

  member::Member& member_;
  absl::InlinedVector<member::Proposal, kMost> proposals_;
};

bool IsSet(std::string_view request, uint32_t flag) {
  bool set = false;
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == flag && field.type == wire::Type::kVarint) set = field.varint != 0;
  }
  return set;
}

/// For an inner call that wants to know it. On the apply thread.
void AwaitLateResult(const Call& call, apply::RequestId id) {
  const LateResult* const wanted = LateResultOf(call.info());
  if (wanted == nullptr) return;
  call.member().writes().AwaitOverdue(id, kCleanupTime,
                                      [&loop = call.loop(), late = *wanted](apply::Result result) mutable {
                                        loop.Post([late = std::move(late), result = std::move(result)] {
                                          if (result.status.ok()) late(result);
                                        });
                                      });
}

}  // namespace

void Call::Reply(int64_t revision, uint64_t term, std::string_view body) {
  const ResponseHeader header = core_->header();
  const size_t size = header.Size(revision, term) + body.size();
  call_->Reply(size, [&](char* out) {
    out = header.Put(out, revision, term);
    if (!body.empty()) std::memcpy(out, body.data(), body.size());
  });
  Measure(absl::OkStatus(), body, size, 0);
}

MonotonicTime Call::ReplyInPlace(size_t size, int64_t count, absl::FunctionRef<void(char* out)> fill) {
  call_->Reply(size, fill);
  return Measure(absl::OkStatus(), {}, size, count);
}

void Call::Reply(grpc::Payload response, int64_t count) {
  const size_t size = response.size();
  call_->Reply(std::move(response));
  Measure(absl::OkStatus(), {}, size, count);
}

void Call::Reply(std::unique_ptr<grpc::MessageSource> response, int64_t count) {
  const size_t size = response->size();
  call_->Reply(std::move(response));
  Measure(absl::OkStatus(), {}, size, count);
}

void Call::Fail(const absl::Status& internal) { FailWith(ToClientError(internal)); }

void Call::FailWith(const absl::Status& status) {
  call_->Fail(status);
  Measure(status, {}, 0, 0);
}

MonotonicTime Call::Measure(const absl::Status& status, std::string_view body, size_t size, int64_t count) {
  const MonotonicTime now = core_->Now();
  const auto elapsed = now - start_;
  core_->Audit(call_->info(), call_->request(), status);
  if (trace_ != nullptr)
    core_->options().tracing->exporter.Add(trace_->End(stats_->path, start_, now, status));
  if (metrics::Histogram* histogram = status.ok() ? stats_->succeeded : stats_->failed)
    histogram->Observe(elapsed);
  const bool slow = elapsed > core_->options().warning_unary_request_duration;
  if (!slow && !core_->logger().Enabled(LogLevel::kDebug)) return now;
  LogRequestStats(core_->logger(), slow ? LogLevel::kWarn : LogLevel::kDebug,
                  {.method = stats_->path,
                   .remote = call_->info().remote,
                   .duration = elapsed,
                   .request = call_->request(),
                   .body = body,
                   .response_size = size,
                   .response_count = count});
  return now;
}

void Admit(Call call, const Door& door, std::function<void(Call)> implementation) {
  auto begin = [audience = door.audience, implementation = std::move(implementation)](Call known) {
    if (known.core().gate().closed()) {
      const absl::Status admitted = known.core().AdmitUser(known.info(), audience, known.request().size());
      if (!admitted.ok()) return known.Fail(admitted);
    }
    implementation(std::move(known));
  };
  const bool serializable = door.serializable_field != 0 && IsSet(call.request(), door.serializable_field);
  if (call.core().gate().Confirms(call.info(), serializable ? Confirmation::kNone : door.confirmation)) {
    return WhenReadConfirmed(std::move(call), std::move(begin));
  }
  begin(std::move(call));
}

void Propose(Call call, apply::RequestKind kind, std::string_view encoded) {
  Propose(std::move(call), kind, encoded, [](Call answered, apply::Result result) {
    answered.Reply(result.revision, result.term, result.body);
  });
}

void Propose(Call call, apply::RequestKind kind, std::string_view encoded,
             absl::AnyInvocable<void(Call, apply::Result)> then) {
  if (!call.core().gate().closed()) return ProposeAs(std::move(call), {}, kind, encoded, std::move(then));
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  ProposeAs(std::move(call), *caller, kind, encoded, std::move(then));
}

void ProposeAs(Call call, const auth::Caller& caller, apply::RequestKind kind, std::string_view encoded,
               absl::AnyInvocable<void(Call, apply::Result)> then) {
  member::Member& member = call.member();
  const MonotonicTime deadline = call.Deadline();
  http::Loop& home = call.loop();
  member::Proposal proposal = member.writes().NewProposal(
      {kind, encoded}, caller, deadline,
      [call = std::move(call), then = std::move(then)](apply::Result result) mutable {
        call.NoteApplied(result.index);
        if (result.overdue) AwaitLateResult(call, *result.overdue);
        http::Loop& loop = call.loop();
        loop.Post([call = std::move(call), then = std::move(then), result = std::move(result)]() mutable {
          if (!result.status.ok()) {
            call.Fail(result.status);
          } else {
            then(std::move(call), std::move(result));
          }
        });
      });
  TurnProposals::Add(home, member, std::move(proposal));
}

}  // namespace kvorum::api_v3
