#include "store/apply/revision_times.h"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>

#include "base/status.h"
#include "store/backend/backend_format.h"

namespace kvorum::apply {
namespace {

using backend::Bucket;

constexpr std::string_view kStampsBegin = "kvorum-time/";
constexpr std::string_view kStampsEnd = "kvorum-time0";
constexpr std::string_view kSealKey = "kvorum-time-seal";
constexpr size_t kNumberBytes = 8;

Bytes Numbers(std::initializer_list<uint64_t> numbers) {
  return Bytes::Build(numbers.size() * kNumberBytes, [numbers](char* out) {
    for (const uint64_t number : numbers)
      backend::EncodeBigEndian64(number, std::exchange(out, out + kNumberBytes));
  });
}

/// 0 where the record is too short.
uint64_t NumberAt(std::string_view record, size_t place) {
  const size_t begin = place * kNumberBytes;
  return record.size() < begin + kNumberBytes
             ? 0
             : backend::DecodeBigEndian64(record.substr(begin, kNumberBytes));
}

std::string KeyOf(int64_t revision) {
  return std::string(kStampsBegin).append(Numbers({static_cast<uint64_t>(revision)}).view());
}

absl::StatusOr<std::vector<Stamp>> ReadStamps(backend::ReadView& view) {
  std::vector<Stamp> stamps;
  const auto take = [&stamps](std::string_view key, std::string_view value) {
    for (size_t i = 0; i < value.size() / kNumberBytes; ++i) {
      stamps.push_back({.from = static_cast<int64_t>(NumberAt(key.substr(kStampsBegin.size()), 0)),
                        .unix_seconds = static_cast<int64_t>(NumberAt(value, i))});
    }
    return true;
  };
  KVORUM_RETURN_IF_ERROR(view.Scan(Bucket::kCluster, kStampsBegin, kStampsEnd, take));
  return stamps;
}

absl::StatusOr<int64_t> ReadSeal(backend::ReadView& view) {
  KVORUM_ASSIGN_OR_RETURN(const auto record, view.Get(Bucket::kCluster, kSealKey));
  return static_cast<int64_t>(NumberAt(record.value_or(""), 0));
}

/// Null if the stored clock has missed entries up to `position`.
absl::StatusOr<std::optional<LogClock>> ReadClock(backend::ReadView& view, backend::AppliedPosition position,
                                                  const raft::Storage* log) {
  KVORUM_ASSIGN_OR_RETURN(const auto record, view.Get(Bucket::kCluster, kLogClockKey));
  if (!record) return std::nullopt;
  const LogClock clock{.term = NumberAt(*record, 0),
                       .unix_seconds = static_cast<int64_t>(NumberAt(*record, 1))};
  const uint64_t set_at = NumberAt(*record, 2);
  if (clock.term != position.term || set_at > position.index) return std::nullopt;
  if (log == nullptr) return clock;
  const raft::Index begin = std::max(raft::Index(set_at + 1), log->FirstIndex());
  const raft::Index end = std::min(raft::Index(position.index), log->LastIndex()) + 1;
  bool has_missed = false;
  KVORUM_RETURN_IF_ERROR(raft::ForEachEntry(*log, begin, end, [&](const raft::Entry& entry) {
    has_missed = has_missed || LogClock(clock).Advance(entry.term, entry.type, entry.data.view());
    return absl::OkStatus();
  }));
  return has_missed ? std::nullopt : std::optional(clock);
}

}  // namespace

absl::StatusOr<RevisionTimes::Stored> RevisionTimes::Read(backend::ReadView& view,
                                                          backend::AppliedPosition position, int64_t revision,
                                                          const raft::Storage* log) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<Stamp> stamps, ReadStamps(view));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<LogClock> clock, ReadClock(view, position, log));
  KVORUM_ASSIGN_OR_RETURN(const int64_t sealed, ReadSeal(view));
  // A restore may have cut the history back.
  std::erase_if(stamps, [revision](const Stamp& stamp) { return stamp.from > revision + 1; });
  if (!clock && !stamps.empty() && stamps.back().unix_seconds != 0) {
    const int64_t known = std::max(sealed, stamps.back().from - 1);
    if (known < revision) stamps.push_back({.from = known + 1, .unix_seconds = 0});
  }
  return Stored{.stamps = std::move(stamps), .clock = clock.value_or(LogClock())};
}

