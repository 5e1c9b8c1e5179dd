#include "operations/maintenance/auto_compaction.h"

#include <map>

#include "base/random.h"
#include "gtest/gtest.h"

namespace kvorum::maintenance {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
/// The revision that is compacted to, by the minute.
using Compactions = std::map<int64_t, int64_t>;

/// The store is at revision 10 at first, and gains `per_minute`.
Compactions CompactionsOf(const Retention& retention, int64_t per_minute, minutes duration) {
  AutoCompaction policy(MonotonicTime{});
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
  EXPECT_FALSE(AutoCompaction(MonotonicTime{}).Sample({}, MonotonicTime(hours(9)), 100));
}

/// One revision a minute. Each process begins with the ages of the one before, and with a clock of its own.
TEST(AutoCompaction, AgesOutliveProcessesAndAreNeverTooHigh) {
  constexpr int64_t kPeriod = 3200;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Random random(seed);
    health::RevisionAges ages;
    for (int64_t revision = 1; revision < 4 * kPeriod;) {
      MonotonicTime now(minutes(random.Below(100'000)));
      AutoCompaction policy(now);
      policy.Learn(ages, now, revision);
      ASSERT_EQ(policy.Ages(now), ages) << seed;
      for (uint64_t left = random.Below(100 * seed); left > 0; --left, ++revision, now += minutes(1)) {
        if (!policy.Sample({.period = minutes(kPeriod)}, now, revision)) continue;
        const int64_t kept = revision - policy.Decide(now).value_or(0);
        ASSERT_GE(kept, std::min(revision, kPeriod)) << seed;
        ASSERT_LE(kept, kPeriod + kPeriod / 10) << seed;
      }
      ages = policy.Ages(now);
      ASSERT_LE(ages.size(), 34U) << seed;
    }
  }
}

TEST(AutoCompaction, ALearnedAgeDoesNotApplyToRevisionsThatAreStillToCome) {
  AutoCompaction policy(MonotonicTime{});
  policy.Learn({{.revision = 90, .age = hours(2)}}, {}, 40);
  ASSERT_TRUE(policy.Sample({.period = hours(1)}, {}, 100));
  EXPECT_EQ(policy.Decide({}), 40);
}

TEST(AutoCompaction, ALongerRetentionTakesEffectAtOnce) {
  AutoCompaction policy(MonotonicTime{});
  for (minutes passed(0); passed <= minutes(20); ++passed)
    policy.Sample({.period = minutes(10)}, MonotonicTime(passed), 100 + passed.count());
  EXPECT_EQ(policy.Decide(MonotonicTime(minutes(20))), 110);
  policy.Sample({.period = hours(1)}, MonotonicTime(minutes(20)), 120);
  EXPECT_EQ(policy.Decide(MonotonicTime(minutes(20))), std::nullopt);
}

TEST(AutoCompaction, StaysDueUntilItHasSucceeded) {
  AutoCompaction policy(MonotonicTime{});
  ASSERT_TRUE(policy.Sample({.revisions = 5}, MonotonicTime(minutes(5)), 20));
  EXPECT_EQ(policy.Decide({}), 15);
  EXPECT_EQ(policy.Decide({}), 15);
  policy.OnCompacted(15, {});
  EXPECT_EQ(policy.Decide({}), std::nullopt);
}

}  // namespace
}  // namespace kvorum::maintenance
