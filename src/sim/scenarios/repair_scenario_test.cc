#include <algorithm>

#include "gtest/gtest.h"
#include "sim/scenarios/scene.h"
#include "store/lease/lease_format.h"

namespace kvorum::sim {
namespace {

uint64_t Repairs(Node& node) { return node.member()->condition().repair.count; }

/// Only the leader and one follower have a write. The follower loses the write while the leader is down.
struct LostCopy {
  LostCopy() {
    scene.Put(leader, "k", "old");
    image = victim.TakeImage();
    scene.Put(leader, "other", "1");
    scene.Let(10 * kSecond);
    behind.Kill(false);
    scene.Put(leader, "k", "acknowledged");
    leader.Kill(false);
    victim.Kill(false);
  }
  /// Returns the value after the two followers have had time to elect a leader.
  std::string Outcome() {
    Supervise(scene, {&behind, &victim}, 15 * kSecond);
    const bool elected = behind.ready();
    if (elected) scene.ForgetHistory();
    if (!elected) Supervise(scene, scene.nodes(), 15 * kSecond);
    return scene.Get(behind, "k");
  }

  Scene scene;
  Node& leader = scene.Leader();
  Node& victim = scene.Other(leader);
  Node& behind = scene.Other(leader, &victim);
  Node::Image image;
};

TEST(RepairScenario, AnEmptyDiskElectsNobodyWhoLacksAWrite) {
  LostCopy lost;
  lost.victim.Wipe();
  lost.victim.JoinAgain();
  EXPECT_EQ(lost.Outcome(), "acknowledged");
}

TEST(RepairScenario, AnOldImageElectsNobodyWhoLacksAWrite) {
  LostCopy lost;
  lost.victim.PutImage(std::move(lost.image));
  EXPECT_EQ(lost.Outcome(), "acknowledged");
}

TEST(RepairScenario, ARepairGoesOnAfterAPeerUrlHasLedToAnotherMember) {
  Scene scene;
  Node& leader = scene.Leader();
  Node& emptied = scene.Other(leader);
  Node& displaced = scene.Other(leader, &emptied);
  scene.Put(leader, "k", "v");
  scene.Let(2 * kSecond);
  emptied.Kill(false);
  emptied.Wipe();
  emptied.JoinAgain();
  scene.network().LendAddress(displaced.host(), leader.host());
  displaced.host().ResetConnections();
  Supervise(scene, scene.nodes(), 5 * kSecond);
  scene.network().HealAll();
  Supervise(scene, scene.nodes(), 20 * kSecond);
  ASSERT_TRUE(emptied.ready());
  EXPECT_EQ(scene.Get(emptied, "k"), "v");
}

/// A cluster has grown to three. The first member, partitioned, has led alone on a stale data directory.
struct StaleInitialMember {
  explicit StaleInitialMember(bool uses_join) : scene(uses_join ? 0 : 1) {
    scene.ForgetHistory();  // the history forks
    first = uses_join ? &scene.AddWithJoin({}) : &scene.node(0);
    Supervise(scene, {first}, 3 * kSecond);
    Node::Image image = first->TakeImage();
    for (int i = 0; i < 2; ++i) uses_join ? scene.AddWithJoin({}) : scene.Join();
    Supervise(scene, scene.nodes(), 20 * kSecond);
    scene.Put(*first, "k", "true");
    first->Kill(false);
    first->PutImage(std::move(image));
    scene.CutOff(*first);
    Supervise(scene, {first}, 20 * kSecond);
    for (int i = 0; i < 50; ++i) scene.Put(*first, "k", "apart");
    while (scene.Leader().member()->status().term <= first->member()->status().term)
      scene.Restart(scene.Leader());
    first->Pause();  // lets the true leader's messages queue up
    scene.network().HealAll();
  }