absl::Status RevisionTimes::Load(int64_t revision, const raft::Storage* log) {
  const std::unique_ptr<backend::ReadView> view = backend_.NewReadView();
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Stamp> found, ReadStamps(*view));
  KVORUM_ASSIGN_OR_RETURN(const int64_t sealed, ReadSeal(*view));
  KVORUM_ASSIGN_OR_RETURN(Stored stored, Read(*view, backend_.applied(), revision, log));
  clock_ = stored.clock;
  has_records_ = !found.empty() || clock_.term != 0;
  if (sealed > revision) Seal(revision);
  const auto [wrong, missing] = std::ranges::mismatch(found, stored.stamps);
  std::for_each(wrong, found.end(),
                [this](const Stamp& stamp) { backend_.Delete(Bucket::kCluster, KeyOf(stamp.from)); });
  const std::vector<Stamp> added(missing, stored.stamps.end());
  stored.stamps.erase(missing, stored.stamps.end());
  last_ = stored.stamps.empty() ? Stamp() : stored.stamps.back();
  {
    const absl::MutexLock lock(&mutex_);
    stamps_ = std::move(stored.stamps);
  }
  for (const Stamp& stamp : added) Add(stamp);
  return absl::OkStatus();
}

bool RevisionTimes::Note(const raft::Entry& entry, int64_t before, int64_t after) {
  if (clock_.Advance(entry.term, entry.type, entry.data.view())) {
    has_records_ = has_records_ || clock_.unix_seconds != 0;
    if (has_records_) {
      backend_.Put(Bucket::kCluster, kLogClockKey,
                   Numbers({clock_.term, static_cast<uint64_t>(clock_.unix_seconds), entry.index.value()}));
    }
  }
  // The first stamp after a gap is kept even without a new revision, to date the store's current state.
  if ((after != before || last_.unix_seconds == 0) && clock_.unix_seconds != last_.unix_seconds)
    Add({.from = before + 1, .unix_seconds = clock_.unix_seconds});
  return after != before && after == last_.from;
}

void RevisionTimes::Interrupt(int64_t revision) {
  if (last_.unix_seconds != 0) Add({.from = revision + 1, .unix_seconds = 0});
}

void RevisionTimes::Add(const Stamp& stamp) {
  last_ = stamp;
  std::string times;
  {
    const absl::MutexLock lock(&mutex_);
    stamps_.push_back(stamp);
    for (auto it = std::ranges::lower_bound(stamps_, stamp.from, {}, &Stamp::from); it != stamps_.end(); ++it)
      times += Numbers({static_cast<uint64_t>(it->unix_seconds)}).view();
  }
  backend_.Put(Bucket::kCluster, KeyOf(stamp.from), Bytes::Copy(times));
}

void RevisionTimes::ForgetBefore(int64_t revision) {
  const absl::MutexLock lock(&mutex_);
  const auto later = std::ranges::upper_bound(stamps_, revision, {}, &Stamp::from);
  if (later == stamps_.begin()) return;
  const auto kept = std::ranges::lower_bound(stamps_, (later - 1)->from, {}, &Stamp::from);
  std::for_each(stamps_.begin(), kept,
                [this](const Stamp& stamp) { backend_.Delete(Bucket::kCluster, KeyOf(stamp.from)); });
  stamps_.erase(stamps_.begin(), kept);
}

void RevisionTimes::Seal(int64_t revision) {
  if (has_records_) backend_.Put(Bucket::kCluster, kSealKey, Numbers({static_cast<uint64_t>(revision)}));
}

std::optional<int64_t> RevisionTimes::TimeOf(int64_t revision) const {
  const absl::ReaderMutexLock lock(&mutex_);
  return apply::TimeOf(stamps_, revision);
}

absl::StatusOr<int64_t> RevisionTimes::RevisionAt(int64_t unix_seconds, int64_t now) const {
  return apply::RevisionAt(stamps(), unix_seconds, now);
}

std::vector<Stamp> RevisionTimes::stamps() const {
  const absl::ReaderMutexLock lock(&mutex_);
  return stamps_;
}

}  // namespace kvorum::apply
