#include <algorithm>
#include <string>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {
namespace {

/// What happens after a forced start. The parameter is whether the members have --join. The key "side" is
/// "old" in the original history, and "forced" in the history of the first member.
class ForcedScenario : public ::testing::TestWithParam<bool> {};

class Recovery {
 public:
  Recovery(bool uses_join, size_t size) : scene(uses_join ? 0 : size), uses_join_(uses_join) {
    scene.ForgetHistory();  // the checkers follow one history
    for (size_t i = 0; i < size && uses_join; ++i) scene.AddWithJoin({});
    Supervise(scene, scene.nodes(), 10 * kSecond);
    scene.Put(forced(), "side", "old");
    scene.Let(2 * kSecond);
  }

  Node& forced() { return scene.node(0); }
  std::vector<Node*> others() { return {scene.nodes().begin() + 1, scene.nodes().end()}; }

  void Force() {
    forced().Kill(false);
    forced().SetFlagSpent(false);
    forced().SetForceNewCluster(true);
    scene.Start(forced());
    forced().SetForceNewCluster(false);
    scene.Put(forced(), "side", "forced");
  }
  void ForceAfterOutage() {
    for (Node* node : others()) node->Kill(/*power_cut=*/true);
    Force();
  }

  /// The first member's service gets the flag while the others work.
  void BeginRefusedForce() {
    forced().Kill(false);
    forced().SetForceNewCluster(true);
    ASSERT_TRUE(absl::IsFailedPrecondition(forced().Start()));
  }

  /// The forced cluster gets a second voter, loses that voter, and is forced again.
  void RebuildAndForceAgain() {
    Node& added = uses_join_ ? scene.AddWithJoin({}) : scene.Add();
    scene.Start(added);
    scene.Let(10 * kSecond);
    scene.Leave(added);
    Force();
  }

  /// Returns the two voters that the forced cluster gets.
  std::vector<Node*> RecoverAndRebuild() {
    const std::vector<Node*> lost = others();
    ForceAfterOutage();
    for (Node* node : lost) scene.Leave(*node);
    for (int i = 0; i < 2; ++i) {
      scene.Start(uses_join_ ? scene.AddWithJoin({}) : scene.Add());
      scene.Let(10 * kSecond);
    }
    const auto has_three_voters = [this] {
      return std::ranges::count_if(forced().member()->cluster().members(), &cluster::Member::votes) == 3;
    };
    EXPECT_TRUE(scene.Until(has_three_voters, 120 * kSecond));
    scene.Let(5 * kSecond);
    return others();
  }

  /// A supervisor keeps `nodes` running, and none of them may begin to serve the old history.
  void PassAsOneCluster(const std::vector<Node*>& nodes, Instant span) {
    for (const Instant end = scene.scheduler().now() + span; scene.scheduler().now() < end;) {
      Supervise(scene, nodes, 100 * kMillisecond);
      for (Node* node : nodes) {
        if (!node->ready()) continue;
        ASSERT_EQ(scene.Get(*node, "side", /*serializable=*/true), "forced") << node->name();
      }
    }
  }

  void ExpectForcedOut(Node& node) {
    if (uses_join_) {
      EXPECT_EQ(scene.Get(node, "side"), "forced") << node.name();
    } else {
      EXPECT_EQ(node.Start().message().find("history conflict"), 0U) << node.name();
    }
  }

  Scene scene;