  Scene scene;
  Node* first = nullptr;
};

TEST(RepairScenario, AnOldImageThatHasLedAloneKeepsItsDataUntilAPersonDecides) {
  for (Instant pause = 0; pause < 8 * kSecond; pause += 3 * kSecond) {
    StaleInitialMember old(/*uses_join=*/true);
    old.scene.Let(pause);
    old.first->Resume();
    Supervise(old.scene, old.scene.nodes(), 20 * kSecond);
    ASSERT_FALSE(old.first->up()) << pause;
    EXPECT_EQ(old.first->Start().message().find("history conflict"), 0U) << pause;
    old.scene.CutOff(*old.first);
    old.first->SetForceNewCluster(true);
    old.scene.Start(*old.first);
    EXPECT_EQ(old.scene.Get(*old.first, "k"), "apart") << pause;
    old.first->SetForceNewCluster(false);
    old.first->Kill(false);
    old.scene.network().HealAll();
    old.first->Wipe();
    Supervise(old.scene, old.scene.nodes(), 20 * kSecond);
    EXPECT_EQ(old.scene.Get(*old.first, "k"), "true") << pause;
  }
}

TEST(RepairScenario, AnOldImageThatHasLedAloneAcknowledgesNothing) {
  for (const bool uses_join : {true, false}) {
    StaleInitialMember old(uses_join);
    Node& leader = old.scene.Leader();
    old.scene.Let(kSecond);
    old.scene.Other(leader, old.first).Kill(false);
    const uint64_t committed = leader.member()->status().committed_index;
    etcdserverpb::PutRequest put;
    put.set_key("k");
    for (int i = 0; i < 100; ++i) Ask(leader, put, [](const Scene::Answer&) {});
    old.scene.Let(100 * kMillisecond);
    old.first->Resume();
    old.scene.Let(3 * kSecond);
    EXPECT_EQ(leader.member()->status().committed_index, committed) << uses_join;
    EXPECT_FALSE(old.first->is_damaged());
  }
}

TEST(RepairScenario, AnOldImageThatHasLedAloneFollowsNobodyAfterARestart) {
  StaleInitialMember old(/*uses_join=*/false);
  Node& leader = old.scene.Leader();
  old.first->Kill(false);
  old.scene.Let(3 * kSecond);
  ASSERT_TRUE(old.first->Start().ok());
  old.first->HangApply(true);
  EXPECT_FALSE(
      old.scene.Until([&] { return old.first->member()->status().leader == leader.id(); }, 3 * kSecond));
}

TEST(RepairScenario, AForcedMemberOutlastsAnOldLeaderThatItDoesNotKnow) {
  for (const bool uses_join : {true, false}) {
    StaleInitialMember old(uses_join);
    Node& forced = *old.first;
    forced.Kill(false);
    old.scene.CutOff(forced);
    forced.SetForceNewCluster(true);
    Supervise(old.scene, {&forced}, 20 * kSecond);
    old.scene.Put(forced, "k", "forced");
    for (int i = 0; i < 3; ++i) old.scene.Restart(old.scene.Leader());  // raises the old cluster's term
    forced.Pause();
    old.scene.network().HealAll();
    old.scene.Let(kSecond);
    forced.Resume();
    old.scene.Let(10 * kSecond);
    EXPECT_FALSE(forced.ended()) << uses_join;
    EXPECT_EQ(old.scene.Get(forced, "k"), "forced") << uses_join;
  }
}

/// The leader makes `node` a voter or a learner.
void SetVoting(Scene& scene, Node& node, bool votes) {
  member::Member& leader = *scene.Leader().member();
  leader.membership().ChangeAsLeader(
      votes ? raft::ConfChangeType::kAddNode : raft::ConfChangeType::kAddLearnerNode, {.id = node.id()},
      leader.status().applied_index, [](const auto&) {});
  ASSERT_TRUE(scene.Until([&] { return leader.cluster().Find(node.id())->votes() == votes; }));
}

enum class Growth : uint8_t { kWithJoin, kLearnerVotes, kLearnerVotesAndPauses, kAnotherVotes, kBothVote };

/// The only voter restarts on a stale data directory that lists a learner, and outgrows the cluster's log.
/// The voter's term is below, at or above the learner's, and the voter sends either entries or a snapshot.
class OldLeaderScenario : public ::testing::TestWithParam<std::tuple<Growth, int, bool>> {};

TEST_P(OldLeaderScenario, IsNotFollowedByTheLearnerThatItKnew) {
  const auto [growth, restarts, sends_snapshot] = GetParam();
  const bool uses_join = growth == Growth::kWithJoin;
  member::MemberOptions options;
  if (sends_snapshot) options.snapshot_count = options.snapshot_catchup_entries = 10;
  Scene scene({.members = uses_join ? 0u : 1u, .member = options});
  scene.ForgetHistory();  // the history forks
  Node& first = uses_join ? scene.AddWithJoin({.member = options}) : scene.node(0);
  Supervise(scene, {&first}, 3 * kSecond);
  Node& learner = uses_join ? scene.AddWithJoin({.member = options}) : scene.Join(/*learner=*/true);
  Supervise(scene, scene.nodes(), 10 * kSecond);
  Node::Image image = first.TakeImage();

  scene.Restart(first);
  scene.Restart(first);
  if (uses_join) scene.AddWithJoin({.member = options});
  if (!uses_join && growth != Growth::kAnotherVotes) SetVoting(scene, learner, true);
  if (growth == Growth::kAnotherVotes || growth == Growth::kBothVote) scene.Join();
  Supervise(scene, scene.nodes(), 20 * kSecond);
  scene.Put(first, "k", "true");
  scene.Let(kSecond);

  if (growth == Growth::kLearnerVotesAndPauses) learner.Pause();
  first.Kill(false);
  first.PutImage(std::move(image));
  scene.CutOff(first);
  Supervise(scene, {&first}, 20 * kSecond);
  for (int i = 0; i < 80; ++i) scene.Put(first, "k", "apart");
  for (int i = 0; i < restarts; ++i) scene.Restart(first);
  scene.network().HealAll();
  if (growth == Growth::kLearnerVotesAndPauses) learner.Resume();
  Supervise(scene, scene.nodes(), 20 * kSecond);

  EXPECT_EQ(scene.Get(learner, "k", /*serializable=*/true), "true");
  EXPECT_TRUE(ReportsConflict(learner));
  if (growth != Growth::kAnotherVotes) {  // a learner keeps naming its last leader
    EXPECT_NE(learner.member()->status().leader, first.id());
  }
  if (growth == Growth::kBothVote || uses_join) {
    EXPECT_EQ(scene.Get(learner, "k"), "true");
  }
}

INSTANTIATE_TEST_SUITE_P(Repair, OldLeaderScenario,
                         ::testing::Combine(::testing::Values(Growth::kWithJoin, Growth::kLearnerVotes,
                                                              Growth::kLearnerVotesAndPauses,
                                                              Growth::kAnotherVotes, Growth::kBothVote),
                                            ::testing::Range(0, 3), ::testing::Bool()));

TEST(RepairScenario, AVoterThatIsAloneAgainIsFollowedByThoseWhoHaveNotHeardOfIt) {
  Scene scene(1);
  Node& first = scene.node(0);
  Node& second = scene.Join();
  Node& third = scene.Join();
  scene.Let(10 * kSecond);
  third.Kill(false);
  ASSERT_EQ(&scene.Leader(), &first);
  SetVoting(scene, third, false);
  SetVoting(scene, second, false);
  scene.Put(first, "k", "alone");
  scene.Let(10 * kSecond);
  scene.Restart(first, /*power_cut=*/true);
  scene.Start(third);
  EXPECT_EQ(scene.Get(third, "k", /*serializable=*/true), "alone");
}

TEST(RepairScenario, AVoterThatAppliesAPromotionLateIsFollowedMeanwhile) {
  Scene scene(1);
  Node& first = scene.node(0);
  Node& learner = scene.Join(/*learner=*/true);
  scene.Let(10 * kSecond);
  first.member()->membership().ChangeAsLeader(raft::ConfChangeType::kAddNode, {.id = learner.id()},
                                              first.member()->status().applied_index, [](const auto&) {});
  first.HangApply(true);
  ASSERT_TRUE(scene.Until([&] { return learner.member()->cluster().local_role() == cluster::Role::kVoter; }));
  EXPECT_FALSE(scene.Until([&] { return learner.member()->status().leader != first.id(); }, 5 * kSecond));
}

// etcd and release 0.1 do not update the identity file.
TEST(RepairScenario, AVoterThatIsAloneAgainIsFollowedAlthoughItsRecordHasMissedThat) {
  Scene scene(1);
  Node& first = scene.node(0);
  Node& learner = scene.Join(/*learner=*/true);
  scene.Let(10 * kSecond);
  Disk::Files record = first.disk().CopyFiles();
  std::erase_if(record, [](const auto& file) { return !file.first.ends_with("/identity"); });
  ASSERT_EQ(record.size(), 1U);
  Node& second = scene.Join();
  scene.Let(10 * kSecond);
  learner.Kill(false);
  first.member()->membership().Remove(second.id(), MonotonicTime::max(), [](const auto&) {});
  ASSERT_TRUE(scene.Until([&] { return first.member()->cluster().IsRemoved(second.id()); }));
  scene.Leave(second);
  scene.Put(first, "k", "alone");
  first.Kill(false);
  first.disk().PutFiles(record);
  scene.Start(first);
  ASSERT_TRUE(learner.Start().ok());
  scene.Let(10 * kSecond);
  EXPECT_EQ(scene.Get(learner, "k", /*serializable=*/true), "alone");
}

TEST(RepairScenario, ANewMemberThatHasNotAppliedItsAdditionIsNotDamaged) {
  Scene scene;
  for (int i = 0; i < 4; ++i) scene.Put(scene.Leader(), "k", std::string(600'000, 'v'));
  Node& node = scene.Add();
  // Only the first piece of the log arrives.
  scene.tap().SetFilter([](const raft::Message& message) {
    const auto is_large = [](const raft::Entry& entry) { return entry.data.size() > 500'000; };
    return message.index == raft::Index(0) || std::ranges::none_of(message.entries, is_large);
  });
  ASSERT_TRUE(node.Start().ok());
  ASSERT_TRUE(scene.Until([&] { return !node.member()->cluster().members().empty(); }));
  ASSERT_FALSE(node.member()->cluster().Find(node.id()));
  node.CommitDatabase();
  scene.tap().SetFilter(nullptr);
  scene.Restart(node);
  EXPECT_EQ(Repairs(node), 0u);
}

TEST(RepairScenario, TheDatabaseOfAnotherClusterIsNotServed) {
  std::unique_ptr<backend::MemoryBackend> foreign;
  {
    Scene other(1);
    other.node(0).CommitDatabase();
    foreign = other.node(0).CopyDatabase();
  }
  Scene scene;
  Node& node = scene.node(1);
  for (int i = 0; i < 10; ++i) scene.Put(node, "k", "v");
  node.Kill(false);
  node.PutDatabase(std::move(foreign));
  Supervise(scene, {&node}, 15 * kSecond);
  EXPECT_EQ(scene.Get(node, "k", true), "v");
  EXPECT_EQ(Repairs(node), 1u);
}

// The member hears from both others, but the leader dies before sending any entries.
TEST(RepairScenario, AMemberThatIsNotRefilledYetElectsNobodyWhoLacksAWrite) {
  Scene scene;
  Node& leader = scene.Leader();
  Node& victim = scene.Other(leader);
  Node& behind = scene.Other(leader, &victim);
  scene.tap().SetFilter([&behind](const raft::Message& message) {
    return message.type != raft::MessageType::kApp || message.to.value() != behind.id().value();
  });
  scene.Put(leader, "k", "acknowledged");
  victim.Kill(false);
  victim.Wipe();
  victim.JoinAgain();
  EXPECT_TRUE(victim.Start().ok());
  leader.Kill(false);
  scene.tap().SetFilter(nullptr);
  scene.Let(15 * kSecond);
  if (behind.member()->status().is_leader) {
    scene.ForgetHistory();
  } else {
    Supervise(scene, scene.nodes(), 15 * kSecond);
  }
  EXPECT_EQ(scene.Get(behind, "k"), "acknowledged");
}

TEST(RepairScenario, AnOldLogIsNotTrustedBecauseTheDatabaseIsDamagedToo) {
  LostCopy lost;
  lost.victim.PutImage(std::move(lost.image));
  lost.victim.RotRecord();
  EXPECT_EQ(lost.Outcome(), "acknowledged");
}

TEST(RepairScenario, MembersThatWereAllSetBackGoOnWithTheNewestData) {
  Scene scene;
  std::vector<Node::Image> images;
  for (Node* node : scene.nodes()) {
    scene.Put(*node, "k", node->name());
    scene.Let(10 * kSecond);
    images.push_back(node->TakeImage());
  }
  for (Node* node : scene.nodes()) node->Kill(false);
  for (size_t i = 0; i < images.size(); ++i) scene.node(i).PutImage(std::move(images[i]));
  // Without the newest member, the others could not detect that their data is stale.
  scene.network().Cut(scene.node(0).host(), scene.node(1).host());
  Supervise(scene, scene.nodes(), 5 * kSecond);
  scene.network().HealAll();
  Supervise(scene, scene.nodes(), 20 * kSecond);
  scene.ForgetHistory();  // the entries after the last image are gone
  for (Node* node : scene.nodes()) EXPECT_EQ(scene.Get(*node, "k"), "m3");
}

TEST(RepairScenario, ADamagedLeaderIsRepairedWhileAnotherMemberIsDown) {
  Scene scene({.repair = {.scrub_interval = std::chrono::seconds(1)}});
  Node& leader = scene.Leader();
  Node& other = scene.Other(leader);
  scene.Put(leader, "k", "v");
  scene.Let(kSecond);
  scene.Other(leader, &other).Kill(false);
  leader.RotRecord();
  Supervise(scene, {&leader, &other}, 20 * kSecond);
  ASSERT_FALSE(leader.is_sick());
  EXPECT_EQ(Repairs(leader), 1u);
  EXPECT_EQ(scene.Get(leader, "k"), "v");
}

TEST(RepairScenario, ACrashAtAnyStepOfARepairLosesNothing) {
  for (uint64_t steps = 0; steps < 60; ++steps) {
    Scene scene({.repair = {.scrub_interval = std::chrono::milliseconds(100)}});
    Node& node = scene.Other(scene.Leader());
    scene.Put(node, "k", "v");
    scene.Let(200 * kMillisecond);
    node.RotRecord();
    ASSERT_TRUE(scene.Until([&node] { return node.ended(); }));
    node.Kill(true);
    node.disk().env().StopAfter(steps);
    node.Start().IgnoreError();
    node.Kill(true);
    Supervise(scene, {&node}, 4 * kSecond);
    ASSERT_FALSE(node.is_sick()) << steps;
    EXPECT_EQ(scene.Get(node, "k", /*serializable=*/true), "v") << steps;
    EXPECT_TRUE(
        node.disk().env().Exists("/data/member/wal/damaged/0000000000000000-0000000000000000.wal").value())
        << steps;
  }
}

using backend::Bucket;
using Tampering = void (*)(backend::MemoryBackend&);

/// Key and value of the newest revision.
std::pair<std::string, std::string> LastRecord(backend::MemoryBackend& database) {
  std::pair<std::string, std::string> last;
  const auto take = [&last](std::string_view key, std::string_view value) {
    last = {std::string(key), std::string(value)};
    return true;
  };
  EXPECT_TRUE(database.NewReadView()->Scan(Bucket::kKey, "", "", take).ok());
  return last;
}

void WrongValue(backend::MemoryBackend& database) {
  auto [key, value] = LastRecord(database);
  database.Put(Bucket::kKey, key, Bytes::Copy(value.replace(value.find("right"), 5, "wrong")));
}

/// Kills the member, and changes the database in a way that checksums cannot detect.
void Tamper(Scene& scene, Node& node, Tampering tampering) {
  scene.Put(node, "k", "right");
  scene.Let(kSecond);
  node.Kill(false);
  std::unique_ptr<backend::MemoryBackend> database = node.CopyDatabase();
  tampering(*database);
  database->CommitNow();
  node.PutDatabase(std::move(database));
}

void ExpectRepairOf(Scene& scene, Node& node) {
  Supervise(scene, scene.nodes(), 20 * kSecond);
  for (Node* each : scene.nodes()) {
    EXPECT_EQ(scene.Get(*each, "k"), "right");
    EXPECT_EQ(Repairs(*each), each == &node ? 1u : 0u);
    EXPECT_TRUE(each->member()->alarms().empty());
    EXPECT_FALSE(each->member()->condition().integrity.has_hash_mismatch);
  }
}

TEST(ComparisonScenario, WhateverDiffersFromTheMajorityIsRepaired) {
  const Tampering tamperings[] = {
      &WrongValue,
      [](backend::MemoryBackend& database) {
        auto [key, value] = LastRecord(database);
        key[7] += 64;  // revisions ahead
        database.Put(Bucket::kKey, key, Bytes::Copy(value));
      },
      [](backend::MemoryBackend& database) {
        database.Delete(Bucket::kLease, lease::StoredLeaseKey(LeaseId(7)));
      },
      [](backend::MemoryBackend& database) { database.Put(Bucket::kAuthUsers, "u", Bytes::Copy("\n\1u")); },
  };
  for (const Tampering tampering : tamperings) {
    Scene scene({.repair = {.scrub_interval = std::chrono::seconds(1)}});
    Node& node = scene.Leader();
    scene.Grant(node, 7, 1000);
    Tamper(scene, node, tampering);
    scene.ForgetHistory();  // entries have another effect on that member
    ExpectRepairOf(scene, node);
  }
}

TEST(ComparisonScenario, KeysOfTheV2ApiCount) {
  Scene scene({.repair = {.corrupt_check_time = std::chrono::seconds(1)}});
  Node& node = scene.Leader();
  scene.Put(node, "k", "right");
  node.member()->v2_store().Set("/1/stray", false, "v", {});
  ExpectRepairOf(scene, node);
}

TEST(ComparisonScenario, ACompactionLeadsToOneIfTheFlagSaysSo) {
  Scene scene({.repair = {.compact_hash_check_time = std::chrono::seconds(1)}});
  Node& node = scene.Other(scene.Leader());
  Tamper(scene, node, &WrongValue);
  Supervise(scene, scene.nodes(), 5 * kSecond);
  EXPECT_EQ(Repairs(node), 0u);
  EXPECT_TRUE(scene.Compact(node, 2).ok());
  ExpectRepairOf(scene, node);
}

TEST(ComparisonScenario, WithTheInitialCheckWrongDataIsNeverServed) {
  Scene scene({.repair = {.initial_corrupt_check = true}});
  Node& node = scene.Other(scene.Leader());
  Tamper(scene, node, &WrongValue);
  ASSERT_TRUE(node.Start().ok());
  ASSERT_TRUE(scene.Until([&node] { return node.ready() || node.ended(); }));
  EXPECT_FALSE(node.ready());
  ExpectRepairOf(scene, node);
}

TEST(ComparisonScenario, TheInitialCheckWaitsForAMajority) {
  Scene scene({.repair = {.initial_corrupt_check = true}});
  Node& node = scene.Other(scene.Leader());
  Node& third = scene.Other(scene.Leader(), &node);
  Tamper(scene, node, &WrongValue);
  third.Kill(false);
  Supervise(scene, {&node}, 20 * kSecond);
  EXPECT_FALSE(node.ready());
  ExpectRepairOf(scene, node);
}

TEST(ComparisonScenario, V2KeysThatAreNoUtf8MakeNoDifference) {
  Scene::Options options{.repair = {.corrupt_check_time = std::chrono::seconds(1)}};
  options.member.snapshot_count = 5;
  Scene scene(options);
  Node& node = scene.Other(scene.Leader());
  scene.ForgetHistory();
  for (Node* each : scene.nodes()) {
    for (const char* key : {"/1/k", "/1/\xfe", "/1/\xff"})
      each->member()->v2_store().Set(key, false, "caf\xe9", {});
  }
  for (int i = 0; i < 20; ++i) scene.Put(node, "k", "v");
  scene.Restart(node);
  Supervise(scene, scene.nodes(), 10 * kSecond);
  for (Node* each : scene.nodes()) EXPECT_EQ(Repairs(*each), 0u);
}

/// The leader has a wrong value, and a member that is down needs a snapshot.
struct WrongLeader {
  WrongLeader() {
    behind.Kill(false);
    for (int i = 0; i < 30; ++i) scene.Put(wrong, "other", "v");
    Tamper(scene, wrong, &WrongValue);
    scene.Start(wrong);
    scene.Leader().member()->membership().StepDownFor(wrong.id());
    EXPECT_TRUE(scene.Until([this] { return wrong.member()->status().is_leader; }));
  }
  static Scene::Options OptionsOfScene() {
    Scene::Options options{.repair = {.corrupt_check_time = std::chrono::seconds(20)}};
    options.member.snapshot_count = 10;
    options.member.snapshot_catchup_entries = 2;
    return options;
  }

  Scene scene{OptionsOfScene()};
  Node& wrong = scene.Leader();
  Node& intact = scene.Other(wrong);
  Node& behind = scene.Other(wrong, &intact);
};

TEST(ComparisonScenario, ACopyIsNoSecondOpinion) {
  WrongLeader cluster;
  Scene& scene = cluster.scene;
  scene.Start(cluster.behind);
  scene.Restart(cluster.behind, /*power_cut=*/true);
  ASSERT_EQ(scene.Get(cluster.behind, "k"), "wrong");
  Supervise(scene, scene.nodes(), 60 * kSecond);
  EXPECT_EQ(scene.Get(cluster.intact, "k"), "right");
  EXPECT_TRUE(cluster.intact.member()->condition().integrity.has_hash_mismatch);
}

TEST(ComparisonScenario, NoCopyIsSpreadDuringADispute) {
  WrongLeader cluster;
  Scene& scene = cluster.scene;
  ASSERT_TRUE(
      scene.Until([&cluster] { return cluster.wrong.member()->condition().integrity.has_hash_mismatch; }));
  scene.Let(2 * kSecond);
  scene.Restart(cluster.wrong);
  scene.Let(2 * kSecond);
  scene.Leader().member()->membership().StepDownFor(cluster.wrong.id());
  Supervise(scene, scene.nodes(), 30 * kSecond);
  EXPECT_FALSE(cluster.behind.ready());

  // As docs/guide/disaster-recovery.md, "Repair" advises.
  cluster.wrong.Kill(false);
  cluster.wrong.Wipe();
  cluster.wrong.JoinAgain();
  Supervise(scene, scene.nodes(), 60 * kSecond);
  for (Node* each : scene.nodes()) {
    EXPECT_EQ(scene.Get(*each, "k"), "right");
    EXPECT_FALSE(each->member()->condition().integrity.is_copy);
  }
}

TEST(RepairScenario, MembersWithDamagedLogsTakeTurns) {
  Scene scene({.repair = {.scrub_interval = std::chrono::seconds(1)}});
  scene.Put(scene.Leader(), "k", "v");
  for (Node* node : scene.nodes())
    node->disk().env().Flip("/data/member/wal/0000000000000000-0000000000000000.wal", 200, 1);
  for (int step = 0; step < 300; ++step) {
    Supervise(scene, scene.nodes(), 100 * kMillisecond);
    ASSERT_LE(std::ranges::count_if(scene.nodes(), &Node::is_sick), 1) << step;
  }
  for (Node* node : scene.nodes()) EXPECT_EQ(Repairs(*node), 1u);
}

bool HealsAfter(void (*inject_fault)(Node&)) {
  Scene scene({.repair = {.scrub_interval = std::chrono::seconds(1)}});
  Node& node = scene.Other(scene.Leader());
  scene.Put(node, "k", "v");
  scene.Let(kSecond);
  inject_fault(node);
  Supervise(scene, {&node}, 20 * kSecond);
  return !node.is_sick() && scene.Get(node, "k", /*serializable=*/true) == "v";
}

TEST(RepairScenario, AMemberHealsAfterDamage) {
  EXPECT_TRUE(HealsAfter([](Node& node) { node.RotRecord(); }));
}

TEST(RepairScenario, AMemberHealsAfterAnEmptyDisk) {
  EXPECT_TRUE(HealsAfter([](Node& node) {
    node.Kill(false);
    node.Wipe();
    node.JoinAgain();
  }));
}

TEST(StallScenario, ALeaderHandsOverWhenItsDiskHangs) {
  Scene scene;
  Node& leader = scene.Leader();
  leader.disk().Hang(true);
  scene.Put(scene.Other(leader), "k", "v");
  EXPECT_TRUE(scene.Until([&leader] { return !leader.member()->status().is_leader; }, 10 * kSecond));
}

TEST(StallScenario, EarlierStallsOfTheFollowersDoNotKeepAHungLeader) {
  Scene scene;
  Node& leader = scene.Leader();
  Node& follower = scene.Other(leader);
  for (Node* node : {&follower, &scene.Other(leader, &follower), &leader}) {
    node->disk().Hang(true);
    for (int i = 0; i < 20; ++i) {
      scene.Put(node == &leader ? follower : leader, "k", "v");
      scene.Let(kSecond / 4);
    }
    node->disk().Hang(false);
  }
  EXPECT_FALSE(leader.member()->status().is_leader);
}

TEST(StallScenario, LeadershipStaysIfAllDisksAreSlow) {
  Scene scene;
  Node& leader = scene.Leader();
  const uint64_t term = leader.member()->status().term;
  for (Node* node : scene.nodes()) node->disk().manner() = {.min_sync = kSecond, .max_sync = 3 * kSecond};
  for (int i = 0; i < 30; ++i) scene.Put(leader, "k", "v");
  EXPECT_EQ(scene.Leader().member()->status().term, term);
}

TEST(StallScenario, AnswersThatWaitedForAPausedLeaderMakeNobodyWell) {
  for (size_t slow_thread = 0; slow_thread < Node::kThreads; ++slow_thread) {
    Scene scene;
    Node& leader = scene.Leader();
    Node& dead = scene.Other(leader);
    scene.Let(kSecond);
    dead.Pause();
    scene.Let(300 * kMillisecond);  // heartbeats queue up
    leader.Pause();
    dead.Resume();
    scene.Let(100 * kMillisecond);  // the responses queue up at the leader
    dead.Kill(false);
    scene.Let(3 * kSecond);  // less than the timeout of a stream
    leader.Slow(slow_thread, 10 * kMillisecond);
    leader.Resume();
    const auto is_healthy = [&] {
      const health::ClusterHealth health = leader.member()->health().Current();
      return health.IsHealthy(*health.Find(dead.id()));
    };
    EXPECT_FALSE(scene.Until(is_healthy, 3 * kSecond)) << slow_thread;
  }
}

TEST(StallScenario, ARequestEndsInTimeWhileTheApplyThreadHangs) {
  Scene scene;
  Node& node = scene.Other(scene.Leader());
  node.HangApply(true);
  std::optional<absl::Status> result;
  node.member()->writes().Propose({apply::RequestKind::kAlarm, ""}, {}, MonotonicTime::max(),
                                  [&result](const apply::Result& answer) { result = answer.status; });
  ASSERT_TRUE(scene.Until([&result] { return result.has_value(); }, 8 * kSecond));
  EXPECT_EQ(result->message(), "etcdserver: request timed out");
}

}  // namespace
}  // namespace kvorum::sim
