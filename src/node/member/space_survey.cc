#include "node/member/space_survey.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/record_room.h"
#include "base/status.h"

namespace kvorum::member {
namespace {

constexpr int64_t kMaxHistorySteps = 4096;

}  // namespace

SpaceSurvey::SpaceSurvey(mvcc::Store* store, const backend::Backend* backend, bool visits_history)
    : store_(store),
      backend_(backend),
      compacted_(std::max<int64_t>(store->compact_revision(), 0)),
      current_(store->current_revision()),
      revisions_per_step_(((current_ - compacted_) / kMaxHistorySteps) + 1),
      freed_(visits_history ? kMaxHistorySteps : 0) {}

absl::StatusOr<std::optional<SpaceUse>> SpaceSurvey::Step() {
  KVORUM_ASSIGN_OR_RETURN(std::optional<mvcc::SizeCursor> next,
                          store_->VisitSizes(cursor_, std::string_view("\0", 1), !freed_.empty(),
                                             [this](const mvcc::RevisionSize& record) { Add(record); }));
  if (!next) return Finish();
  cursor_ = *std::move(next);
  return std::nullopt;
}

void SpaceSurvey::Add(const mvcc::RevisionSize& record) {
  // A key's records come oldest first, and a compaction removes a value once its successor is visible.
  AddHistory(record.revision, std::exchange(superseded_bytes_, 0));
  if (record.is_live) {
    use_.live_bytes += RoomFor(record.stored_bytes);
    use_.uncompressed_live_bytes += RoomFor(record.plain_bytes);
  } else if (record.is_deletion) {
    // A compaction keeps the deletions of its own revision.
    AddHistory(record.revision + 1, RoomFor(record.stored_bytes));
  } else {
    superseded_bytes_ = RoomFor(record.stored_bytes);
  }
}

void SpaceSurvey::AddHistory(int64_t freed_at, int64_t bytes) {
  // A running compaction is removing the older history, and the next survey will see the newer one.
  if (bytes == 0 || freed_at <= compacted_ || freed_at > current_) return;
  freed_.at(static_cast<size_t>((freed_at - compacted_ - 1) / revisions_per_step_)) += bytes;
}

SpaceUse SpaceSurvey::Finish() {
  const backend::Sizes sizes = backend_->sizes();
  use_.live_bytes += sizes.other_bytes;
  use_.uncompressed_live_bytes += sizes.other_bytes;
  if (freed_.empty()) use_.history_bytes = std::max<int64_t>(sizes.in_use_bytes - use_.live_bytes, 0);
  int64_t revision = compacted_;
  for (const int64_t bytes : freed_) {
    revision = std::min(revision + revisions_per_step_, current_);
    use_.history_bytes += bytes;
    if (bytes > 0) use_.steps.push_back({.revision = revision, .bytes = bytes});
  }
  return std::move(use_);
}

}  // namespace kvorum::member
