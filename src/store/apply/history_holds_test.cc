#include "store/apply/history_holds.h"

#include "base/testing/manual_executor.h"
#include "gtest/gtest.h"

namespace kvorum::apply {
namespace {

TEST(HistoryHolds, TheOldestCountsUntilItIsNoLongerRenewed) {
  testing::ManualClock clock;
  HistoryHolds holds(&clock);
  EXPECT_EQ(holds.Oldest(), std::nullopt);
  holds.Add(5);
  holds.Add(9);
  clock.Set(clock.Now() + HistoryHolds::kPeriod);
  holds.Add(9);
  EXPECT_EQ(holds.Oldest(), 5);
  clock.Set(clock.Now() + HistoryHolds::kPeriod);
  EXPECT_EQ(holds.Oldest(), 9);
  clock.Set(clock.Now() + HistoryHolds::kPeriod);
  EXPECT_EQ(holds.Oldest(), std::nullopt);
}

TEST(HistoryHolds, ARollbackCountsUntilItIsDoneOrGivenUp) {
  testing::ManualClock clock;
  HistoryHolds holds(&clock);
  holds.NoteRollback(5, /*is_done=*/false);
  holds.NoteRollback(9, /*is_done=*/false);
  holds.NoteRollback(9, /*is_done=*/true);
  EXPECT_EQ(holds.Unfinished(), 5);
  holds.NoteRollback(5, /*is_done=*/true);
  EXPECT_EQ(holds.Unfinished(), std::nullopt);
  holds.NoteRollback(9, /*is_done=*/false);
  EXPECT_EQ(holds.Unfinished(), 9);
  clock.Set(clock.Now() + HistoryHolds::kMaxRollbackTime);
  EXPECT_EQ(holds.Unfinished(), std::nullopt);
}

}  // namespace
}  // namespace kvorum::apply
