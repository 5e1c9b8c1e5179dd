#include "operations/maintenance/maintenance.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/member/inspect.h"
#include "operations/maintenance/testing/maintained.h"

namespace kvorum::maintenance {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;

class SchedulerTest : public ::testing::Test {
 protected:
  /// A task that runs until the test ends it.
  std::function<void()> Add(char name, Lane lane = Lane::kGeneral) {
    return scheduler_.Add(lane, [this, name](Scheduler::Done done) {
      begun_ += name;
      running_ = std::move(done);
    });
  }
  void End() {
    std::exchange(running_, nullptr)();
    executor_.RunFor(&clock_, seconds(0));
  }

  kvorum::testing::ManualClock clock_;
  kvorum::testing::ManualExecutor executor_{&clock_};
  bool leads_ = true;
  Scheduler scheduler_{&executor_, [this] { return leads_; }};
  std::string begun_;
  Scheduler::Done running_;
};

TEST_F(SchedulerTest, RunsOneTaskAtATimeAndEachInItsTurn) {
  scheduler_.Every(seconds(1), Add('a'));
  scheduler_.Every(seconds(3), Add('b'));
  scheduler_.Start();
  executor_.RunFor(&clock_, seconds(100));
  EXPECT_EQ(begun_, "a");
  for (int i = 0; i < 3; ++i) End();
  EXPECT_EQ(begun_, "aab");
}

TEST_F(SchedulerTest, NoLaneWaitsForAnother) {
  scheduler_.Every(seconds(1), Add('a'));
  scheduler_.Every(seconds(2), Add('b', Lane::kMembers));
  scheduler_.Start();
  executor_.RunFor(&clock_, seconds(10));
  EXPECT_EQ(begun_, "ab");
}

TEST_F(SchedulerTest, ALaneThatRestsBeginsWhatIsDueAfterwards) {
  leads_ = false;
  const std::function<void()> make_due = Add('a', Lane::kScrub);
  scheduler_.Start();
  scheduler_.Pause(Lane::kScrub, seconds(5));
  make_due();
  executor_.RunFor(&clock_, seconds(4));
  EXPECT_EQ(begun_, "");
  executor_.RunFor(&clock_, seconds(2));
  EXPECT_EQ(begun_, "a");
}

TEST_F(SchedulerTest, WhatWasDueIsDroppedWithTheLeadership) {
  scheduler_.Every(seconds(1), Add('a'));
  scheduler_.Start();
  executor_.RunFor(&clock_, seconds(5));
  leads_ = false;
  End();
  executor_.RunFor(&clock_, seconds(5));
  EXPECT_EQ(begun_, "a");
}

TEST_F(SchedulerTest, NothingBeginsAfterTheStop) {
  const std::function<void()> make_due = Add('a');
  scheduler_.Every(seconds(1), make_due);
  scheduler_.Start();
  scheduler_.Stop();
  make_due();
  executor_.RunFor(&clock_, seconds(5));
  EXPECT_EQ(begun_, "");
}

TEST(Maintenance, ServesUntilTheDiskIsStuckOrDefragmentedOrItStops) {
  const Options options;
  std::vector<bool> serving;
  World world;
  world.set_starter(Maintained(&options, [&serving](bool now) { serving.push_back(now); }));
  ASSERT_TRUE(world.Start().ok());
  world.HoldDisk(true);
  std::optional<apply::Result> result;
  world.Propose(apply::RequestKind::kPut, etcdserverpb::PutRequest(), &result);
  world.Advance(seconds(3));
  world.HoldDisk(false);
  world.Advance(seconds(1));
  EXPECT_THAT(serving, ElementsAre(true, false, true));

  auto& maintenance = *static_cast<Maintenance*>(world.started());
  maintenance.SetDefragmenting(true);
  maintenance.SetDefragmenting(false);
  maintenance.Stop([] {});
  world.Advance(seconds(1));
  EXPECT_THAT(serving, ElementsAre(true, false, true, false, true, false));
}

TEST(Maintenance, ASingleMemberIsReadyOnlyWithItsVersion) {
  const Options options;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    World world(seed);
    world.set_starter(Maintained(&options));
    ASSERT_TRUE(world.Begin().ok());
    for (int i = 0; i < 10'000 && !world.ready(); ++i) {
      if (!world.Step()) world.clock().Set(world.clock().Now() + std::chrono::milliseconds(1));
    }
    EXPECT_TRUE(world.ready()) << seed;
    EXPECT_EQ(world.member().cluster().version(), "3.7.0") << seed;
  }
}

TEST(Maintenance, ANewLeaderCompactsByWhatItSawAsAFollower) {
  const Options options{.retention = {.period = seconds(20)}};
  Group group;
  group.options().profile.retention = options.retention.Encode();
  group.set_starter(Maintained(&options));
  group.Begin(3, seconds(1));
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(group.Put(*group.Leader(), "k", seconds(1)));
  group.Pass(seconds(15));
  group.Leader()->Crash();
  group.Pass(seconds(30));
  EXPECT_EQ(member::Inspect::Store(group.Leader()->member()).compact_revision(), 6);
}

}  // namespace
}  // namespace kvorum::maintenance
