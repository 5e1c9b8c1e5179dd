#include "store/mvcc/count_cache.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace kvorum::mvcc {
namespace {

constexpr size_t kMaxCounts = 32;
constexpr size_t kMaxCachedKeyBytes = 4096;

}  // namespace

int64_t CountCache::Count(const KeyIndex& index, uint64_t generation, const KeyRange& range, int64_t at) {
  std::optional<Entry> before;
  {
    const absl::MutexLock lock(&mutex_);
    const auto found = std::ranges::find_if(entries_, [&](const Entry& entry) {
      return entry.generation == generation && entry.at == at && entry.end == range.end &&
             entry.key != range.key && KeyRange{entry.key, entry.end}.contains(range.key) &&
             !KeyRange{entry.key, range.key}.open_ended();
    });
    if (found != entries_.end()) {
      before = std::move(*found);
      entries_.erase(found);
    }
  }
  const int64_t count =
      before ? before->count - index.Count({before->key, range.key}, at) : index.Count(range, at);
  if (count < kMinKeys || range.key.size() + range.end.size() > kMaxCachedKeyBytes) return count;
  const absl::MutexLock lock(&mutex_);
  entries_.push_front({generation, at, std::string(range.key), std::string(range.end), count});
  if (entries_.size() > kMaxCounts) entries_.pop_back();
  return count;
}

}  // namespace kvorum::mvcc
