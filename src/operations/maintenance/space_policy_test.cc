#include "operations/maintenance/space_policy.h"

#include <deque>

#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"
#include "rapidcheck/gtest.h"

namespace kvorum::maintenance {
namespace {

/// Each revision after the first frees one byte, and the quota is 1000 bytes.
std::optional<int64_t> Decide(int64_t live, int64_t history, Space space = {}) {
  member::SpaceUse use{.live_bytes = live, .history_bytes = history};
  for (int64_t i = 1; i <= history; ++i) use.steps.push_back({.revision = 1 + i, .bytes = 1});
  space.quota = 1000;
  space.revision = 1 + history;
  return DecideCompaction(space, use);
}

TEST(SpacePolicy, KeepsAsMuchHistoryAsFits) {
  EXPECT_EQ(Decide(100, 590), std::nullopt);
  EXPECT_EQ(Decide(100, 600), 151);
  EXPECT_EQ(Decide(800, 70), std::nullopt);
  EXPECT_EQ(Decide(800, 100), 51);
  EXPECT_EQ(Decide(1000, 100), 101);
  EXPECT_EQ(Decide(0, 990, {.may_compact = false}), std::nullopt);
}

TEST(SpacePolicy, LeavesCompactionToKubernetesWhileThereIsRoom) {
  EXPECT_EQ(Decide(50, 790, {.is_kubernetes = true}), std::nullopt);
  EXPECT_EQ(Decide(50, 800, {.is_kubernetes = true}), 101);
  EXPECT_EQ(Decide(800, 140, {.is_kubernetes = true}), std::nullopt);
  EXPECT_EQ(Decide(800, 200, {.is_kubernetes = true}), 101);
}

/// A database with a constant amount of live data, and a leader that follows the policy.
struct Model {
  void Write(int64_t history_bytes) {
    history.push_back({.revision = ++space.revision, .bytes = history_bytes});
    space.in_use += history_bytes;
  }

  void Compact(int64_t revision) {
    for (; !history.empty() && history.front().revision <= revision; history.pop_front())
      space.in_use -= history.front().bytes;
    space.compacted = revision;
  }

  void Lead(int64_t live) {
    if (!MayNeedCompaction(space)) return;
    RC_ASSERT(space.in_use >= space.quota / 100 * (space.is_kubernetes ? 85 : 70));
    const std::optional<int64_t> revision =
        DecideCompaction(space, {.live_bytes = live,
                                 .history_bytes = space.in_use - live,
                                 .steps = {history.begin(), history.end()}});
    RC_ASSERT(revision.has_value());
    // Only the last revision of the compaction may cut into the history's share.
    Compact(revision.value_or(0) - 1);
    RC_ASSERT(space.in_use - live >= (space.quota - live) / (space.is_kubernetes ? 2 : 4));
    Compact(revision.value_or(0));
    RC_ASSERT(!MayNeedCompaction(space));
  }

  Space space;
  std::deque<member::SpaceUse::Step> history{};
};

RC_GTEST_PROP(SpacePolicyProperty, HistoryNeverFillsTheQuota, (bool is_kubernetes)) {
  constexpr int64_t kQuota = 1'000'000;
  const int64_t live = *rc::gen::inRange<int64_t>(0, kQuota / 100 * 95);
  Model model{.space = {.quota = kQuota,
                        .in_use = live,
                        .live = live,
                        .revision = 1,
                        .compacted = 1,
                        .is_kubernetes = is_kubernetes}};
  for (int phase = *rc::gen::inRange(1, 20); phase > 0; --phase) {
    const int64_t bytes = *rc::gen::element<int64_t>(1, 100, 5'000, 60'000, 400'000);
    for (int writes = *rc::gen::inRange(1, 500); writes > 0; --writes) {
      model.Write(bytes);
      model.Lead(live);
      RC_ASSERT(model.space.in_use < kQuota);
    }
    if (is_kubernetes && *rc::gen::inRange(0, 4) == 0)
      model.Compact(*rc::gen::inRange(model.space.compacted, model.space.revision + 1));
  }
}

TEST(SpacePolicy, KeepsTheHistoryWhileTheLiveDataExceedsTheQuota) {
  EXPECT_EQ(Decide(1001, 2000, {.has_alarm = true}), std::nullopt);
  EXPECT_TRUE(Decide(900, 2000, {.has_alarm = true}));
}

TEST(SpacePolicy, SparesWhatIsHeld) {
  EXPECT_EQ(Decide(100, 600, {.held = 100}), 100);
  EXPECT_EQ(Decide(100, 600, {.compacted = 100, .held = 100}), std::nullopt);
}

TEST(SpacePolicy, ClearsTheAlarmOfAMemberThatGoesAlongWithTheOthers) {
  health::ClusterHealth health = health::testing::ClusterFromLetters("VVV");
  health.members[1].report = {.quota_bytes = 1000, .profile = {.is_reported = true}};
  health.alarms.push_back({.member = MemberId(2), .name = "NOSPACE"});
  EXPECT_TRUE(DecideNoSpaceDisarm(health, {.quota = 1000, .live = 100}));
  EXPECT_FALSE(DecideNoSpaceDisarm(health, {.quota = 1000, .live = 100, .may_compact = false}));
}

TEST(SpacePolicy, AFailedDefragmentationDelaysOnlyItsMember) {
  health::ClusterHealth health = health::testing::ClusterFromLetters("VV");
  for (health::MemberHealth& member : health.members) {
    member.report = {.database_bytes = 1100,
                     .database_bytes_in_use = 900,
                     .quota_bytes = 1000,
                     .profile = {.maintains_space = true}};
  }
  const MonotonicTime later = MonotonicTime{} + std::chrono::seconds(1);
  const std::map<MemberId, MonotonicTime> last = {{health.members[0].id, later}};
  EXPECT_EQ(DecideDefragmentation(health, last, {}), &health.members[1]);
  EXPECT_EQ(DecideDefragmentation(health, last, later), &health.members[0]);
}

TEST(SpacePolicy, DefragmentsOneAtATimeAndClearsTheAlarmAfterwards) {
  health::ClusterHealth health = health::testing::ClusterFromLetters("VVV");
  for (health::MemberHealth& member : health.members) {
    member.report = {.database_bytes = 750,
                     .database_bytes_in_use = 550,
                     .quota_bytes = 1000,
                     .profile = {.maintains_space = true}};
  }
  EXPECT_EQ(DecideDefragmentation(health, {}, {}), nullptr);
  health.members[1].report->database_bytes = 1300;
  health.alarms.push_back({.member = MemberId(2), .name = "NOSPACE"});
  const Space space{.quota = 1000, .may_compact = false};
  EXPECT_EQ(DecideDefragmentation(health, {}, {}), &health.members[1]);
  EXPECT_FALSE(DecideNoSpaceDisarm(health, space));
  health.members[2].report->is_defragmenting = true;
  EXPECT_EQ(DecideDefragmentation(health, {}, {}), nullptr);
  health.members[1].report->database_bytes = 550;
  EXPECT_TRUE(DecideNoSpaceDisarm(health, space));
  EXPECT_FALSE(DecideNoSpaceDisarm(health, {.quota = 1000, .live = 990}));
}

}  // namespace
}  // namespace kvorum::maintenance
