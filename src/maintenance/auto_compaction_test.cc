#include "maintenance/auto_compaction.h"

#include <map>

#include "gtest/gtest.h"

namespace kvorum::maintenance {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
/// The revision that is compacted to, by the minute.
using Compactions = std::map<int64_t, int64_t>;

std::optional<int64_t> NoTimes(std::chrono::nanoseconds) { return std::nullopt; }

/// The store is at revision 10 at first, and gains `per_minute`.
Compactions CompactionsOf(const Retention& retention, int64_t per_minute, minutes duration) {
  AutoCompaction policy({}, NoTimes);
  Compactions compactions;
  for (minutes passed(0); passed <= duration; ++passed) {
    if (!policy.Sample(retention, MonotonicTime(passed), 10 + per_minute * passed.count())) continue;
    const std::optional<int64_t> due = policy.Decide(MonotonicTime(passed));
    if (!due) continue;
    compactions[passed / minutes(1)] = *due;
    policy.OnCompacted(*due, MonotonicTime(passed));
  }
  return compactions;
}

TEST(AutoCompaction, KeepsWhatTheRetentionSays) {
  struct Row {
    std::string_view name;
    Retention retention;
    int64_t per_minute;
    minutes duration;
    Compactions expected;
  };
  const Row rows[] = {
      {"to one period ago", {.period = minutes(10)}, 4, minutes(29), {{10, 10}, {20, 50}}},
      {"long periods every hour", {.period = hours(3)}, 1, hours(5), {{180, 10}, {240, 70}, {300, 130}}},
      {"an unchanged revision once", {.period = minutes(10)}, 0, minutes(100), {{10, 10}}},
      {"by count", {.revisions = 100}, 10, minutes(15), {{10, 10}, {15, 60}}},
  };
  for (const Row& row : rows) {
    EXPECT_EQ(CompactionsOf(row.retention, row.per_minute, row.duration), row.expected) << row.name;
  }
}

TEST(AutoCompaction, IsOffWithoutARetention) {
  EXPECT_FALSE(AutoCompaction({}, NoTimes).Sample({}, MonotonicTime(hours(9)), 100));
}

TEST(AutoCompaction, GoesByTheStoredTimesUntilItHasRunForAPeriod) {
  const Retention retention{.period = hours(720)};
  AutoCompaction policy({}, [&](std::chrono::nanoseconds age) { return age == retention.period ? 40 : 0; });
  ASSERT_TRUE(policy.Sample(retention, {}, 100));
  EXPECT_EQ(policy.Decide({}), 40);
  EXPECT_EQ(policy.Decide(MonotonicTime(retention.period)), 100);
}

TEST(AutoCompaction, ALongerRetentionTakesEffectAtOnce) {
  AutoCompaction policy({}, NoTimes);
  for (minutes passed(0); passed <= minutes(20); ++passed)
    policy.Sample({.period = minutes(10)}, MonotonicTime(passed), 100 + passed.count());
  EXPECT_EQ(policy.Decide(MonotonicTime(minutes(20))), 110);
  policy.Sample({.period = hours(1)}, MonotonicTime(minutes(20)), 120);
  EXPECT_EQ(policy.Decide(MonotonicTime(minutes(20))), std::nullopt);
}

TEST(AutoCompaction, StaysDueUntilItHasSucceeded) {
  AutoCompaction policy({}, NoTimes);
  ASSERT_TRUE(policy.Sample({.revisions = 5}, MonotonicTime(minutes(5)), 20));
  EXPECT_EQ(policy.Decide({}), 15);
  EXPECT_EQ(policy.Decide({}), 15);
  policy.OnCompacted(15, {});
  EXPECT_EQ(policy.Decide({}), std::nullopt);
}

}  // namespace
}  // namespace kvorum::maintenance
