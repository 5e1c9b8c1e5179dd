#include "node/recovery/forced_start.h"

#include <vector>

#include "gtest/gtest.h"
#include "node/recovery/identity_record.h"

namespace kvorum::recovery {
namespace {

using identity::HistoryId;

TEST(ForcedStart, IsAlwaysRecognizable) {
  for (const HistoryId& old : {HistoryId(), HistoryId{.is_new = true}, HistoryId{.source = "a snapshot"}}) {
    const HistoryId forced = ForcedHistory(old, /*removes_members=*/true, 9);
    EXPECT_TRUE(forced.is_forced());
    EXPECT_EQ(identity::Describe(forced), "history 9 (forced)");
    EXPECT_FALSE(IsForcedFrom(old, forced));
    EXPECT_FALSE(IsForcedFrom(forced, forced));
  }
}

TEST(ForcedStart, NamesTheHistoryThatHadTheOtherMembers) {
  const HistoryId original{.value = 1};
  const HistoryId forced = ForcedHistory(original, /*removes_members=*/true, 3);
  const HistoryId pending{.parent = 1, .source = "revision 5"};
  const HistoryId restored{.value = 5, .parent = 1, .source = "revision 5"};
  for (const HistoryId& old : {original, forced, pending, restored})
    EXPECT_TRUE(IsForcedFrom(original, ForcedHistory(old, /*removes_members=*/false, 9)));
  EXPECT_TRUE(IsForcedFrom(forced, ForcedHistory(forced, /*removes_members=*/true, 9)));
  EXPECT_FALSE(IsForcedFrom(original, restored));
  EXPECT_FALSE(IsForcedFrom(forced, original));
  EXPECT_FALSE(IsForcedFrom(forced, ForcedHistory(original, /*removes_members=*/true, 9)));
}

TEST(ForcedStart, IsRecognizedByTheLatestAncestorsAndByNoOtherHistory) {
  std::vector<HistoryId> earlier;
  IdentityRecord record{.history = {.value = 1}};
  for (uint64_t unused_id = 3; unused_id < 23; ++unused_id) {
    earlier.push_back(record.history);
    record.CompleteForcedStart(ForcedHistory(record.history, /*removes_members=*/true, unused_id));
    // A leftover flag takes no place in the list.
    record.CompleteForcedStart(ForcedHistory(record.history, /*removes_members=*/false, unused_id));
  }
  const auto is_recognized = [&record](const HistoryId& own) {
    return IsForcedFrom(own, record.history, record.ancestors);
  };
  for (size_t i = 0; i < earlier.size(); ++i) EXPECT_EQ(is_recognized(earlier[i]), i >= 3) << i;
  EXPECT_FALSE(is_recognized(record.history));
  EXPECT_FALSE(is_recognized(HistoryId()));
  EXPECT_FALSE(is_recognized({.value = 99, .parent = earlier[10].value, .source = "revision 5"}));
}

}  // namespace
}  // namespace kvorum::recovery
