#include "store/mvcc/held_range.h"

#include <algorithm>
#include <utility>

#include "store/mvcc/record_format.h"

namespace kvorum::mvcc {

std::string HeldRange::Find(const KeyIndex& index, const KeyRange& range, size_t limit,
                            std::vector<Revision>* revisions) const {
  std::vector<std::pair<std::string_view, Revision>> found;
  for (auto it = keys.lower_bound(range.key); it != keys.end() && found.size() < limit; ++it)
    found.emplace_back(*it);
  const size_t rescued = found.size();
  // A compaction drops the oldest revisions of a key, so the index has either the right revision or none.
  index.ForEach(range, revision, [&](const IndexedKey& indexed, Revision at) {
    found.emplace_back(indexed.view(), at);
    return found.size() - rescued < limit;
  });
  if (rescued > 0) std::ranges::sort(found);
  found.resize(std::min(found.size(), limit));
  for (const auto& pair : found) revisions->push_back(pair.second);
  return found.empty() ? "" : std::string(found.back().first) + '\0';
}

void HeldRange::Lose() {
  is_lost = true;
  keys.clear();
  records.clear();
  bytes = 0;
}

std::shared_ptr<HeldRange> HeldRanges::Add(const KeyRange& range, int64_t revision) {
  auto held = std::make_shared<HeldRange>(
      HeldRange{.key = std::string(range.key), .end = std::string(range.end), .revision = revision});
  const absl::MutexLock lock(&mutex_);
  if (ranges_.size() == ranges_.capacity()) {
    std::erase_if(ranges_, [](const std::weak_ptr<HeldRange>& weak) { return weak.expired(); });
    ranges_.reserve(2 * ranges_.size());
  }
  ranges_.push_back(held);
  return held;
}

HeldRanges::List HeldRanges::Before(int64_t revision) {
  List list;
  const absl::MutexLock lock(&mutex_);
  for (const std::weak_ptr<HeldRange>& weak : ranges_) {
    if (auto held = weak.lock(); held != nullptr && held->revision < revision)
      list.push_back(std::move(held));
  }
  return list;
}

bool MayRescue(size_t bytes, const MemoryGauge* memory) {
  constexpr size_t kAlwaysBytes = 4 << 20;
  constexpr size_t kMaxBytes = 1 << 30;
  return bytes <= kAlwaysBytes || (bytes <= kMaxBytes && (memory == nullptr || !memory->IsShort()));
}

void RangeRescue::OnDropped(std::string_view key, std::span<const KeyHistory::Item> dropped,
                            const KeyHistory* rest) {
  for (const std::shared_ptr<HeldRange>& held : ranges_) {
    if (held->is_lost || (rest != nullptr && rest->NewestAt(held->revision) != nullptr)) continue;
    const auto newer = std::ranges::upper_bound(dropped, held->revision, {}, &KeyHistory::Item::main);
    if (newer == dropped.begin() || newer[-1].tombstone != 0 || !KeyRange{held->key, held->end}.contains(key))
      continue;
    held->keys.emplace(key, newer[-1].revision());
    needed_[newer[-1].revision()].push_back(held.get());
  }
}

void RangeRescue::CopyRecords(backend::Backend& backend, absl::Mutex& index_mutex) {
  constexpr size_t kBookkeepingBytes = 256;
  size_t total_bytes = 0;
  for (const std::shared_ptr<HeldRange>& held : ranges_) total_bytes += held->bytes;
  for (const auto& [revision, ranges] : std::exchange(needed_, {})) {
    const std::unique_ptr<backend::ReadView> view = backend.NewReadView();
    const std::optional<std::string_view> record =
        view->Get(backend::Bucket::kKey, RevisionKey(revision).view()).value_or(std::nullopt);
    const Bytes copy = record && all_.MayHold(total_bytes) ? Bytes::Copy(*record) : Bytes();
    const absl::MutexLock lock(&index_mutex);
    for (HeldRange* const held : ranges) {
      if (copy.is_null()) held->Lose();
      if (held->is_lost) continue;
      const size_t bytes = copy.size() / ranges.size() + kBookkeepingBytes;
      held->records.emplace(revision, copy);
      held->bytes += bytes;
      total_bytes += bytes;
    }
  }
}

}  // namespace kvorum::mvcc
