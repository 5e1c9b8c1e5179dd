#include "store/mvcc/large_revisions.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/status.h"
#include "store/mvcc/change_finder.h"
#include "store/mvcc/held_range.h"
#include "store/mvcc/watcher.h"

namespace kvorum::mvcc {
namespace {

constexpr size_t kBytesPerStep = 1 << 20;
/// Beginning a read, and reading one change, count as much work as encoding this many bytes.
constexpr size_t kReadWorkBytes = 2 << 10;
constexpr size_t kChangeWorkBytes = 128;
/// The bookkeeping of a piece in memory.
constexpr size_t kPieceOverheadBytes = 128;

size_t MemoryOf(const Bytes& content) { return content.size() + kPieceOverheadBytes; }

}  // namespace

struct LargeRevisions::Events {
  struct Piece {
    ChangeSpan changes;
    size_t bytes = 0;
    std::weak_ptr<const Bytes> content;
    std::shared_ptr<const Bytes> rescued;
  };

  void EndMeasuring(Streams* measured) {
    is_measured.store(true, std::memory_order_release);
    measured->insert(measured->end(), waiting.begin(), waiting.end());
    waiting = Streams();
    finder = nullptr;
  }

  bool is_rescued() const { return is_measured && std::max(rescued_end, released_end) >= pieces.size(); }

  EventSelection selection;              // constant after the opener's destruction
  std::shared_ptr<ChangeFinder> finder;  // shared with the other selections of the opener; null once measured
  const ChangeFinder::RangeId range;

  std::atomic<bool> is_measured{false};  // also after a failure
  int64_t measured_end = 0;              // a sub-revision
  Streams waiting{};
  absl::Status failure{};
  Cursor::Size size{};
  std::vector<Piece> pieces{};

  std::map<size_t, size_t> cursors_at{};  // how many cursors each piece is the next for
  size_t released_end = 0;  // the pieces before are gone, and a cursor that needs one has failed
  size_t rescued_end = 0;
  std::optional<Holders::iterator> holder{};  // from the first rescue until the last piece is released
};

LargeRevisions::Opener::Opener(LargeRevisions* owner, int64_t revision)
    : owner_(*owner),
      revision_(revision),
      finder_(std::make_shared<ChangeFinder>(&owner->history_, revision)) {}

std::unique_ptr<LargeRevisions::Cursor> LargeRevisions::Opener::Open(const Watcher& watcher,
                                                                     const KeyRange& range) {
  const ChangeFinder::RangeId id = finder_->Add(range);
  const auto [position, is_new] =
      positions_.try_emplace({id, watcher.prev_kv, watcher.no_put, watcher.no_delete}, opened_.size());
  if (is_new) {
    opened_.emplace_back(new Events{.selection = {.revision = revision_,
                                                  .key = std::string(range.key),
                                                  .end = std::string(range.end),
                                                  .with_previous = watcher.prev_kv,
                                                  .no_put = watcher.no_put,
                                                  .no_delete = watcher.no_delete},
                                    .finder = finder_,
                                    .range = id});
  }
  const std::shared_ptr<Events>& events = opened_[position->second];
  events->waiting.push_back(watcher.stream->weak_from_this());
  ++events->cursors_at[0];
  ++cursors_;
  return std::make_unique<Cursor>(&owner_, events);
}

LargeRevisions::Opener::~Opener() {
  const absl::MutexLock lock(&owner_.mutex_);
  // Read under the mutex, so that a compaction is either seen here or finds these events in `all_`.
  const bool has_previous = revision_ > owner_.history_.compact_revision();
  std::vector<std::weak_ptr<Events>>& all = owner_.all_;
  if (all.size() + opened_.size() > all.capacity()) {
    std::erase_if(all, [](const std::weak_ptr<Events>& weak) { return weak.expired(); });
    all.reserve(2 * (all.size() + opened_.size()));
  }
  for (const std::shared_ptr<Events>& events : opened_) {
    events->selection.with_previous = events->selection.with_previous && has_previous;
    all.push_back(events);
    owner_.unmeasured_.push_back(events);
  }
  owner_.cursors_ += cursors_;
}

LargeRevisions::Cursor::~Cursor() {
  const absl::MutexLock lock(&owner_.mutex_);
  KVORUM_CHECK(owner_.cursors_ > 0, "a cursor was destroyed before its opener");
  owner_.LeavePosition(*events_, position_);
  if (--owner_.cursors_ > 0) return;
  owner_.cache_.clear();
  owner_.cached_bytes_ = 0;
}

bool LargeRevisions::Cursor::is_measured() const {
  return events_->is_measured.load(std::memory_order_acquire);
}

absl::StatusOr<LargeRevisions::Cursor::Size> LargeRevisions::Cursor::size() const {
  const absl::MutexLock lock(&owner_.mutex_);
  KVORUM_RETURN_IF_ERROR(events_->failure);
  if (position_ < events_->released_end) return CompactedError();
  // A snapshot has replaced the database.
  if (owner_.history_.oldest_stored_revision() > events_->selection.oldest_revision() &&
      !events_->is_rescued())
    return CompactedError();
  return events_->size;
}

size_t LargeRevisions::Cursor::BytesWithin(size_t max_bytes) const {
  const absl::MutexLock lock(&owner_.mutex_);
  size_t bytes = 0;
  for (const Events::Piece& piece : std::span(events_->pieces).subspan(position_)) {
    if (bytes > 0 && bytes + piece.bytes > max_bytes) break;
    bytes += piece.bytes;
  }
  return bytes;
}

absl::StatusOr<Bytes> LargeRevisions::Cursor::Next() {
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const Bytes> content, owner_.Load(*events_, position_));
  const absl::MutexLock lock(&owner_.mutex_);
  if (position_ < events_->released_end) return CompactedError();
  owner_.has_advanced_ = true;
  ++events_->cursors_at[position_ + 1];
  owner_.LeavePosition(*events_, position_++);
  return *content;
}

