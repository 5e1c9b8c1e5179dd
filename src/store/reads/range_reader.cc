#include "store/reads/range_reader.h"

#include <utility>

#include "base/status.h"
#include "store/mvcc/keys_only.h"

namespace kvorum::reads {

bool RangeReader::HasLongSelection(int64_t keys) {
  if (request_.range_end.empty() || is_plain() || selected_ != nullptr) return false;
  const absl::StatusOr<mvcc::RangeResult> counted =
      store_->Range({.range = {request_.key, request_.range_end},
                     .revision = request_.revision,
                     .count_only = true,
                     .is_uncounted = true});
  count_ = counted.ok() ? counted->count : 0;  // Select finds the error again
  return count_ > (request_.sort_target == apply::RangeRequestView::Target::kValue ? 1 : keys);
}

int64_t RangeReader::selection_bytes() const {
  if (is_plain()) return 0;
  const bool keeps_all =
      request_.limit <= 0 || request_.sort_target == apply::RangeRequestView::Target::kValue;
  return (keeps_all ? count_ : std::min(count_, request_.limit)) * mvcc::Selector::kBytesPerKey;
}

absl::Status RangeReader::Select() {
  if (is_plain() || selected_ != nullptr) return absl::OkStatus();
  mvcc::RangeOptions options = apply::OptionsFor(request_);
  options.only_revisions = true;
  KVORUM_ASSIGN_OR_RETURN(mvcc::RangeResult found, store_->Range(options));
  revision_ = found.revision;
  count_ = found.count;
  selected_ = std::make_shared<const std::vector<mvcc::Revision>>(std::move(found.unchecked));
  return absl::OkStatus();
}

int64_t RangeReader::available() const {
  if (request_.count_only) return 0;
  return selected_ == nullptr ? count_ : std::ssize(*selected_);
}

absl::StatusOr<RecordPiece> RangeReader::Next(int64_t records, size_t max_bytes) {
  KVORUM_RETURN_IF_ERROR(Select());
  const bool is_first = revision_ == 0;
  mvcc::RangeOptions options = {
      .range = {.key = is_first ? request_.key : next_key_, .end = request_.range_end},
      .revision = read_revision(),
      .limit = request_.limit > 0 ? std::min(records, request_.limit - taken_) : records,
      .count_only = request_.count_only,
      .skip_count = !is_first,
      .check_later = true,
      .keys_only = request_.keys_only,
      .is_uncounted = selected_ != nullptr,
  };
  if (selected_ != nullptr)
    options.listed = std::span(*selected_).subspan(taken_, std::min(options.limit, available() - taken_));
  absl::StatusOr<RecordPiece> piece(absl::in_place);
  mvcc::RangeResult& found = piece->found;
  if (selected_ == nullptr || !options.listed.empty()) {
    KVORUM_ASSIGN_OR_RETURN(found, store_->Range(options));
  }
  if (request_.keys_only || max_bytes != SIZE_MAX) KVORUM_RETURN_IF_ERROR(Trim(max_bytes, found));
  if (is_first) {
    revision_ = found.revision;
    count_ = found.count;
  }
  piece->count = found.records.size();
  taken_ += std::ssize(found.records);
  complete_ = found.records.empty() || taken_ == available() || taken_ == request_.limit;
  next_key_ = std::move(found.next_key);
  KVORUM_RETURN_IF_ERROR(permit_.Check());
  return piece;
}

absl::Status RangeReader::Trim(size_t max_bytes, mvcc::RangeResult& found) const {
  size_t kept = 0;
  for (size_t bytes = 0; kept < found.records.size() && bytes < max_bytes; ++kept) {
    if (request_.keys_only) KVORUM_RETURN_IF_ERROR(mvcc::CheckWithoutValue(found, kept));
    bytes += found.SizeOf(kept);
  }
  if (kept == found.records.size()) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(mvcc::CheckWithoutValue(found, kept));
  found.next_key = apply::ParseRecord(found.records[kept]).key;
  found.records.resize(kept);
  return absl::OkStatus();
}

RangeAnswer RangeReader::Answer() const {
  return {.records = {},
          .revision = revision_,
          .count = count_,
          .more = complete_ && taken_ < available(),
          .last = complete_};
}

RangeOrigin RangeReader::origin() const {
  return {.store = store_,
          .range = {request_.key, request_.range_end},
          .revision = read_revision(),
          .keys_only = request_.keys_only,
          .selected = selected_,
          .next_key = next_key_};
}

}  // namespace kvorum::reads
