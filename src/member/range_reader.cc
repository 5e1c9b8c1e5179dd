#include "member/range_reader.h"

#include <algorithm>
#include <utility>

#include "apply/range_view.h"
#include "base/status.h"

namespace kvorum::member {

absl::Status RecordPiece::Check() const {
  for (size_t i = 0; i < count; ++i) KVORUM_RETURN_IF_ERROR(found.Check(i));
  return absl::OkStatus();
}

size_t RecordPiece::EncodedSize() const {
  size_t size = 0;
  for (size_t i = 0; i < count; ++i) size += apply::KvFieldSize(found.records[i], false);
  return size;
}

RangeReader::RangeReader(mvcc::Store* store, const apply::RangeRequestView& request, Checks checks,
                         const auth::ReadPermit& permit)
    : store_(store),
      request_(request),
      permit_(permit),
      fetch_(apply::FetchLimit(request_)),
      plain_(apply::IsInStoreOrder(request_)),
      checks_later_(checks == Checks::kLater && plain_ && !request_.keys_only) {}

absl::Status RangeReader::Next(int64_t records, size_t max_bytes) {
  const bool first = next_key_.empty();
  const int64_t limit = fetch_ == 0 ? records : std::min(records, fetch_ - taken_);
  mvcc::RangeOptions options = {
      .range = {.key = first ? request_.key : next_key_, .end = request_.range_end},
      .revision = first || request_.revision > 0 ? request_.revision : revision_,
      .limit = limit,
      .count_only = request_.count_only,
      .skip_count = !first,
      .check_later = true,
  };
  absl::StatusOr<mvcc::RangeResult> result = store_->Range(options);
  if (!result.ok()) return result.status();
  result_ = *std::move(result);
  if (!checks_later_) KVORUM_RETURN_IF_ERROR(CheckUpTo(max_bytes));
  if (first) {
    revision_ = result_.revision;
    count_ = result_.count;
  }
  taken_ += std::ssize(result_.records);
  complete_ = request_.count_only || request_.range_end.empty() || result_.records.empty() ||
              taken_ == count_ || (fetch_ != 0 && taken_ >= fetch_);
  if (!complete_) next_key_ = std::move(result_.next_key);
  return permit_.Check();
}

absl::Status RangeReader::CheckUpTo(size_t max_bytes) {
  std::vector<std::string_view>& records = result_.records;
  size_t checked = 0;
  for (size_t bytes = 0; checked < records.size() && bytes < max_bytes; ++checked) {
    KVORUM_RETURN_IF_ERROR(result_.Check(checked));
    bytes += records[checked].size();
  }
  if (checked == records.size()) return absl::OkStatus();
  records.resize(checked);
  result_.next_key = std::string(apply::ParseRecord(records.back()).key) + '\0';
  return absl::OkStatus();
}

void RangeReader::Restart() {
  *this = RangeReader(store_, request_, checks_later_ ? Checks::kLater : Checks::kAtOnce, permit_);
}

std::span<const std::string_view> RangeReader::LimitedPiece() const {
  const std::span<const std::string_view> records(result_.records);
  return more() ? records.first(records.size() - 1) : records;
}

RecordPiece RangeReader::TakePiece() {
  const size_t count = LimitedPiece().size();
  return {.found = std::exchange(result_, {}), .count = count, .cold = {}};
}

}  // namespace kvorum::member
