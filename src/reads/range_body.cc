#include "reads/range_body.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "mvcc/keys_only.h"

namespace kvorum::reads {

RangeBody::RangeBody(Records records, const RangeOrigin& origin)
    : range_end_(origin.range_end),
      origin_(origin),
      size_(records.size()),
      mean_record_bytes_(size_ / std::max<size_t>(records.count(), 1)),
      records_(std::move(records)) {
  origin_.range_end = {};
}

absl::Status RangeBody::Read(char* out, size_t bytes) {
  while (bytes > 0) {
    if (records_.left() == 0) KVORUM_RETURN_IF_ERROR(Refill(bytes));
    const size_t part = std::min(bytes, records_.left());
    KVORUM_RETURN_IF_ERROR(records_.Read(out, part));
    out += part;
    bytes -= part;
  }
  return absl::OkStatus();
}

absl::Status RangeBody::Pause() {
  if (records_.left() > 0) {
    std::vector<std::string> keys;
    KVORUM_ASSIGN_OR_RETURN(sent_bytes_, records_.VisitKeysLeft([&](std::string_view key) {
      keys.emplace_back(key);
      return !origin_.plain;
    }));
    if (origin_.plain) {
      next_key_ = std::move(keys.front());
    } else {
      for (const std::string& key : keys) keys_bytes_ += sizeof(std::string) + key.size();
      keys_.insert(keys_.end(), std::make_move_iterator(keys.rbegin()), std::make_move_iterator(keys.rend()));
    }
  }
  // An assignment would keep the memory of the strings.
  const Records dropped = std::exchange(records_, {});
  return absl::OkStatus();
}

absl::Status RangeBody::Refill(size_t bytes) {
  constexpr size_t kMaxRecords = 1000;
  if (!origin_.plain) {
    KVORUM_CHECK(!keys_.empty(), "a read past the last key");
    next_key_ = std::move(keys_.back());
    keys_.pop_back();
    keys_bytes_ -= sizeof(std::string) + next_key_.size();
  }
  const size_t records = std::min(bytes / std::max<size_t>(mean_record_bytes_, 1) + 1, kMaxRecords);
  KVORUM_ASSIGN_OR_RETURN(
      mvcc::RangeResult found,
      origin_.store->Range(
          {.range = {.key = next_key_, .end = origin_.plain ? range_end_ : std::string_view()},
           .revision = origin_.revision,
           .limit = static_cast<int64_t>(records),
           .skip_count = true,
           .check_later = true}));
  // Only a member whose data was replaced by that of another history gets here.
  if (found.records.empty()) return mvcc::CompactedError();
  next_key_ = std::move(found.next_key);
  records_ = {};
  const size_t count = found.records.size();
  if (origin_.keys_only) {
    for (size_t i = 0; i < count; ++i) KVORUM_RETURN_IF_ERROR(mvcc::CheckWithoutValue(found, i));
    records_.AddChecked(std::move(found.records), /*keys_only=*/true);
  } else {
    records_.Add({.found = std::move(found), .count = count, .cold = {}});
  }
  if (sent_bytes_ >= records_.size()) return mvcc::CompactedError();
  return records_.Read(nullptr, std::exchange(sent_bytes_, 0));
}

}  // namespace kvorum::reads
