#include "reads/range_reader.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "mvcc/keys_only.h"

namespace kvorum::reads {
namespace {

/// A selection reads so much at a time, by the plain size of the records.
constexpr size_t kSelectionPieceBytes = 8 << 20;

size_t BytesOf(std::span<const std::string_view> records) {
  size_t bytes = 0;
  for (const std::string_view record : records) bytes += record.size();
  return bytes;
}

/// Lets go of the records that can no longer be in the answer, if that frees half of `bytes`. The rest stay
/// in key order. Returns their size.
size_t Thin(const apply::RangeRequestView& request, size_t bytes, RangeReader::Selected& so_far) {
  apply::RangeSelection best = apply::SelectRecords(request, so_far.selection.records, 0);
  if (BytesOf(best.records) > bytes / 2) return bytes;
  std::ranges::sort(best.records, {}, [](std::string_view record) { return apply::ParseRecord(record).key; });
  for (std::string_view& record : best.records) record = so_far.pins.back()->Keep(std::string(record));
  so_far.pins.erase(so_far.pins.begin(), so_far.pins.end() - 1);
  best.more = best.more || so_far.selection.more;
  so_far.selection = std::move(best);
  return BytesOf(so_far.selection.records);
}

}  // namespace

RangeReader::RangeReader(mvcc::Store* store, const apply::RangeRequestView& request,
                         const auth::ReadPermit& permit)
    : store_(store),
      request_(request),
      permit_(permit),
      fetch_(apply::FetchLimit(request_)),
      plain_(apply::IsInStoreOrder(request_)) {}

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
  if (!checks_later()) KVORUM_RETURN_IF_ERROR(CheckUpTo(max_bytes));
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
  const bool needs_values =
      !request_.keys_only || request_.sort_target == apply::RangeRequestView::Target::kValue;
  size_t checked = 0;
  for (size_t bytes = 0; checked < records.size() && bytes < max_bytes; ++checked) {
    const size_t stored_bytes = records[checked].size();
    KVORUM_RETURN_IF_ERROR(needs_values ? result_.Check(checked) : mvcc::CheckWithoutValue(result_, checked));
    bytes += std::max(stored_bytes, records[checked].size());
  }
  if (checked == records.size()) return absl::OkStatus();
  records.resize(checked);
  result_.next_key = std::string(apply::ParseRecord(records.back()).key) + '\0';
  return absl::OkStatus();
}

RecordPiece RangeReader::TakePiece() {
  const size_t count = result_.records.size() - (plain_ && more() ? 1 : 0);
  return {.found = std::exchange(result_, {}), .count = count, .cold = {}};
}

absl::Status RangeReader::ForEachPiece(int64_t piece_records, const std::atomic<bool>& cancelled,
                                       absl::FunctionRef<void(RecordPiece)> visit) {
  for (visit(TakePiece()); !complete_; visit(TakePiece())) {
    if (cancelled.load(std::memory_order_relaxed)) return absl::CancelledError("context canceled");
    KVORUM_RETURN_IF_ERROR(Next(piece_records, plain_ ? SIZE_MAX : kSelectionPieceBytes));
  }
  return absl::OkStatus();
}

absl::StatusOr<RangeReader::Selected> RangeReader::Select(int64_t piece_records,
                                                          const std::atomic<bool>& cancelled) {
  Selected selected;
  std::vector<std::string_view>& records = selected.selection.records;
  size_t bytes = 0;
  size_t thinned_bytes = 0;
  KVORUM_RETURN_IF_ERROR(ForEachPiece(piece_records, cancelled, [&](RecordPiece piece) {
    records.insert(records.end(), piece.records().begin(), piece.records().end());
    selected.pins.push_back(std::move(piece.found.pin));
    bytes += BytesOf(piece.records());
    if (!complete_ && bytes >= 2 * thinned_bytes + kSelectionPieceBytes)
      bytes = thinned_bytes = Thin(request_, bytes, selected);
  }));
  const bool had_more = selected.selection.more;
  selected.selection = apply::SelectRecords(request_, std::move(records), count_);
  selected.selection.more |= had_more;
  return selected;
}

}  // namespace kvorum::reads
