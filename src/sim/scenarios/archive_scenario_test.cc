#include <algorithm>
#include <array>
#include <string>

#include "gtest/gtest.h"
#include "operations/archive/format/timeline.h"
#include "sim/scenarios/scene.h"
#include "sim/storage/vault.h"

namespace kvorum::sim {
namespace {

// While the archive is unreachable, a member fills many WAL segments and restarts. Only those segments have
// the entries that the archive lacks.
TEST(ArchiveScenario, GetsWhatWasWrittenWhileItWasOutOfReach) {
  Vault vault;
  Scene::Options options{.members = 1, .vault = &vault};
  options.member.snapshot_count = 5;
  options.member.snapshot_catchup_entries = 1;
  Scene scene(options);
  Node& node = scene.node(0);
  scene.Put(node, "k", "before");
  EXPECT_TRUE(scene.Until([&] { return vault.End() >= node.member()->applied_index(); }));
  vault.SetReachable(false);
  for (int i = 0; i < 40; ++i) {
    scene.Put(node, "k", std::string(30'000, 'v'));
    scene.Let(kSecond);
  }
  scene.Restart(node);
  scene.Let(30 * kSecond);
  vault.SetReachable(true);
  EXPECT_TRUE(scene.Until([&] { return vault.End() >= node.member()->applied_index(); }, 120 * kSecond));
  scene.Let(30 * kSecond);
  EXPECT_EQ(vault.Check(scene.history(), Vault::Losses::kNone), Violations());
}

TEST(ArchiveScenario, HasEverythingAfterAStopInAnyOrder) {
  std::array<size_t, 3> order = {0, 1, 2};
  do {
    for (const Instant pause : {Instant{0}, 50 * kMillisecond, 400 * kMillisecond}) {
      Vault vault;
      Scene scene({.vault = &vault});
      ASSERT_TRUE(scene.Until([&] { return vault.End() > 0; }));
      scene.node(order[0]).Terminate();
      ASSERT_TRUE(scene.Until([&] { return !scene.node(order[0]).up() || scene.node(order[0]).ended(); }));
      Node& asked = scene.node(order[1]);
      scene.Put(asked, "k", "last");
      const uint64_t acknowledged = asked.member()->applied_index();
      for (const size_t i : {order[1], order[2]}) {
        scene.node(i).Terminate();
        scene.Let(pause);
      }
      ASSERT_TRUE(scene.Until([&] {
        return std::ranges::none_of(scene.nodes(), [](Node* node) { return node->up() && !node->ended(); });
      }));
      EXPECT_GE(vault.End(), acknowledged) << order[0] << order[1] << order[2] << " " << pause;
    }
  } while (std::ranges::next_permutation(order).found);
}

TEST(ArchiveScenario, AFollowerThatStopsWritesWhatIsMissing) {
  Vault vault;
  Scene scene({.vault = &vault});
  ASSERT_TRUE(scene.Until([&] { return vault.End() > 0; }));
  Node& leader = scene.Leader();
  Node& follower = scene.Other(leader);
  scene.Put(follower, "k", "last");
  const uint64_t acknowledged = follower.member()->applied_index();
  ASSERT_LT(vault.End(), acknowledged);
  scene.Other(leader, &follower).Kill(false);
  leader.Kill(false);
  follower.Terminate();
  scene.Let(10 * kSecond);
  EXPECT_GE(vault.End(), acknowledged);
}

TEST(ArchiveScenario, WhatIsLeftOfAnAbandonedClusterBeginsNoTimeline) {
  for (const bool has_written : {true, false}) {
    Vault vault;
    Scene scene({.vault = &vault});
    scene.ForgetHistory();  // the checkers cannot follow two clusters
    Node& leader = scene.Leader();
    Node& forced = scene.Other(leader);
    Node& left = scene.Other(leader, &forced);
    scene.Put(leader, "k", "both");
    scene.Let(10 * kSecond);
    forced.Kill(false);
    vault.SetReachable(false);
    for (int i = 0; i < 30; ++i) scene.Put(left, "k", "abandoned");
    leader.Kill(false);
    scene.CutOff(left);
    vault.SetReachable(true);
    has_written ? scene.Let(60 * kSecond) : left.Pause();
    forced.SetForceNewCluster(true);
    forced.SetAbandonRevision(32);  // the last of the abandoned writes
    scene.Start(forced);
    scene.Put(forced, "k", "new");
    scene.Let(10 * kSecond);
    forced.Kill(false);
    const size_t timelines = archive::ReadCatalogs(*vault.NewTarget())->size();
    if (!has_written) left.Resume();
    scene.Let(150 * kSecond);
    EXPECT_EQ(archive::ReadCatalogs(*vault.NewTarget())->size(), timelines) << has_written;
  }
}

TEST(ArchiveScenario, AForcedSurvivorIsNotToldThatItLacksItsOwnWrites) {
  Vault vault;
  Scene scene({.vault = &vault});
  scene.ForgetHistory();  // the checkers cannot follow two clusters
  scene.Put(scene.Leader(), "k", "both");
  scene.Let(10 * kSecond);
  for (Node* node : scene.nodes()) node->Kill(false);
  Node& forced = scene.node(0);
  forced.SetForceNewCluster(true);
  scene.Start(forced);
  scene.Put(forced, "k", "forced");
  scene.Let(10 * kSecond);
  forced.Kill(false);
  forced.SetForceNewCluster(false);

  for (const size_t old : {size_t{1}, size_t{2}}) ASSERT_TRUE(scene.node(old).Start().ok());
  scene.Let(60 * kSecond);
  scene.Put(scene.node(1), "k", "old");
  scene.Let(10 * kSecond);
  for (const size_t old : {size_t{1}, size_t{2}}) scene.node(old).Kill(false);
  const std::unique_ptr<archive::Target> target = vault.NewTarget();
  const auto newest = [&] {
    return archive::ReadHead(*target, archive::ReadCatalogs(*target)->back()).value();
  };
  ASSERT_TRUE(newest().has_undecided());

  scene.Start(forced);
  for (int minute = 0; minute < 7; ++minute) {
    scene.Put(forced, "k", "later");
    scene.Let(60 * kSecond);
  }
  EXPECT_EQ(archive::ReadCatalogs(*target)->size(), 4U);
  EXPECT_FALSE(newest().has_undecided());
}

TEST(ArchiveScenario, MembersThatComeBackLateBeginOneTimeline) {
  for (Instant late = 14 * kSecond; late < 34 * kSecond; late += 5 * kSecond) {
    Vault vault;
    Scene scene({.vault = &vault});
    scene.ForgetHistory();  // the history forks
    scene.Put(scene.Leader(), "k", "both");
    scene.Settle();
    std::vector<Node::Image> images;
    images.reserve(scene.nodes().size());
    for (Node* node : scene.nodes()) images.push_back(node->TakeImage());
    scene.Put(scene.Leader(), "k", "abandoned");
    scene.Let(10 * kSecond);
    for (Node* node : scene.nodes()) node->Kill(false);
    scene.Let(kSecond);
    for (size_t i = 0; i < images.size(); ++i) scene.node(i).PutImage(std::move(images[i]));
    ASSERT_TRUE(scene.node(0).Start().ok());
    scene.Let(late);
    for (const size_t i : {size_t{1}, size_t{2}}) ASSERT_TRUE(scene.node(i).Start().ok());
    scene.Let(60 * kSecond);
    EXPECT_EQ(archive::ReadCatalogs(*vault.NewTarget())->size(), 2U) << late;
  }
}

TEST(ArchiveScenario, ADamagedCopyIsReplaced) {
  Vault vault;
  Scene scene({.members = 1, .vault = &vault});
  ASSERT_TRUE(scene.Until([&] { return vault.End() > 0; }));
  for (auto& [name, content] : vault.objects()) {
    if (name.contains("/part-")) content.back() ^= 1;
  }
  scene.Let(40 * kSecond);
  const auto target = vault.NewTarget();
  const archive::Catalog catalog = archive::ReadCatalogs(*target)->at(0);
  EXPECT_EQ(archive::ReadHead(*target, catalog)->damaged_size(), 1);
  EXPECT_GT(catalog.bases.size(), 1U);
}

TEST(ArchiveScenario, AFormerLeaderThatStopsDoesNotSetTheTimeBack) {
  Vault vault;
  Scene scene({.vault = &vault});
  const auto complete = [&vault] {
    const auto target = vault.NewTarget();
    return archive::ReadHead(*target, archive::ReadCatalogs(*target)->at(0))->complete_unix_ms();
  };
  Node& former = scene.Leader();
  scene.Let(20 * kSecond);
  former.Pause();
  scene.Let(10 * kSecond);
  former.Resume();
  scene.Let(100 * kSecond);
  Node& leader = scene.Leader();
  ASSERT_NE(&leader, &former);
  scene.Put(former, "k", "last");
  leader.Kill(false);
  const int64_t before = complete();
  former.Terminate();
  scene.Let(10 * kSecond);
  EXPECT_GE(complete(), before);
}

TEST(ArchiveScenario, NeverGoesOnBehindAWriteThatWasRefused) {
  int writes = 0;
  Vault vault;
  Scene scene({.members = 1, .vault = &vault});
  Node& node = scene.node(0);
  scene.Put(node, "k", "before");
  ASSERT_TRUE(scene.Until([&] { return vault.End() >= node.member()->applied_index(); }));
  vault.SetFate([&writes] { return ++writes % 3 == 0 ? Vault::Fate::kRefused : Vault::Fate::kStored; });
  for (int i = 0; i < 20; ++i) {
    scene.Put(node, "k", "v");
    scene.Let(kSecond);
    ASSERT_EQ(vault.Check(scene.history(), Vault::Losses::kNone), Violations());
  }
  EXPECT_GT(writes, 3);
}

class DefaultRetentionScenario : public ::testing::Test {
 protected:
  /// Sets the clock, and then writes for more than the day during which a jump of the clock suspends pruning.
  void WriteFromDay(int64_t day) {
    for (int64_t minutes = 0; minutes < int64_t{26} * 60; minutes += 20) {
      node_.clock().SetWallOffset((day * 24 * 60 + minutes) * 60 * kSecond);
      scene_.Put(node_, "k", "v");
      scene_.Let(6 * kSecond);
    }
  }
  archive::Catalog Oldest() { return archive::ReadCatalogs(*vault_.NewTarget())->front(); }
  uint64_t OldestBase() { return Oldest().bases.at(0).at.index; }
  /// Changes the head while the member is stopped.
  void ExpectAllKeptAfter(void (*change)(kvorumpb::TimelineHead&)) {
    WriteFromDay(0);
    const uint64_t first = OldestBase();
    node_.Kill(false);
    absl::StatusOr<archive::Timeline> timeline = archive::ReadTimeline(*vault_.NewTarget(), Oldest());
    ASSERT_TRUE(timeline.ok());
    change(timeline->head);
    ASSERT_TRUE(archive::WriteHead(*vault_.NewTarget(), *timeline).ok());
    scene_.Start(node_);
    WriteFromDay(31);
    EXPECT_EQ(OldestBase(), first);
  }

  Vault vault_;
  Scene scene_{{.members = 1, .vault = &vault_}};
  Node& node_ = scene_.node(0);
};

TEST_F(DefaultRetentionScenario, ANewArchiveKeepsThirtyDays) {
  WriteFromDay(0);
  const uint64_t first = OldestBase();
  const uint64_t last_of_first_day = Oldest().bases.back().at.index;
  scene_.Restart(node_);
  WriteFromDay(28);
  EXPECT_EQ(OldestBase(), first);
  WriteFromDay(31);
  EXPECT_EQ(OldestBase(), last_of_first_day);
}

TEST_F(DefaultRetentionScenario, AForgottenSettingDeletesNothing) {
  node_.SetArchiveKeep(std::chrono::days(365));
  scene_.Restart(node_);
  WriteFromDay(0);
  const uint64_t first = OldestBase();
  node_.SetArchiveKeep(std::nullopt);
  scene_.Restart(node_);
  WriteFromDay(31);
  EXPECT_EQ(OldestBase(), first);
}

TEST_F(DefaultRetentionScenario, AnArchiveOfAnEarlierReleaseKeepsEverything) {
  ExpectAllKeptAfter([](kvorumpb::TimelineHead& head) { head.clear_default_keep_ms(); });
}

TEST_F(DefaultRetentionScenario, AnArchiveThatAnEarlierReleaseHasContinuedKeepsEverything) {
  ExpectAllKeptAfter(
      [](kvorumpb::TimelineHead& head) { head.set_complete_unix_ms(head.complete_unix_ms() + 1); });
}

TEST(ArchiveScenario, TheLimitOfAFollowerEndsTheDefaultRetention) {
  Vault vault;
  Scene scene({.members = 3, .vault = &vault});
  const auto has_default = [&] {
    const auto target = vault.NewTarget();
    return archive::ReadHead(*target, archive::ReadCatalogs(*target)->front())->default_keep_ms() != 0;
  };
  Node& leader = scene.Leader();
  Node& follower = scene.node(&leader == &scene.node(0) ? 1 : 0);
  scene.Put(leader, "k", "v");
  scene.Let(10 * kSecond);
  ASSERT_TRUE(has_default());
  follower.SetArchiveKeep(std::chrono::days(365));
  scene.Restart(follower);
  for (int step = 0; step < 10'000 && has_default(); ++step) scene.Let(kSecond);
  EXPECT_FALSE(has_default());
  EXPECT_EQ(&scene.Leader(), &leader);
}

}  // namespace
}  // namespace kvorum::sim
