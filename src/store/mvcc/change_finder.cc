#include "store/mvcc/change_finder.h"

#include <algorithm>
#include <memory>

#include "base/check.h"
#include "base/status.h"

namespace kvorum::mvcc {
namespace {

constexpr int64_t kSectionChanges = 512;

}  // namespace

struct ChangeFinder::Section {
  /// From the first to the last change of each range that has one. The changes in between can have other
  /// keys, which costs a range at most one more read of the section, and saves a span for each change.
  absl::flat_hash_map<RangeId, ChangeSpan> spans{};
  int64_t end = 0;
  bool is_last = false;
  size_t work = 0;
};

bool ChangeFinder::is_done() const {
  const absl::MutexLock lock(&mutex_);
  return is_done_;
}

size_t ChangeFinder::Step() {
  int64_t first = 0;
  {
    const absl::MutexLock lock(&mutex_);
    first = read_end_;
  }
  const absl::StatusOr<Section> section = Read(first);
  const size_t work = section.ok() ? section->work : 0;
  const absl::MutexLock lock(&mutex_);
  if (is_done_ || read_end_ != first) return work;  // another thread has finished the same step
  failure_ = section.status();
  is_done_ = !section.ok() || section->is_last;
  if (!section.ok()) return work;
  read_end_ = section->end;
  for (const auto& [range, span] : section->spans) {
    std::vector<ChangeSpan>& spans = spans_[range];
    if (!spans.empty() && spans.back().end == span.first) {
      spans.back().end = span.end;
    } else {
      spans.push_back(span);
    }
  }
  return work;
}

absl::StatusOr<ChangeFinder::Section> ChangeFinder::Read(int64_t first) const {
  const std::unique_ptr<backend::ReadView> view = history_.NewView();
  std::vector<HistoryChange> changes;
  KVORUM_ASSIGN_OR_RETURN(const Revision next,
                          history_.ReadChanges(*view, {revision_, first}, revision_, kSectionChanges,
                                               WatchHistory::Split::kAnywhere, /*wanted=*/{}, &changes));
  // Checked afterwards, because a compaction can begin to remove records during the read.
  if (history_.oldest_stored_revision() > revision_) return CompactedError();
  Section section{.end = next.sub, .is_last = next.main > revision_, .work = changes.size()};
  KVORUM_CHECK(section.is_last || section.end > first, "no progress in revision {}", revision_);
  for (const HistoryChange& change : changes) {
    const int64_t sub = change.revision.sub;
    ranges_.ForEachMatch(change.key, [&](const WatchGroup& range) {
      section.spans.try_emplace(&range, ChangeSpan{.first = sub}).first->second.end = sub + 1;
      ++section.work;
    });
  }
  return section;
}

absl::StatusOr<std::optional<ChangeSpan>> ChangeFinder::Next(RangeId range, int64_t from) const {
  const absl::MutexLock lock(&mutex_);
  KVORUM_CHECK(is_done_);
  KVORUM_RETURN_IF_ERROR(failure_);
  const auto found = spans_.find(range);
  if (found == spans_.end()) return std::nullopt;
  const auto span = std::ranges::upper_bound(found->second, from, {}, &ChangeSpan::end);
  if (span == found->second.end()) return std::nullopt;
  const int64_t first = std::max(from, span->first);
  return ChangeSpan{.first = first, .end = std::min(span->end, first + kSectionChanges)};
}

}  // namespace kvorum::mvcc
