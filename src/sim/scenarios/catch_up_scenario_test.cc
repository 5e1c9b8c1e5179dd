#include "gtest/gtest.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {
namespace {

/// Only a few values fit into the log in memory, and a few hundred into the WAL that is kept for a follower.
class CatchUpScenario : public ::testing::Test {
 protected:
  static Scene::Options Small() {
    Scene::Options options;
    options.member.memory = MemoryBudget(64 << 10);
    options.member.snapshot_bytes = 16 << 10;
    return options;
  }
  /// Returns how long the writes took.
  Instant Write(int count) {
    const Instant began = scene_.scheduler().now();
    for (int i = 0; i < count; ++i) scene_.Put(leader_, "key", std::string(1000, 'v'));
    return scene_.scheduler().now() - began;
  }
  uint64_t LagOf(Node& node) { return leader_.member()->applied_index() - node.member()->applied_index(); }
  void Miss(int writes) {
    scene_.CutOff(follower_);
    follower_.host().ResetConnections();
    Write(writes);
    scene_.network().HealAll();
  }

  Scene scene_{Small()};
  Node& leader_ = scene_.Leader();
  Node& follower_ = scene_.Other(leader_);
};

TEST_F(CatchUpScenario, EntriesThatHaveLeftMemoryComeFromTheWal) {
  for (int round = 0; round < 4; ++round) {
    Miss(30);
    scene_.Settle();
  }
  EXPECT_EQ(scene_.tap().snapshots(), 0U);
}

TEST_F(CatchUpScenario, SteadyWritesDoNotOutrunADistantVoter) {
  follower_.host().SetDistance(40 * kMillisecond);
  Miss(200);
  int writes = 0;
  for (; writes < 5000 && LagOf(follower_) > 20; ++writes) Write(1);
  EXPECT_LT(writes, 5000);
  EXPECT_EQ(scene_.tap().snapshots(), 1U);
  // Several times the voter's speed. As with real sizes, the kept WAL outlasts a few round trips.
  for (int i = 0; i < 1000; ++i) {
    Write(1);
    scene_.Let(10 * kMillisecond);
  }
  EXPECT_LT(LagOf(follower_), 250U);
  EXPECT_EQ(scene_.tap().snapshots(), 1U);
}

TEST_F(CatchUpScenario, NeitherALearnerNorADeadVoterSlowsWritesDown) {
  Node& learner = scene_.Join(/*learner=*/true);
  const Instant usual = Write(500);
  learner.host().SetDistance(40 * kMillisecond);
  scene_.CutOff(follower_);
  EXPECT_LT(Write(500), 2 * usual);
  scene_.network().HealAll();
  EXPECT_TRUE(scene_.Until([&] { return LagOf(learner) + LagOf(follower_) == 0; }, 120 * kSecond))
      << LagOf(learner) << " " << LagOf(follower_);
}

}  // namespace
}  // namespace kvorum::sim
