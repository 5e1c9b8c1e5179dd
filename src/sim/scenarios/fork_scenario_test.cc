#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "operations/restore/restore.h"
#include "sim/scenarios/abandon.h"
#include "sim/scenarios/scene.h"
#include "sim/storage/memory_databases.h"

namespace kvorum::sim {
namespace {

enum class Mistake : uint8_t { kForce, kForceCopy, kRestore, kEmptyStart };

/// An operator's mistake creates a second history beside a cluster of three, at random times, and members
/// restart at random. Each data directory belongs to one side, whose name is the value of the key "side".
///
/// The rules: no member ever serves the other side's data, stops, or is repaired. A side that has a quorum
/// accepts writes. Both sides report the conflict, until the operator gives one of them up.
class ForkRun {
 public:
  ForkRun(uint64_t seed, bool uses_join)
      : random_(seed), uses_join_(uses_join), scene_({.members = uses_join ? 0U : 3U, .vault = &vault_}) {
    scene_.ForgetHistory();  // the checkers follow one history
    for (int i = 0; i < 3 && uses_join; ++i) scene_.AddWithJoin({});
    Supervise(scene_, scene_.nodes(), 5 * kSecond);
    order_ = scene_.nodes();
    std::rotate(order_.begin(), order_.begin() + static_cast<std::ptrdiff_t>(random_.Below(3)), order_.end());
    Mark(order_, "true");
  }

  void Play(Mistake mistake) {
    if (mistake == Mistake::kEmptyStart) return StartEmptyAndReturn();
    const size_t forked = mistake == Mistake::kRestore ? 1 + random_.Below(2) : 1;
    mistake == Mistake::kRestore ? Restore(forked) : Force(/*from_copy=*/mistake == Mistake::kForceCopy);
    Check();
    for (int i = 0; i < 3; ++i) {
      Node& victim = *order_[random_.Below(3)];
      victim.Kill(/*power_cut=*/random_.OneIn(1, 2));
      Pass(RandomPause());
      // A cluster whose members are all down at once yields to a forced start: see forced_scenario_test.cc.
      for (int step = 0; mistake != Mistake::kRestore && step < 100 && !victim.ready(); ++step)
        Pass(200 * kMillisecond);
    }
    Check();
    Node& quorum = forked == 1 ? *order_.back() : *order_.front();
    Node& other = forked == 1 ? *order_.front() : *order_.back();
    scene_.Put(quorum, "k", "v");
    GiveUp(other, side_[&quorum]);
  }

 private:
  Instant RandomPause() { return static_cast<Instant>(random_.Below(4000)) * kMillisecond; }

  /// The machines are one cluster, which gets a random amount of data.
  void Mark(const std::vector<Node*>& nodes, const std::string& side) {
    for (uint64_t i = random_.Below(60); i > 0; --i) scene_.Put(*nodes.front(), "k", side);
    scene_.Put(*nodes.front(), "side", side);
    scene_.Let(2 * kSecond);
    for (Node* node : nodes) side_[node] = side;
  }

  void Pass(Instant span) {
    for (Instant passed = 0; passed < span; passed += 200 * kMillisecond) {
      for (Node* node : order_) {
        if (!node->up()) node->Start().IgnoreError();
        if (!node->up()) continue;
        ASSERT_FALSE(node->ended()) << node->name() << ": " << node->fatal();
        ASSERT_EQ(node->member()->condition().repair.count, 0U) << node->name();
        if (!node->ready()) continue;
        ASSERT_EQ(scene_.Get(*node, "side", /*serializable=*/true), side_[node]) << node->name();
      }
      scene_.Let(200 * kMillisecond);
    }
  }

  void Check() {
    Pass(12 * kSecond);
    for (Node* node : order_) {
      ASSERT_TRUE(node->up()) << node->name() << ": " << node->Start();
      EXPECT_TRUE(ReportsConflict(*node)) << node->name();
    }
  }

  void Force(bool from_copy) {
    Node& node = *order_.front();
    Node::Image image = node.TakeImage();
    Mark(order_, "true");
    node.Kill(false);
    if (from_copy) node.PutImage(std::move(image));
    scene_.CutOff(node);
    node.SetForceNewCluster(true);
    for (int attempt = 0; attempt < 100 && !node.up(); ++attempt) {
      if (const int64_t revision = AdvisedRevision(node.Start()); revision != 0) {
        node.SetAbandonRevision(revision);
        node.SetFlagSpent(false);  // the archive may still be growing
      }
      scene_.Let(100 * kMillisecond);
    }
    Supervise(scene_, {&node}, 4 * kSecond);
    node.SetForceNewCluster(false);
    Mark({&node}, "forced");
    scene_.network().HealAll();
  }

