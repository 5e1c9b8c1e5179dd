#include "operations/archive/reader/change_window.h"

#include <utility>

#include "base/status.h"

namespace kvorum::archive {
namespace {

/// The leader's clock may be this far ahead of the reader's.
constexpr int64_t kClockToleranceSeconds = 300;

}  // namespace

// Revision 1 is the empty store.
ChangeWindow::ChangeWindow(Options options)
    : options_(std::move(options)),
      passed_(std::max<int64_t>(options_.first.revision.value_or(0) - 1, 1)),
      place_(options_.first.unix_seconds ? Place::kBefore : Place::kInside) {}

bool ChangeWindow::IsKnown(int64_t unix_seconds) const {
  return unix_seconds != 0 && unix_seconds <= options_.now_seconds + kClockToleranceSeconds;
}

ChangeWindow::Place ChangeWindow::PlaceOf(int64_t unix_seconds) const {
  if (unix_seconds < options_.first.unix_seconds.value_or(INT64_MIN)) return Place::kBefore;
  return unix_seconds > options_.last.unix_seconds.value_or(INT64_MAX) ? Place::kAfter : Place::kInside;
}

bool ChangeWindow::Lacks(int64_t compact_revision, int64_t unix_seconds) const {
  const bool is_too_early = IsKnown(unix_seconds) && PlaceOf(unix_seconds) == Place::kBefore;
  return passed_ < std::min(compact_revision, options_.last.revision.value_or(INT64_MAX)) && !is_too_early &&
         place_ != Place::kAfter;
}

absl::Status ChangeWindow::Begin(int64_t compact_revision, int64_t unix_seconds) {
  const bool has_gap = Lacks(compact_revision, unix_seconds);
  Pass(compact_revision);
  repeated_ = passed_;
  return has_gap ? options_.on_gap(compact_revision, unix_seconds) : absl::OkStatus();
}

bool ChangeWindow::Enter(int64_t revision, int64_t unix_seconds) {
  if (revision <= repeated_ || revision > options_.last.revision.value_or(INT64_MAX)) return false;
  Pass(revision);
  if (!IsKnown(unix_seconds)) return place_ != Place::kAfter;
  place_ = PlaceOf(unix_seconds);
  if (place_ == Place::kBefore) undecided_.clear();
  return place_ == Place::kInside;
}

absl::Status ChangeWindow::Add(Change change) {
  undecided_.push_back(std::move(change));
  return place_ == Place::kBefore ? absl::OkStatus() : Flush();
}

absl::Status ChangeWindow::Flush() {
  for (const Change& change : undecided_) KVORUM_RETURN_IF_ERROR(options_.on_change(change));
  undecided_.clear();
  return absl::OkStatus();
}

}  // namespace kvorum::archive