bool LargeRevisions::has_unmeasured() const {
  const absl::MutexLock lock(&mutex_);
  return !unmeasured_.empty();
}

void LargeRevisions::MeasureStep(Streams* measured) {
  for (size_t work = 0; work < kBytesPerStep;) {
    const std::shared_ptr<Events> events = TakeUnmeasured();
    if (events == nullptr) return;
    work += Measure(*events, measured);
    // Selections take turns, so that a small one does not wait for a large one.
    const absl::MutexLock lock(&mutex_);
    if (!events->is_measured) unmeasured_.push_back(events);
  }
}

std::shared_ptr<LargeRevisions::Events> LargeRevisions::TakeUnmeasured() {
  const absl::MutexLock lock(&mutex_);
  while (!unmeasured_.empty()) {
    std::shared_ptr<Events> events = unmeasured_.front().lock();
    unmeasured_.pop_front();
    if (events != nullptr) return events;
  }
  return nullptr;
}

/// The background thread and the writer can both get here. The second to finish the same step drops its
/// result.
size_t LargeRevisions::Measure(Events& events, Streams* measured) {
  std::shared_ptr<ChangeFinder> finder;
  int64_t begin = 0;
  {
    const absl::MutexLock lock(&mutex_);
    if (events.is_measured) return 0;
    finder = events.finder;
    begin = events.measured_end;
  }
  if (!finder->is_done()) return kReadWorkBytes + finder->Step() * kChangeWorkBytes;
  const absl::StatusOr<std::optional<ChangeSpan>> next = finder->Next(events.range, begin);
  const std::optional<ChangeSpan> changes = next.value_or(std::nullopt);
  if (!changes) {
    const absl::MutexLock lock(&mutex_);
    if (!next.ok()) Fail(events, next.status());
    events.EndMeasuring(measured);
    return kChangeWorkBytes;
  }
  absl::StatusOr<RevisionReader::Encoded> encoded = reader_.Encode(events.selection, *changes);
  size_t work = kReadWorkBytes + (static_cast<size_t>(changes->end - changes->first) * kChangeWorkBytes);
  const absl::MutexLock lock(&mutex_);
  if (events.is_measured || events.measured_end != begin) return work;
  if (!encoded.ok()) {
    Fail(events, encoded.status());
    events.EndMeasuring(measured);
    return work;
  }
  for (EventPiece& piece : encoded->pieces) {
    const size_t bytes = piece.events.size();
    work += bytes;
    events.size = {events.size.event_count + piece.event_count, events.size.bytes + bytes};
    events.pieces.push_back(
        {.changes = piece.changes, .bytes = bytes, .content = Cache(std::move(piece.events))});
  }
  events.measured_end = encoded->end;
  return work;
}

bool LargeRevisions::RescueStep(int64_t revision, Streams* measured) {
  if (std::exchange(rescue_revision_, revision) != revision) {
    const absl::MutexLock lock(&mutex_);
    to_rescue_.assign(all_.rbegin(), all_.rend());
  }
  for (size_t work = 0; !to_rescue_.empty() && work < kBytesPerStep;) {
    const std::shared_ptr<Events> events = to_rescue_.back().lock();
    const bool is_affected = events != nullptr && events->selection.oldest_revision() < revision;
    const size_t done = is_affected ? Rescue(*events, measured) : 0;
    if (done == 0) to_rescue_.pop_back();
    work += done;
    ReleaseIfShort();
  }
  return !to_rescue_.empty();
}

