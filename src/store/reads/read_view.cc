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

absl::StatusOr<apply::KvReply> ReadView::Txn(const apply::TxnRequestView& txn,
                                             const std::atomic<bool>* cancelled) const {
  std::optional<auth::ReadPermit> permit;  // all permits have the same revision, so one check suffices
  for (const apply::CompareView& compare : txn.compare) {
    KVORUM_ASSIGN_OR_RETURN(permit, users_.PermitRead(caller_, compare.key, compare.range_end));
  }
  for (const auto* ops : {&txn.success, &txn.failure}) {
    for (const apply::RequestOpView& op : *ops) {
      KVORUM_ASSIGN_OR_RETURN(permit, users_.PermitRead(caller_, op.range.key, op.range.range_end));
    }
  }
  KVORUM_ASSIGN_OR_RETURN(apply::KvReply reply, apply::ReadTxn(*store_, txn, cancelled));
  if (permit) KVORUM_RETURN_IF_ERROR(permit->Check());
  return reply;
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