  /// etcd's procedure, which gives the restored cluster the old IDs, stops halfway.
  void Restore(size_t count) {
    Mark(order_, "backup");
    ASSERT_TRUE(scene_.Until([this] { return vault_.End() >= scene_.Leader().member()->applied_index(); }));
    Vault backup;
    backup.objects() = vault_.objects();
    Mark(order_, "true");
    std::map<std::string, std::vector<std::string>> cluster;
    for (const Node* node : order_) cluster[node->name()] = node->peer_urls();
    for (size_t i = 0; i < count; ++i) {
      Node& node = *order_[i];
      node.Kill(false);
      node.Wipe();
      MemoryDatabases databases;
      ASSERT_EQ(restore::Restore({.source = {.place = Vault::kPlace},
                                  .goal = archive::Goal(),
                                  .data_dir = "/data",
                                  .name = node.name(),
                                  .initial_cluster = cluster,
                                  .initial_cluster_token = "etcd-cluster",
                                  .advertise_peer_urls = node.peer_urls()},
                                 backup.PortsWith(node.disk().env(), node.clock(), databases)),
                absl::OkStatus());
      node.PutDatabase(databases.Take());
      side_[&node] = "backup";
      Pass(RandomPause());
    }
  }

  /// All members start once without their disks, and get them back one after another.
  void StartEmptyAndReturn() {
    std::vector<Node::Image> images;
    images.reserve(order_.size());
    for (Node* node : order_) images.push_back(node->TakeImage());
    for (Node* node : order_) node->Kill(false);
    for (Node* node : order_) node->Wipe();
    for (Node* node : order_) node->BootstrapDespiteArchive();
    Supervise(scene_, order_, 8 * kSecond);
    Mark(order_, "empty");
    for (size_t i = 0; i < order_.size(); ++i) {
      order_[i]->Kill(false);
      order_[i]->PutImage(std::move(images[i]));
      side_[order_[i]] = "true";
      Pass(RandomPause() + kSecond);
    }
    Pass(5 * kSecond);
    for (Node* node : order_) EXPECT_EQ(scene_.Get(*node, "side"), "true");
  }

  /// Abandons one side, as the manual advises.
  void GiveUp(Node& node, const std::string& side) {
    node.Kill(false);
    node.Wipe();
    if (!uses_join_) node.JoinAgain();
    Supervise(scene_, order_, 30 * kSecond);
    for (Node* each : order_) {
      ASSERT_EQ(scene_.Get(*each, "side"), side) << each->name();
      EXPECT_FALSE(ReportsConflict(*each)) << each->name();
      EXPECT_EQ(each->member()->history_id(), node.member()->history_id());
    }
    EXPECT_TRUE(node.member()->history_id().is_committed());
  }

