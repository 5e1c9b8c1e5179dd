#include "store/mvcc/indexed_changes.h"

#include <algorithm>

namespace kvorum::mvcc {
namespace {

// The unit of work is a look at one entry of a node of the index.
constexpr int64_t kMaxWork = 16384;
constexpr int64_t kWorkPerScannedRevision = 32;
constexpr int64_t kWorkPerRange = 32;
constexpr int64_t kWorkPerKey = 8;
constexpr int64_t kChangesPerWork = 2;

/// Lowers `to` as far as `enough` changes allow.
void KeepOldest(IndexedChanges& changes, size_t enough) {
  std::vector<KeyHistory::Item>& items = changes.items;
  if (items.size() <= enough) return;
  const auto last = items.begin() + static_cast<ptrdiff_t>(enough);
  std::ranges::nth_element(items, last, {}, &KeyHistory::Item::main);
  changes.to = last->main;
  std::erase_if(items, [&changes](const KeyHistory::Item& item) { return item.main > changes.to; });
}

}  // namespace

std::optional<IndexedChanges> FindChanges(const KeyIndex& index, std::span<const KeyRange> ranges,
                                          int64_t from, int64_t to, size_t enough) {
  IndexedChanges changes{.items = {}, .to = to};
  const int64_t scan_work =
      kWorkPerScannedRevision * std::min(to - from + 1, kMaxWork / kWorkPerScannedRevision);
  int64_t work_left = scan_work - kWorkPerRange * std::ssize(ranges);
  size_t capacity = 2 * enough;
  const auto add = [&](std::span<const KeyHistory::Item> items) {
    int64_t added = 0;
    for (; added < std::ssize(items) && items[added].main <= changes.to; ++added) {
      changes.items.push_back(items[added]);
      if (changes.items.size() < capacity) continue;
      KeepOldest(changes, enough);
      capacity = 2 * changes.items.size();
    }
    work_left -= kWorkPerKey + added / kChangesPerWork;
  };
  for (const KeyRange& range : ranges) {
    if (work_left < 0 || !index.ForEachChangedKey(range, from, work_left, add)) return std::nullopt;
  }
  std::ranges::sort(changes.items, {}, &KeyHistory::Item::revision);
  const auto repeated =
      std::ranges::unique(changes.items, {}, &KeyHistory::Item::revision);  // ranges overlap
  changes.items.erase(repeated.begin(), repeated.end());
  return changes;
}

}  // namespace kvorum::mvcc
