#include "store/reads/read_view.h"

#include <optional>

#include "base/status.h"

namespace kvorum::reads {

absl::StatusOr<RangeRead> ReadView::Range(const apply::RangeRequestView& request) const {
  KVORUM_ASSIGN_OR_RETURN(const auth::ReadPermit permit,
                          users_.PermitRead(caller_, request.key, request.range_end));
  return absl::StatusOr<RangeRead>(absl::in_place, RangeReader(store_, request, permit), limits_);
}

absl::StatusOr<std::unique_ptr<RangeChunks>> ReadView::Chunks(
    const apply::RangeRequestView& request, std::shared_ptr<const void> request_bytes) const {
  KVORUM_ASSIGN_OR_RETURN(const auth::ReadPermit permit,
                          users_.PermitRead(caller_, request.key, request.range_end));
  return std::make_unique<RangeChunks>(RangeReader(store_, request, permit), std::move(request_bytes),
                                       limits_);
}

absl::StatusOr<mvcc::KeyChanges> ReadView::Changes(std::string_view key, int64_t before, size_t limit) const {
  KVORUM_ASSIGN_OR_RETURN(const auth::ReadPermit permit, users_.PermitRead(caller_, key, {}));
  KVORUM_ASSIGN_OR_RETURN(mvcc::KeyChanges changes, store_->Changes(key, before, limit));
  KVORUM_RETURN_IF_ERROR(permit.Check());
  return changes;
}

absl::StatusOr<KeyTree> ReadView::Tree() const {
  KVORUM_ASSIGN_OR_RETURN(auth::Store::Reach reach, users_.ReachOf(caller_, auth::Access::kRead));
  return KeyTree(store_, std::move(reach));
}

absl::StatusOr<std::optional<auth::ReadPermit>> ReadView::PermitTxn(const apply::TxnRequestView& txn) const {
  std::optional<auth::ReadPermit> permit;  // all permits have the same revision, so one check suffices
  for (const apply::CompareView& compare : txn.compare) {
    KVORUM_ASSIGN_OR_RETURN(permit, users_.PermitRead(caller_, compare.key, compare.range_end));
  }
  for (const auto* ops : {&txn.success, &txn.failure}) {
    for (const apply::RequestOpView& op : *ops) {
      KVORUM_ASSIGN_OR_RETURN(permit, users_.PermitRead(caller_, op.range.key, op.range.range_end));
    }
  }
  return permit;
}

absl::StatusOr<apply::KvReply> ReadView::Txn(const apply::TxnRequestView& txn) const {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<auth::ReadPermit> permit, PermitTxn(txn));
  KVORUM_ASSIGN_OR_RETURN(apply::KvReply reply, apply::ReadTxn(*store_, txn));
  if (permit) KVORUM_RETURN_IF_ERROR(permit->Check());
  return reply;
}

absl::StatusOr<TxnAnswer> ReadView::LongTxn(const apply::TxnRequestView& txn,
                                            const std::atomic<bool>& cancelled) const {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<auth::ReadPermit> permit, PermitTxn(txn));
  TxnAnswer answer;
  const auto read_branch = [&](const apply::ChosenBranch& branch) {
    answer = {.body = {}, .revision = branch.revision};
    answer.body.Append(branch.head);
    for (const apply::RequestOpView& op : branch.ops) {
      KVORUM_RETURN_IF_ERROR(AppendResponse(op.range, branch.revision, cancelled, answer.body));
      if (answer.body.size() > apply::kMaxReplyBytes) return apply::ReadsTooMuchError();
    }
    return absl::OkStatus();
  };
  KVORUM_RETURN_IF_ERROR(apply::ChooseBranch(*store_, txn, cancelled, read_branch));
  if (permit) KVORUM_RETURN_IF_ERROR(permit->Check());
  return answer;
}

absl::Status ReadView::AppendResponse(apply::RangeRequestView request, int64_t revision,
                                      const std::atomic<bool>& cancelled, ResponseBody& body) const {
  if (request.revision <= 0) request.revision = revision;
  KVORUM_ASSIGN_OR_RETURN(RangeRead read, Range(request));
  KVORUM_ASSIGN_OR_RETURN(RangeAnswer answer, read.ReadLong(cancelled));
  const std::string tail = EncodeRangeTail(answer);
  body.Append(apply::EncodeRangeHead(revision, answer.records_bytes() + tail.size()));
  if (answer.records_bytes() <= limits_.checked_bytes && answer.origin.rest_bytes == 0) {
    std::string records(answer.records.size(), '\0');
    answer.records.CopyTo(records.data());
    body.Append(records);
  } else {
    KVORUM_RETURN_IF_ERROR(body.AppendRecords(answer));
  }
  body.Append(tail);
  return absl::OkStatus();
}

absl::StatusOr<bool> ReadView::ReadsAtMost(const apply::TxnRequestView& txn, apply::ReadCost limit,
                                           const std::atomic<bool>* cancelled,
                                           apply::ReadCost* measured) const {
  const auto is_cancelled = [cancelled] { return cancelled != nullptr && cancelled->load(); };
  absl::StatusOr<bool> fits = apply::ReadsAtMost(
      *store_, txn, limit,
      [&](const mvcc::KeyRange& range) {
        return !is_cancelled() && users_.PermitRead(caller_, range.key, range.end).ok();
      },
      measured);
  if (is_cancelled()) return absl::CancelledError("context canceled");
  return fits;
}

bool ReadView::ReadsLittle(const apply::TxnRequestView& txn, apply::ReadCost* measured) const {
  // If the estimate fails, the slow path reports the error.
  return apply::ReadsFewKeys(txn) ||
         ReadsAtMost(txn, {.keys = limits_.inline_records, .bytes = limits_.inline_bytes}, nullptr, measured)
             .value_or(false);
}

}  // namespace kvorum::reads
