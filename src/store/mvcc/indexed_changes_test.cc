#include "store/mvcc/indexed_changes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/random.h"
#include "fmt/format.h"
#include "gtest/gtest.h"

namespace kvorum::mvcc {
namespace {

struct KeyChange {
  std::string key;
  Revision revision;
  bool is_deletion = false;
};

/// Returns all changes, oldest first. A few keys get half of them.
std::vector<KeyChange> FillIndex(KeyIndex& index, Random& random, uint64_t keys, int64_t last_revision) {
  std::vector<KeyChange> changes;
  for (int64_t main = 2; main <= last_revision; ++main) {
    for (int64_t sub = 0; sub == 0 || random.OneIn(1, 2); ++sub) {
      const std::string key = fmt::format("{:05}", random.Below(random.OneIn(1, 2) ? 3 : keys));
      const bool is_deletion = random.OneIn(1, 4) && index.Tombstone(key, {main, sub}) != nullptr;
      if (!is_deletion) index.Put(key, {main, sub});
      changes.push_back({.key = key, .revision = {main, sub}, .is_deletion = is_deletion});
    }
  }
  return changes;
}

TEST(IndexedChangesTest, AgreesWithAScanOrGivesUp) {
  constexpr int64_t kLastRevision = 8000;
  Random random(1);
  int found_count = 0;
  int given_up_count = 0;
  for (const uint64_t keys : {10, 300, 20'000}) {
    KeyIndex index;
    const std::vector<KeyChange> all = FillIndex(index, random, keys, kLastRevision);
    for (int round = 0; round < 100; ++round) {
      std::vector<std::string> bounds;
      for (uint64_t i = 2 * (1 + random.Below(3)); i > 0; --i)
        bounds.push_back(fmt::format("{:05}", random.Below(random.OneIn(1, 2) ? 50 : keys)));
      std::vector<KeyRange> ranges;
      for (size_t i = 0; i < bounds.size(); i += 2) {
        const std::string_view end = bounds[i] < bounds[i + 1] ? bounds[i + 1] : std::string_view("\0", 1);
        ranges.push_back({.key = bounds[i], .end = random.OneIn(1, 2) ? "" : end});
      }
      const auto to = static_cast<int64_t>(1 + random.Below(kLastRevision));
      const auto from = static_cast<int64_t>(1 + random.Below(static_cast<uint64_t>(to)));
      const size_t enough = 1 + random.Below(500);
      const std::optional<IndexedChanges> found = FindChanges(index, ranges, from, to, enough);
      ++(found ? found_count : given_up_count);
      if (!found) continue;
      ASSERT_TRUE(found->to == to || (found->to < to && found->items.size() * ranges.size() >= enough));
      std::vector<std::pair<Revision, bool>> expected;
      for (const KeyChange& change : all) {
        if (change.revision.main >= from && change.revision.main <= found->to &&
            std::ranges::any_of(ranges, [&](const KeyRange& range) { return range.contains(change.key); }))
          expected.emplace_back(change.revision, change.is_deletion);
      }
      std::vector<std::pair<Revision, bool>> got;
      for (const KeyHistory::Item& item : found->items)
        got.emplace_back(item.revision(), item.tombstone != 0);
      ASSERT_EQ(got, expected) << keys << " keys, round " << round;
    }
  }
  EXPECT_GT(found_count, 150);
  EXPECT_GT(given_up_count, 10);
}

}  // namespace
}  // namespace kvorum::mvcc
