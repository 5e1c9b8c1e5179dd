#include "store/reads/range_body.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "store/mvcc/held_range.h"
#include "store/mvcc/keys_only.h"

namespace kvorum::reads {

RangeBody::RangeBody(Records records, RangeOrigin origin)
    : range_end_(origin.range.end),
      origin_(std::move(origin)),
      size_(records.size() + origin_.rest_bytes),
      mean_record_bytes_(records.size() / std::max<size_t>(records.count(), 1)),
      records_(std::move(records)),
      position_(records_.count()) {
  if (origin_.held == nullptr) origin_.held = origin_.store->Hold(origin_.range, origin_.revision);
  origin_.range = {};
}

absl::Status RangeBody::Read(char* out, size_t bytes) {
  while (bytes > 0) {
    if (records_.left() == 0) KVORUM_RETURN_IF_ERROR(ReadNextPiece(bytes));
    const size_t part = std::min(bytes, records_.left());
    KVORUM_RETURN_IF_ERROR(records_.Read(out, part));
    out += part;
    bytes -= part;
  }
  return absl::OkStatus();
}

absl::Status RangeBody::Pause() {
  if (records_.left() > 0) {
    KVORUM_ASSIGN_OR_RETURN(Records::Cursor cursor, records_.Stop());
    origin_.next_key = std::move(cursor.key);
    position_ -= records_.count() - cursor.position;
    sent_bytes_ = cursor.read_bytes;
  }
  // An assignment would keep the memory of the strings.
  const Records dropped = std::exchange(records_, {});
  return absl::OkStatus();
}

absl::Status RangeBody::ReadNextPiece(size_t bytes) {
  constexpr size_t kMaxRecords = 1000;
  const size_t records = std::min(bytes / std::max<size_t>(mean_record_bytes_, 1) + 1, kMaxRecords);
  mvcc::RangeOptions options{
      .range = {.key = origin_.next_key, .end = origin_.held == nullptr ? range_end_ : origin_.held->end},
      .revision = origin_.revision,
      .limit = static_cast<int64_t>(records),
      .skip_count = true,
      .check_later = true,
      .is_uncounted = true,
      .held = origin_.held.get()};
  if (const SelectedRevisions& selected = origin_.selected)
    options.listed = std::span(*selected).subspan(position_, std::min(records, selected->size() - position_));
  KVORUM_ASSIGN_OR_RETURN(mvcc::RangeResult found, origin_.store->Range(options));
  // Only a member whose data was replaced by that of another history gets here.
  if (found.records.empty()) return mvcc::CompactedError();
  origin_.next_key = std::move(found.next_key);
  const size_t count = found.records.size();
  position_ += count;
  for (size_t i = 0; i < count && origin_.keys_only; ++i)
    KVORUM_RETURN_IF_ERROR(mvcc::CheckWithoutValue(found, i));
  records_ = {};
  records_.Add({.found = std::move(found), .count = count, .cold = {}}, origin_.keys_only);
  if (sent_bytes_ >= records_.size()) return mvcc::CompactedError();
  return records_.Read(nullptr, std::exchange(sent_bytes_, 0));
}

}  // namespace kvorum::reads