  Random random_;
  const bool uses_join_;
  Vault vault_;
  Scene scene_;
  std::vector<Node*> order_;
  std::map<const Node*, std::string> side_;  // never iterated
};

void PlayForks(Mistake mistake, bool uses_join) {
  for (uint64_t seed = 1; seed <= 4 && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ForkRun(seed, uses_join).Play(mistake);
  }
}

TEST(ForkScenario, AForcedStartBesideItsCluster) { PlayForks(Mistake::kForce, /*uses_join=*/false); }
TEST(ForkScenario, AForcedStartBesideItsClusterWithJoin) { PlayForks(Mistake::kForce, /*uses_join=*/true); }
TEST(ForkScenario, AForcedCopyBesideItsCluster) { PlayForks(Mistake::kForceCopy, /*uses_join=*/false); }
TEST(ForkScenario, AForcedCopyBesideItsClusterWithJoin) {
  PlayForks(Mistake::kForceCopy, /*uses_join=*/true);
}
TEST(ForkScenario, ARestoreOfSomeMembers) { PlayForks(Mistake::kRestore, /*uses_join=*/false); }
TEST(ForkScenario, AStartWithoutTheDisks) { PlayForks(Mistake::kEmptyStart, /*uses_join=*/false); }
TEST(ForkScenario, AStartWithoutTheDisksWithJoin) { PlayForks(Mistake::kEmptyStart, /*uses_join=*/true); }

/// A quorum is rolled back, and writes fewer or more entries than the third member has.
TEST(ForkScenario, AMemberWithOtherCommittedEntriesStopsAndLeavesTheQuorumAlone) {
  for (const int writes : {1, 60}) {
    Scene scene;
    scene.ForgetHistory();
    Node& later = scene.Other(scene.Leader());
    const std::vector<Node*> quorum = {&scene.Other(later), &scene.Other(later, &scene.Other(later))};
    scene.Let(2 * kSecond);
    std::array images = {quorum[0]->TakeImage(), quorum[1]->TakeImage()};
    for (int i = 0; i < 30; ++i) scene.Put(later, "k", "later");
    scene.Let(10 * kSecond);
    for (Node* node : scene.nodes()) node->Kill(false);
    for (size_t i = 0; i < quorum.size(); ++i) quorum[i]->PutImage(std::move(images[i]));
    Supervise(scene, quorum, 5 * kSecond);
    for (int i = 0; i < writes; ++i) scene.Put(*quorum[0], "k", "rolled back");

    for (int start = 0; start < 2; ++start) {
      ASSERT_TRUE(later.Start().ok());
      ASSERT_TRUE(scene.Until([&later] { return later.ended() || later.ready(); })) << writes;
      EXPECT_TRUE(later.fatal().message().find("history conflict") == 0) << writes << later.fatal();
      EXPECT_FALSE(later.ready() || later.is_damaged()) << writes;
      later.Kill(false);
    }
    for (Node* node : quorum) {
      ASSERT_FALSE(node->ended()) << writes;
      EXPECT_EQ(scene.Get(*node, "k"), "rolled back");
    }
  }
}

TEST(ForkScenario, AnEmptyStartYieldsAndRemembersThatUntilItIsForced) {
  Scene scene(1);
  scene.ForgetHistory();
  Node& first = scene.node(0);
  Node& second = scene.Join();
  Node& third = scene.Join();
  scene.Put(first, "k", "true");
  first.Kill(false);
  first.Wipe();
  scene.CutOff(first);
  scene.Start(first);
  scene.Put(first, "k", "stray");
  scene.network().HealAll();
  ASSERT_TRUE(scene.Until([&first] { return first.ended(); }));
  EXPECT_EQ(scene.Get(second, "k"), "true");

  first.Kill(/*power_cut=*/true);
  first.SetForceNewCluster(true);
  absl::Status refusal;
  ASSERT_TRUE(scene.Until([&] { return !absl::IsUnavailable(refusal = first.Start()); }));
  EXPECT_TRUE(absl::IsFailedPrecondition(refusal)) << refusal;
  first.SetForceNewCluster(false);
  for (Node* node : {&second, &third}) node->Kill(false);
  EXPECT_EQ(first.Start().message().find("history conflict"), 0U);
  first.SetForceNewCluster(true);
  scene.Start(first);
  first.SetForceNewCluster(false);
  scene.Restart(first);
  Supervise(scene, scene.nodes(), 10 * kSecond);
  EXPECT_EQ(scene.Get(first, "k"), "stray");
}

/// Nothing resets the leader's connections to a machine without power.
TEST(ForkScenario, AnEmptyStartOnAReplacementMachineYields) {
  Scene scene(1);
  scene.ForgetHistory();
  Node& first = scene.node(0);
  scene.Join();
  scene.Join();
  first.Kill(false);
  scene.Let(5 * kSecond);  // another member becomes the leader
  scene.Start(first);
  scene.Let(2 * kSecond);
  first.Kill(/*power_cut=*/true);
  scene.network().SetNames(first.host(), {});
  History history;
  Recorder recorder(&history);
  Tap tap(&scene.scheduler(), {}, &recorder);
  Node replacement(&scene.network(), &tap,
                   {.name = first.name(),
                    .peer_url = first.peer_urls().front(),
                    .initial_cluster = {{first.name(), first.peer_urls()}}});
  ASSERT_TRUE(replacement.Start().ok());
  scene.Let(8 * kSecond);
  EXPECT_TRUE(replacement.ended());
}

TEST(ForkScenario, ANewMemberCatchesUpThroughTheParentHistory) {
  Scene scene(1);
  Node& first = scene.node(0);
  scene.Let(kSecond);
  const identity::HistoryId parent = first.member()->history_id();
  first.SetForceNewCluster(true);
  scene.Restart(first);
  first.SetForceNewCluster(false);
  Node& second = scene.Join();
  scene.Restart(second, /*power_cut=*/true);
  EXPECT_TRUE(parent.is_committed());
  EXPECT_EQ(second.member()->history_id().parent, parent.value);
  EXPECT_EQ(second.member()->history_id(), first.member()->history_id());
}

}  // namespace
}  // namespace kvorum::sim