/// Returns 0 if nothing is left to rescue.
size_t LargeRevisions::Rescue(Events& events, Streams* measured) {
  if (!events.is_measured) return 1 + Measure(events, measured);
  size_t position = 0;
  {
    const absl::MutexLock lock(&mutex_);
    if (!events.failure.ok() || events.cursors_at.empty() || events.is_rescued()) return 0;
    position = std::max(events.rescued_end, events.released_end);
  }
  const absl::StatusOr<std::shared_ptr<const Bytes>> content = Load(events, position);
  const absl::MutexLock lock(&mutex_);
  if (!content.ok()) {
    Fail(events, content.status());
    return 0;
  }
  events.rescued_end = position + 1;
  if (position >= events.released_end) {
    events.pieces[position].rescued = *content;
    rescued_bytes_ += MemoryOf(**content);
    has_advanced_ = true;
    if (!events.holder) events.holder = holders_.emplace(events.size.bytes, &events);
  }
  return MemoryOf(**content);
}

void LargeRevisions::ReleaseIfShort() {
  while (!MayRescue(rescued_bytes_.load(std::memory_order_relaxed), memory_)) {
    const absl::MutexLock lock(&mutex_);
    KVORUM_CHECK(!holders_.empty() || rescued_bytes_ == 0, "rescued pieces without a holder");
    if (!holders_.empty()) DropSlowest(*holders_.rbegin()->second);
  }
}

bool LargeRevisions::ReleasePaused() {
  const absl::MutexLock lock(&mutex_);
  // A cursor that stands still may only be waiting behind another one of the same client.
  const bool are_all_paused = !std::exchange(has_advanced_, false);
  while (are_all_paused && rescued_bytes_ > budget_.bytes()) DropSlowest(*holders_.rbegin()->second);
  return rescued_bytes_ > budget_.bytes();
}

absl::StatusOr<std::shared_ptr<const Bytes>> LargeRevisions::Load(Events& events, size_t position) {
  ChangeSpan changes;
  {
    const absl::MutexLock lock(&mutex_);
    KVORUM_RETURN_IF_ERROR(events.failure);
    if (std::shared_ptr<const Bytes> content = events.pieces.at(position).content.lock()) return content;
    changes = events.pieces[position].changes;
  }
  absl::StatusOr<RevisionReader::Encoded> encoded = reader_.Encode(events.selection, changes);
  const absl::MutexLock lock(&mutex_);
  Events::Piece& piece = events.pieces[position];
  // Meanwhile, a compaction may have rescued the piece and removed its records.
  if (std::shared_ptr<const Bytes> content = piece.content.lock()) return content;
  KVORUM_RETURN_IF_ERROR(encoded.status());
  // The size differs only if the member's data was replaced by that of another history.
  if (encoded->pieces.size() != 1 || encoded->pieces[0].events.size() != piece.bytes) return CompactedError();
  std::shared_ptr<const Bytes> content = Cache(std::move(encoded->pieces[0].events));
  piece.content = content;
  return content;
}

std::shared_ptr<const Bytes> LargeRevisions::Cache(Bytes content) {
  auto shared = std::make_shared<const Bytes>(std::move(content));
  if (cursors_ == 0) return shared;
  cached_bytes_ += MemoryOf(*cache_.emplace_back(shared));
  for (; cached_bytes_ > budget_.watch_bytes(); cache_.pop_front())
    cached_bytes_ -= MemoryOf(*cache_.front());
  return shared;
}

void LargeRevisions::LeavePosition(Events& events, size_t position) {
  if (position < events.released_end) return;
  const auto left = events.cursors_at.find(position);
  KVORUM_CHECK(left != events.cursors_at.end(), "no cursor is at piece {}", position);
  if (--left->second > 0) return;
  left == events.cursors_at.begin() ? DropSlowest(events) : void(events.cursors_at.erase(left));
}

void LargeRevisions::DropSlowest(Events& events) {
  events.cursors_at.erase(events.cursors_at.begin());
  Release(events, events.cursors_at.empty() ? events.pieces.size() : events.cursors_at.begin()->first);
}

void LargeRevisions::Release(Events& events, size_t end) {
  for (; events.released_end < end; ++events.released_end) {
    if (const std::shared_ptr<const Bytes> content = std::move(events.pieces[events.released_end].rescued))
      rescued_bytes_ -= MemoryOf(*content);
  }
  if (end < events.pieces.size() || !events.holder) return;
  holders_.erase(*events.holder);
  events.holder.reset();
}

void LargeRevisions::Fail(Events& events, const absl::Status& status) {
  events.failure.Update(status);
  Release(events, events.pieces.size());
}

}  // namespace kvorum::mvcc