 private:
  const bool uses_join_;
};

/// The forced member restarts at random times, with or without the flag. Each returning member can reach the
/// forced member at its own first start.
TEST_P(ForcedScenario, ReturningMembersFormNoSecondCluster) {
  for (uint64_t seed = 1; seed <= 4 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Recovery site(GetParam(), 3);
    site.ForceAfterOutage();
    if (seed % 2 == 0) site.Force();
    std::vector<Node*> order = site.others();
    if (seed > 2) std::ranges::reverse(order);
    std::vector<Node*> back;
    for (Node* node : order) {
      back.push_back(node);
      site.PassAsOneCluster(back, static_cast<Instant>(1 + random.Below(3000)) * kMillisecond);
      site.forced().Kill(/*power_cut=*/random.OneIn(1, 2));
      site.PassAsOneCluster(back, static_cast<Instant>(random.Below(40)) * kSecond);
      site.scene.Start(site.forced());
    }
    site.PassAsOneCluster(site.scene.nodes(), 20 * kSecond);
    for (Node* node : order) site.ExpectForcedOut(*node);
  }
}

TEST_P(ForcedScenario, ARunningMemberWithoutAQuorumStops) {
  Recovery site(GetParam(), 3);
  Node& left = site.scene.node(1);
  site.scene.node(2).Kill(/*power_cut=*/true);
  site.Force();
  ASSERT_TRUE(site.scene.Until([&left] { return left.ended(); }, 8 * kSecond));
  site.PassAsOneCluster(site.scene.nodes(), 50 * kSecond);
  for (Node* node : site.others()) site.ExpectForcedOut(*node);
}

TEST_P(ForcedScenario, AReturningMemberGivesNoQuorumToOneThatWasLeftRunning) {
  Recovery site(GetParam(), 3);
  Node& left = site.scene.node(1);
  Node& returning = site.scene.node(2);
  returning.Kill(/*power_cut=*/true);
  site.scene.network().Cut(left.host(), site.forced().host());
  site.scene.network().Cut(site.forced().host(), left.host());
  site.Force();
  site.scene.Let(5 * kSecond);
  site.PassAsOneCluster({&returning}, 10 * kSecond);
  EXPECT_EQ(left.member()->status().leader, MemberId(0));
}

/// Each restart takes the quorum away, because the third member is the forced one.
TEST_P(ForcedScenario, ARollingRestartDoesNotEndALiveCluster) {
  Recovery site(GetParam(), 3);
  site.scene.CutOff(site.forced());
  site.Force();
  site.scene.network().HealAll();
  site.scene.Let(10 * kSecond);
  for (const Instant downtime : {Instant{0}, 60 * kSecond, Instant{0}}) {
    for (Node* node : site.others()) {
      node->Kill(false);
      site.scene.Let(downtime);
      site.scene.Start(*node);
      ASSERT_EQ(site.scene.Get(*node, "side"), "old");
    }
  }
  site.scene.Let(10 * kSecond);
  for (Node* node : site.scene.nodes()) EXPECT_TRUE(!node->ended() && ReportsConflict(*node)) << node->name();
}

TEST_P(ForcedScenario, NoRestartEndsAClusterThatHasServedBesideTheForcedMember) {
  Recovery site(GetParam(), 3);
  site.scene.CutOff(site.forced());
  site.Force();
  site.scene.network().HealAll();
  site.scene.Let(10 * kSecond);
  const auto expect_old_side = [&site] {
    Supervise(site.scene, site.scene.nodes(), 40 * kSecond);
    for (Node* node : site.others()) {
      ASSERT_TRUE(node->ready()) << node->name();
      EXPECT_EQ(site.scene.Get(*node, "side"), "old");
      EXPECT_TRUE(ReportsConflict(*node));
    }
  };
  for (Node* node : site.others()) node->Kill(/*power_cut=*/true);
  ASSERT_NO_FATAL_FAILURE(expect_old_side());
  // The flag is left over, so the forced member draws another history ID.
  for (Node* node : site.others()) node->Kill(/*power_cut=*/true);
  site.Force();
  ASSERT_NO_FATAL_FAILURE(expect_old_side());
  // The forced member is away until the conflict is no longer reported, and returns while there is no quorum.
  site.forced().Kill(false);
  site.scene.Let(20 * kSecond);
  site.scene.node(1).Kill(false);
  Supervise(site.scene, {&site.forced(), &site.scene.node(2)}, 40 * kSecond);
  expect_old_side();
}

TEST_P(ForcedScenario, OldMembersStopAfterSeveralRecoveries) {
  for (const int rebuilds : {1, 2}) {
    SCOPED_TRACE(rebuilds);
    Recovery site(GetParam(), 3);
    const std::vector<Node*> lost = site.others();
    site.ForceAfterOutage();
    for (Node* node : lost) site.scene.Leave(*node);
    for (int i = 0; i < rebuilds; ++i) site.RebuildAndForceAgain();
    site.PassAsOneCluster(lost, 50 * kSecond);
    for (Node* node : lost) site.ExpectForcedOut(*node);
  }
}

TEST_P(ForcedScenario, NoRestartEndsAClusterThatHasServedBesideASecondRecovery) {
  Recovery site(GetParam(), 3);
  const std::vector<Node*> lost = site.others();
  site.ForceAfterOutage();
  for (Node* node : lost) site.scene.Leave(*node);
  site.RebuildAndForceAgain();
  for (Node* node : lost) {
    site.scene.network().Cut(node->host(), site.forced().host());
    site.scene.network().Cut(site.forced().host(), node->host());
  }
  Supervise(site.scene, lost, 40 * kSecond);
  for (Node* node : lost) ASSERT_EQ(site.scene.Get(*node, "side"), "old");
  site.scene.network().HealAll();
  site.scene.Let(10 * kSecond);
  for (Node* node : lost) node->Kill(/*power_cut=*/true);
  Supervise(site.scene, lost, 40 * kSecond);
  for (Node* node : lost) {
    ASSERT_TRUE(node->ready()) << node->name();
    EXPECT_EQ(site.scene.Get(*node, "side"), "old");
    EXPECT_TRUE(ReportsConflict(*node));
  }
}

TEST_P(ForcedScenario, TheOldMembersGoOnOnceTheForcedStartIsUndone) {
  for (const bool has_copy : {true, false}) {
    Recovery site(GetParam(), 3);
    Node::Image copy = site.forced().TakeImage();
    site.ForceAfterOutage();
    // With --join, a single returning member waits for the others before it rejoins.
    for (Node* node : site.others()) {
      site.PassAsOneCluster({node}, 3 * kSecond);
      node->Kill(false);
      ASSERT_TRUE(node->SavedRecord().is_forced_out);
    }
    site.forced().Kill(false);
    if (has_copy) {
      site.forced().PutImage(std::move(copy));
    } else {
      for (Node* node : site.others())
        ASSERT_TRUE(node->disk().env().RemoveFile("/data/member/identity").ok());
      Supervise(site.scene, site.others(), 10 * kSecond);
      site.forced().Wipe();
      if (!GetParam()) site.forced().JoinAgain();
    }
    Supervise(site.scene, site.scene.nodes(), 20 * kSecond);
    for (Node* node : site.scene.nodes()) EXPECT_EQ(site.scene.Get(*node, "side"), "old") << has_copy;
  }
}

TEST_P(ForcedScenario, ARefusedStartDiscardsNoLaterWriteWhenOthersReboot) {
  for (const size_t rebooted : {1U, 2U}) {
    Recovery site(GetParam(), 3);
    ASSERT_NO_FATAL_FAILURE(site.BeginRefusedForce());
    site.scene.Put(site.scene.node(2), "side", "new");
    for (size_t i = 1; i <= rebooted; ++i) site.scene.node(i).Kill(/*power_cut=*/true);
    // Longer than any wait of a start.
    for (const Instant end = site.scene.scheduler().now() + 40 * kSecond; site.scene.scheduler().now() < end;)
      Supervise(site.scene, {&site.forced()}, 100 * kMillisecond);
    ASSERT_FALSE(site.forced().SavedRecord().history.is_forced()) << rebooted;
    Supervise(site.scene, site.scene.nodes(), 10 * kSecond);
    for (Node* node : site.scene.nodes()) EXPECT_EQ(site.scene.Get(*node, "side"), "new") << rebooted;
  }
}

TEST_P(ForcedScenario, ARefusalIsRememberedOnAFullDisk) {
  Recovery site(GetParam(), 3);
  ASSERT_NO_FATAL_FAILURE(site.BeginRefusedForce());
  site.forced().disk().env().SetFull(true);
  site.scene.Put(site.scene.Leader(), "side", "new");
  site.forced().Start().IgnoreError();
  site.forced().Kill(false);
  for (Node* node : site.others()) node->Kill(/*power_cut=*/true);
  site.forced().disk().env().SetFull(false);
  Supervise(site.scene, {&site.forced()}, 6 * kSecond);
  Supervise(site.scene, site.scene.nodes(), 10 * kSecond);
  EXPECT_EQ(site.scene.Get(site.forced(), "side"), "new");
}

TEST_P(ForcedScenario, AnOperatorOrAStartWithoutTheFlagRenewsASpentFlag) {
  for (const bool deletes_file : {false, true}) {
    Recovery site(GetParam(), 3);
    ASSERT_NO_FATAL_FAILURE(site.BeginRefusedForce());
    for (Node* node : site.others()) node->Kill(/*power_cut=*/true);
    Supervise(site.scene, {&site.forced()}, 6 * kSecond);
    ASSERT_FALSE(site.forced().ready());
    site.forced().Kill(false);
    if (deletes_file) {
      ASSERT_TRUE(site.forced().disk().env().RemoveFile("/data/member/refused-force").ok());
    } else {
      site.forced().SetForceNewCluster(false);
      Supervise(site.scene, {&site.forced()}, 5 * kSecond);
      site.forced().Kill(false);
      site.forced().SetForceNewCluster(true);
    }
    site.scene.Start(site.forced());
    EXPECT_EQ(site.scene.Get(site.forced(), "side"), "old");
  }
}

TEST_P(ForcedScenario, ASecondRecoveryIsAsFastAsTheFirst) {
  Recovery site(GetParam(), 3);
  site.RecoverAndRebuild();
  const Instant began = site.scene.scheduler().now();
  site.ForceAfterOutage();
  EXPECT_LT(site.scene.scheduler().now() - began, 7 * kSecond);
}

TEST_P(ForcedScenario, AForgottenFlagDiscardsNoWriteOfARunningMember) {
  Recovery site(GetParam(), 3);
  const std::vector<Node*> added = site.RecoverAndRebuild();
  site.forced().Kill(false);
  site.scene.Leader();
  site.scene.Put(*added[0], "side", "new");
  added[0]->Kill(/*power_cut=*/true);
  site.forced().SetForceNewCluster(true);
  Supervise(site.scene, {&site.forced()}, 4 * kSecond);
  Supervise(site.scene, site.scene.nodes(), 10 * kSecond);
  for (Node* node : added) EXPECT_EQ(site.scene.Get(*node, "side"), "new");
}

TEST_P(ForcedScenario, ADeadPeerDoesNotDelayARestartOnceTheLeaderHasResponded) {
  Recovery site(GetParam(), 3);
  Node& leader = site.scene.Leader();
  Node& restarted = site.scene.Other(leader);
  site.scene.Other(leader, &restarted).Kill(/*power_cut=*/true);
  restarted.Kill(false);
  const Instant began = site.scene.scheduler().now();
  ASSERT_TRUE(restarted.Start().ok());
  EXPECT_LE(site.scene.scheduler().now() - began, 100 * kMillisecond);
}

INSTANTIATE_TEST_SUITE_P(Join, ForcedScenario, ::testing::Bool());

TEST(ForcedScenarioWithJoin, AMemberOfTheForcedClusterStopsOldMembersWhileTheForcedOneIsDown) {
  Recovery site(/*uses_join=*/true, 5);
  const auto is_voter = [](Node* node) { return node->member()->status().role == cluster::Role::kVoter; };
  std::vector<Node*> old = site.others();
  // The standby rejoins, and the two voters that stay away are a quorum of the old history.
  Node& rejoined = **std::ranges::find_if_not(old, is_voter);
  std::erase(old, &rejoined);
  site.ForceAfterOutage();
  site.PassAsOneCluster({&rejoined}, 50 * kSecond);
  ASSERT_EQ(site.scene.Get(rejoined, "side"), "forced");
  site.forced().Kill(/*power_cut=*/true);
  site.PassAsOneCluster(old, 20 * kSecond);
  for (Node* node : old) EXPECT_TRUE(node->SavedRecord().is_forced_out || node->ready()) << node->name();
}

// A leader that has just lost its quorum may still log the admission of a machine.
TEST(ForcedScenarioWithJoin, EmptyMachinesJoinWheneverTheyHaveAsked) {
  for (Instant delay = 0; delay < 2 * kSecond; delay += 200 * kMillisecond) {
    Recovery site(/*uses_join=*/true, 3);
    Node& leader = site.scene.Leader();
    std::vector<Node*> emptied = site.scene.nodes();
    std::erase(emptied, &leader);
    for (Node* node : emptied) {
      node->Kill(/*power_cut=*/true);
      node->Wipe();
    }
    site.scene.Let(delay);
    Supervise(site.scene, emptied, 3 * kSecond);
    leader.Kill(false);
    leader.SetForceNewCluster(true);
    site.scene.Start(leader);
    Supervise(site.scene, emptied, 30 * kSecond);
    for (Node* node : emptied) EXPECT_TRUE(node->ready()) << node->name() << " after " << delay;
  }
}

TEST(ForcedScenarioWithJoin, AMemberThatWaitsToRejoinIsNoConflict) {
  for (const bool was_left_running : {false, true}) {
    Recovery site(/*uses_join=*/true, 3);
    Node& old = site.scene.node(1);
    site.scene.node(2).Kill(/*power_cut=*/true);
    if (!was_left_running) old.Kill(/*power_cut=*/true);
    site.Force();
    ASSERT_TRUE(site.scene.Until([&old] { return !old.up() || old.ended(); }));
    Supervise(site.scene, {&old}, 200 * kMillisecond);
    for (const Instant end = site.scene.scheduler().now() + 15 * kSecond;
         site.scene.scheduler().now() < end;) {
      Supervise(site.scene, {&old}, 100 * kMillisecond);
      ASSERT_FALSE(old.up()) << was_left_running;
      ASSERT_FALSE(ReportsConflict(site.forced())) << was_left_running;
    }
  }
}

TEST(ForcedScenarioWithoutJoin, AMemberThatWasCutOffRejoinsItsWorkingQuorum) {
  Recovery site(/*uses_join=*/false, 5);
  Node& apart = site.scene.node(1);
  for (Node* inside : {&site.forced(), &apart}) {
    for (size_t i = 2; i < 5; ++i) {
      site.scene.network().Cut(inside->host(), site.scene.node(i).host());
      site.scene.network().Cut(site.scene.node(i).host(), inside->host());
    }
  }
  site.Force();
  ASSERT_TRUE(site.scene.Until([&apart] { return apart.ended(); }));
  site.scene.network().HealAll();
  site.scene.Restart(apart);
  EXPECT_EQ(site.scene.Get(apart, "side"), "old");
}

TEST(ForcedScenarioWithoutJoin, MembersThatStartJustBeforeTheForcedOneElectNobody) {
  Recovery site(/*uses_join=*/false, 3);
  site.ForceAfterOutage();
  site.forced().Kill(false);
  for (Node* node : site.others()) node->Start([](const absl::Status& status) { EXPECT_TRUE(status.ok()); });
  ASSERT_TRUE(site.scene.Until([&site] { return std::ranges::all_of(site.others(), &Node::up); }));
  site.scene.Start(site.forced());
  site.PassAsOneCluster(site.scene.nodes(), 10 * kSecond);
  for (Node* node : site.others()) site.ExpectForcedOut(*node);
}

/// Adding a voter that never starts takes the quorum away again.
TEST(ForcedScenarioWithoutJoin, OldMembersStopAfterAFailedMemberAddAndASecondForcedStart) {
  for (const bool is_learner : {false, true}) {
    Recovery site(/*uses_join=*/false, 3);
    const std::vector<Node*> lost = site.others();
    site.ForceAfterOutage();
    for (Node* node : lost) site.scene.Leave(*node);
    site.scene.Add(is_learner);
    site.Force();
    site.PassAsOneCluster(lost, 10 * kSecond);
    for (Node* node : lost) site.ExpectForcedOut(*node);
  }
}

TEST(ForcedScenarioWithoutJoin, ALearnerOfALostQuorumStops) {
  Recovery site(/*uses_join=*/false, 3);
  const std::vector<Node*> lost = site.others();
  Node& learner = site.scene.Join(/*learner=*/true);
  site.scene.Let(2 * kSecond);
  for (Node* node : lost) node->Kill(/*power_cut=*/true);
  site.Force();
  EXPECT_TRUE(site.scene.Until([&learner] { return learner.ended(); }));
}

TEST(ForcedScenarioWithoutJoin, DeadPeersDelayAStartByOneElectionTimeout) {
  Recovery site(/*uses_join=*/false, 5);
  for (Node* node : site.scene.nodes()) node->Kill(/*power_cut=*/true);
  const Instant began = site.scene.scheduler().now();
  ASSERT_TRUE(site.scene.node(0).Start().ok());
  EXPECT_LE(site.scene.scheduler().now() - began, kSecond + 50 * kMillisecond);
}

}  // namespace
}  // namespace kvorum::sim
