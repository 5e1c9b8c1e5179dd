#include "member/range_reader.h"

#include <algorithm>
#include <utility>

#include "apply/range_view.h"
#include "base/status.h"

namespace kvorum::member {
namespace {

using apply::RangeRequestView;

bool Filtered(const RangeRequestView& request) {
  return request.min_mod_revision != 0 || request.max_mod_revision != 0 || request.min_create_revision != 0 ||
         request.max_create_revision != 0;
}

/// Ascending by key is the store's order, in which the first records are enough.
RangeRequestView Simplified(RangeRequestView request) {
  if (request.sort_order == RangeRequestView::Order::kAscend &&
      request.sort_target == RangeRequestView::Target::kKey) {
    request.sort_order = RangeRequestView::Order::kNone;
  }
  return request;
}

}  // namespace

absl::Status RecordPiece::Check() const {
  for (size_t i = 0; i < count; ++i) KVORUM_RETURN_IF_ERROR(found.Check(i));
  return absl::OkStatus();
}

size_t RecordPiece::EncodedSize() const {
  size_t size = 0;
  for (size_t i = 0; i < count; ++i) size += apply::KvFieldSize(found.records[i], false);
  return size;
}

RangeReader::RangeReader(mvcc::Store* store, const RangeRequestView& request, Checks checks,
                         const auth::ReadPermit& permit)
    : store_(store),
      request_(Simplified(request)),
      permit_(permit),
      fetch_(apply::FetchLimit(request_)),
      plain_(request_.sort_order == RangeRequestView::Order::kNone &&
             request_.sort_target == RangeRequestView::Target::kKey && !Filtered(request_)),
      checks_later_(checks == Checks::kLater && plain_ && !request_.keys_only) {}

absl::Status RangeReader::Next(int64_t records) {
  const bool first = next_key_.empty();
  const int64_t limit = fetch_ == 0 ? records : std::min(records, fetch_ - taken_);
  mvcc::RangeOptions options = {
      .range = {.key = first ? request_.key : next_key_, .end = request_.range_end},
      .revision = first || request_.revision > 0 ? request_.revision : revision_,
      .limit = limit,
      .count_only = request_.count_only,
      .skip_count = !first,
      .check_later = checks_later_,
  };
  absl::StatusOr<mvcc::RangeResult> result = store_->Range(options);
  if (!result.ok()) return result.status();
  result_ = *std::move(result);
  if (first) {
    revision_ = result_.revision;
    count_ = result_.count;
  }
  const auto got = static_cast<int64_t>(result_.records.size());
  taken_ += got;
  complete_ = request_.count_only || request_.range_end.empty() || got < limit || taken_ == count_ ||
              (fetch_ != 0 && taken_ >= fetch_);
  if (!complete_) next_key_ = std::move(result_.next_key);
  return permit_.Check();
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
