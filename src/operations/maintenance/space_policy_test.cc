#include "operations/maintenance/space_policy.h"

#include <deque>
#include <numeric>

#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"
#include "rapidcheck/gtest.h"

namespace kvorum::maintenance {
namespace {

TEST(SpacePolicy, KeepsAsMuchHistoryAsFits) {
  const auto decide = [](int64_t in_use, int64_t live, int64_t in_use_after = 0) {
    return DecideCompaction(
        {.quota = 1000, .in_use = in_use, .live = live, .revision = 1001, .in_use_after = in_use_after});
  };
  EXPECT_EQ(decide(690, 100), std::nullopt);
  EXPECT_EQ(decide(700, 100), 251);
  EXPECT_EQ(decide(840, 800), std::nullopt);
  EXPECT_EQ(decide(900, 800), 501);
  EXPECT_EQ(decide(900, 800, 880), std::nullopt);
  EXPECT_EQ(decide(1100, 1000), 1001);
  EXPECT_EQ(DecideCompaction({.quota = 1000, .in_use = 990, .live = 0, .revision = 9, .may_compact = false}),
            std::nullopt);
}

TEST(SpacePolicy, LeavesCompactionToKubernetesWhileThereIsRoom) {
  const auto decide = [](int64_t in_use, int64_t live) {
    return DecideCompaction(
        {.quota = 1000, .in_use = in_use, .live = live, .revision = 1001, .is_kubernetes = true});
  };
  EXPECT_EQ(decide(840, 50), std::nullopt);
  EXPECT_EQ(decide(850, 50), 126);
  EXPECT_EQ(decide(890, 800), std::nullopt);
  EXPECT_EQ(decide(1000, 800), 501);
}

/// A database with a constant amount of live data, and a leader that follows the policy.
struct Model {
  void Write(int64_t history_bytes) {
    history.push_back(history_bytes);
    ++space.revision;
    space.in_use += history_bytes;
  }

  void Compact(int64_t revision) {
    const auto end = history.begin() + (revision - space.compacted);
    space.in_use -= std::accumulate(history.begin(), end, int64_t{0});
    history.erase(history.begin(), end);
    space.compacted = revision;
    space.in_use_after = std::min(space.in_use_after, space.in_use);
  }

  void Lead() {
    while (const std::optional<int64_t> revision = DecideCompaction(space)) {
      RC_ASSERT(space.in_use >= space.quota / 100 * (space.is_kubernetes ? 85 : 70));
      const Space before = space;
      Compact(*revision);
      space.in_use_after = LeftByCompaction(before, space.in_use, space.revision);
      space.took_all = *revision == space.revision;
    }
  }

  Space space;
  std::deque<int64_t> history{};  // the bytes that compacting each further revision frees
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
      model.Lead();
      RC_ASSERT(model.space.in_use < kQuota);
    }
    if (is_kubernetes && *rc::gen::inRange(0, 4) == 0)
      model.Compact(*rc::gen::inRange(model.space.compacted, model.space.revision + 1));
  }
}

TEST(SpacePolicy, ABurstDuringACompactionIsCompactedNext) {
  const Space before{.quota = 1000, .in_use = 980, .live = 180, .revision = 100};
  Space after{.quota = 1000, .in_use = 990, .live = 180, .revision = 155, .compacted = 54};
  after.in_use_after = LeftByCompaction(before, after.in_use, after.revision);
  EXPECT_EQ(after.in_use_after, 550);
  EXPECT_TRUE(DecideCompaction(after));
  // A compaction that gained nothing is not repeated.
  EXPECT_EQ(LeftByCompaction(before, 980, 100), 980);
}

TEST(SpacePolicy, GoesOnWhenTheNewestRevisionHasAllTheHistory) {
  Space space{
      .quota = 1000, .in_use = 990, .live = 180, .revision = 12, .compacted = 11, .in_use_after = 990};
  EXPECT_EQ(DecideCompaction(space), 12);
  space.took_all = true;
  EXPECT_EQ(DecideCompaction(space), std::nullopt);
}

TEST(SpacePolicy, KeepsTheHistoryWhileTheLiveDataExceedsTheQuota) {
  Space space{.quota = 1000, .in_use = 3000, .live = 1001, .revision = 100, .has_alarm = true};
  EXPECT_EQ(DecideCompaction(space), std::nullopt);
  space.live = 900;
  EXPECT_TRUE(DecideCompaction(space));
}

TEST(SpacePolicy, SparesWhatIsHeld) {
  Space space{.quota = 1000, .in_use = 700, .live = 100, .revision = 1001, .held = 100};
  EXPECT_EQ(DecideCompaction(space), 100);
  space.compacted = 100;
  EXPECT_EQ(DecideCompaction(space), std::nullopt);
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
                     .database_bytes_in_use = 1090,
                     .quota_bytes = 1000,
                     .profile = {.maintains_space = true}};
  }
  const MonotonicTime later = MonotonicTime{} + std::chrono::seconds(1);
  const std::map<MemberId, Defragmented> last = {{health.members[0].id, {.not_before = later}}};
  EXPECT_EQ(DecideDefragmentation(health, {}, last, {}), &health.members[1]);
  EXPECT_EQ(DecideDefragmentation(health, {}, last, later), &health.members[0]);
  EXPECT_EQ(DecideDefragmentation(health, {.held = 5}, last, later), nullptr);
}

TEST(SpacePolicy, DefragmentsOneAtATimeAndClearsTheAlarmAfterwards) {
  health::ClusterHealth health = health::testing::ClusterFromLetters("VVV");
  for (health::MemberHealth& member : health.members) {
    member.report = {.database_bytes = 750,
                     .database_bytes_in_use = 550,
                     .quota_bytes = 1000,
                     .profile = {.maintains_space = true}};
  }
  EXPECT_EQ(DecideDefragmentation(health, {}, {}, {}), nullptr);
  health.members[1].report->database_bytes = 1300;
  health.alarms.push_back({.member = MemberId(2), .name = "NOSPACE"});
  const Space space{.quota = 1000, .may_compact = false};
  EXPECT_EQ(DecideDefragmentation(health, {}, {}, {}), &health.members[1]);
  EXPECT_FALSE(DecideNoSpaceDisarm(health, space));
  health.members[2].report->is_defragmenting = true;
  EXPECT_EQ(DecideDefragmentation(health, {}, {}, {}), nullptr);
  health.members[1].report->database_bytes = 550;
  EXPECT_TRUE(DecideNoSpaceDisarm(health, space));
  EXPECT_FALSE(DecideNoSpaceDisarm(health, {.quota = 1000, .live = 990}));
}

}  // namespace
}  // namespace kvorum::maintenance
