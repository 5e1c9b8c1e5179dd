#include <algorithm>

#include "gtest/gtest.h"
#include "sim/scenarios/scene.h"
#include "sim/scenarios/wrapped_backend.h"

namespace kvorum::sim {
namespace {

Scene::Options ShortLogs() {
  Scene::Options options;
  options.member.snapshot_count = 10;
  options.member.snapshot_catchup_entries = 5;
  return options;
}

void PutMany(Scene& scene, Node& node, int count) {
  for (int i = 0; i < count; ++i) scene.Put(node, "a", std::to_string(i));
}

/// Three machines, which have been connected for long enough that a removal is allowed.
void BootWithJoin(Scene& scene) {
  for (int i = 0; i < 3; ++i) scene.AddWithJoin({});
  Supervise(scene, scene.nodes(), 10 * kSecond);
}

/// Waits for what a change of the membership came to.
absl::Status Change(Scene& scene, absl::FunctionRef<void(member::MembersDone)> change) {
  auto status = std::make_shared<std::optional<absl::Status>>();
  change(
      [status](const absl::StatusOr<std::vector<cluster::Member>>& members) { *status = members.status(); });
  EXPECT_TRUE(scene.Until([&] { return status->has_value(); }));
  return status->value_or(absl::UnknownError("no answer"));
}

/// The voters among the members that the database has.
std::vector<MemberId> VotersOnDisk(Node& node) {
  std::vector<MemberId> ids;
  const auto add = [&ids](std::string_view, std::string_view json) {
    const absl::StatusOr<cluster::Member> member = cluster::MemberFromJson(json);
    EXPECT_TRUE(member.ok()) << member.status();
    if (member.ok() && member->votes()) ids.push_back(member->id);
    return true;
  };
  EXPECT_TRUE(node.CopyDatabase()->NewReadView()->Scan(backend::Bucket::kMembers, "", "", add).ok());
  std::sort(ids.begin(), ids.end());
  return ids;
}

/// Every member knows the same voters: while it runs, in its database and in the tree of the v2 API.
void ExpectMembers(Scene& scene, const std::vector<MemberId>& ids) {
  scene.Settle();
  scene.Let(kSecond);  // the databases are committed
  for (Node* node : scene.nodes()) {
    std::vector<MemberId> known;
    for (const cluster::Member& member : node->member()->cluster().members()) {
      known.push_back(member.id);
      EXPECT_EQ(member.role, cluster::Role::kVoter) << node->name();
    }
    EXPECT_EQ(known, ids) << node->name();
    EXPECT_EQ(VotersOnDisk(*node), ids) << node->name();
    const v2store::Result tree = node->member()->v2_store().Get("/0/members", true, false);
    ASSERT_TRUE(std::holds_alternative<v2store::EventPtr>(tree)) << node->name();
    EXPECT_EQ(std::get<v2store::EventPtr>(tree)->node.nodes.size(), ids.size()) << node->name();
  }
}

std::vector<MemberId> IdsOf(const std::vector<Node*>& nodes) {
  std::vector<MemberId> ids;
  for (const Node* node : nodes) ids.push_back(node->id());
  std::sort(ids.begin(), ids.end());
  return ids;
}

TEST(MembershipScenario, AMemberThatWasRemovedDoesNotComeBackWithARestart) {
  Scene scene(ShortLogs());
  const std::vector<MemberId> first = IdsOf(scene.nodes());
  Node& extra = scene.Join();
  PutMany(scene, scene.Leader(), 30);
  ASSERT_TRUE(Change(scene, [&](member::MembersDone done) {
                scene.node(0).member()->membership().Remove(extra.id(), MonotonicTime::max(),
                                                            std::move(done));
              }).ok());
  scene.Leave(extra);
  ExpectMembers(scene, first);
  for (int round = 0; round < 3; ++round) {
    scene.Let(kSecond);  // the databases are committed
    for (Node* node : scene.nodes()) node->Kill(true);
    for (Node* node : scene.nodes()) ASSERT_TRUE(node->Start().ok());
    PutMany(scene, scene.Leader(), 20);
    ExpectMembers(scene, first);
  }
}

// Without a membership, the restarted member opens no stream that would tell the leader of the restart.
TEST(MembershipScenario, ANewMemberCatchesUpAfterAPowerCutDuringItsFirstSnapshot) {
  for (Instant delay = 0; delay < 5 * kMillisecond; delay += kMillisecond / 4) {
    Scene scene(ShortLogs());
    PutMany(scene, scene.Leader(), 30);
    Node& added = scene.Add(/*learner=*/true);
    ASSERT_TRUE(added.Start().ok());
    ASSERT_TRUE(scene.Until([&] { return scene.tap().snapshots() > 0; }));
    scene.Let(delay);
    added.Kill(/*power_cut=*/true);
    ASSERT_TRUE(added.Start().ok());
    ASSERT_TRUE(scene.Until([&] { return added.published(); }, 20 * kSecond)) << "after " << delay << " ns";
  }
}

TEST(MembershipScenario, AGracefulStopRemovesNobody) {
  Scene scene;
  const std::vector<MemberId> ids = IdsOf(scene.nodes());
  scene.Let(10 * kSecond);  // a removal would be allowed from now on
  Node& leader = scene.Leader();
  leader.Terminate();
  ASSERT_TRUE(scene.Until([&] { return !leader.up() || leader.ended(); }));
  ASSERT_EQ(scene.Other(leader).member()->cluster().members().size(), ids.size());
  scene.Restart(leader);
  ExpectMembers(scene, ids);
}

TEST(MembershipScenario, AVoterIsNotRemovedJustAfterAnotherHasLostPower) {
  Scene scene(0);
  BootWithJoin(scene);
  Node& leader = scene.Leader();
  Node& down = scene.Other(leader);
  const MemberId healthy = scene.Other(leader, &down).id();
  scene.CutOff(down);
  down.Kill(/*power_cut=*/true);
  const absl::Status status = Change(scene, [&](member::MembersDone done) {
    leader.member()->membership().Remove(healthy, MonotonicTime::max(), std::move(done));
  });
  ASSERT_EQ(status.message(), "etcdserver: unhealthy cluster");
  scene.Put(leader, "k", "v");
}

TEST(MembershipScenario, ARemovedMachineDoesNotJoinAgainByItself) {
  Scene scene(0);
  BootWithJoin(scene);
  Node& leader = scene.Leader();
  Node& removed = scene.Other(leader);
  ASSERT_TRUE(Change(scene, [&](member::MembersDone done) {
                leader.member()->membership().Remove(removed.id(), MonotonicTime::max(), std::move(done));
              }).ok());
  Supervise(scene, scene.nodes(), 20 * kSecond);
  EXPECT_EQ(leader.member()->cluster().members().size(), 2U);
  scene.Leave(removed);
}

TEST(MembershipScenario, ACopyOfADataDirectoryDoesNotStartBesideItsOriginal) {
  Scene scene(0);
  scene.ForgetHistory();  // its checkers expect one machine for each member
  BootWithJoin(scene);
  Node& original = scene.Other(scene.Leader());
  Node& copy = scene.AddWithJoin({});
  copy.PutImage(original.TakeImage());
  const absl::Status status = copy.Start();
  EXPECT_NE(status.message().find("is already running at"), std::string_view::npos) << status;
  scene.Leave(copy);
}

TEST(MembershipScenario, AVoterThatWasALearnerStaysAVoter) {
  Scene scene(ShortLogs());
  Node& learner = scene.Join(true);
  ASSERT_TRUE(scene.Until([&] {
    return Change(scene,
                  [&](member::MembersDone done) {
                    scene.Leader().member()->membership().Promote(learner.id(), MonotonicTime::max(),
                                                                  std::move(done));
                  })
        .ok();
  }));
  const std::vector<MemberId> all = IdsOf(scene.nodes());
  for (int round = 0; round < 3; ++round) {
    ExpectMembers(scene, all);
    for (Node* node : scene.nodes()) node->Kill(true);
    for (Node* node : scene.nodes()) ASSERT_TRUE(node->Start().ok());
    PutMany(scene, scene.Leader(), 20);
  }
  ExpectMembers(scene, all);
}

// What decides whether an entry is carried out has to come with a snapshot, or the member that got it judges
// otherwise than the rest from then on: here leases that are over or not, and the alarm for no space.
TEST(MembershipScenario, AMemberThatCameByASnapshotJudgesEntriesAsTheOthersDo) {
  Scene scene(ShortLogs());
  Node& leader = scene.Leader();
  Node& behind = scene.Other(leader);
  scene.Grant(leader, 7, 1000);
  scene.Settle();
  scene.CutOff(behind);
  behind.host().ResetConnections();  // or TCP would deliver everything later
  scene.Grant(leader, 8, 1000);
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(7);
  ASSERT_TRUE(scene.Propose(leader, apply::RequestKind::kLeaseRevoke, revoke).ok());
  PutMany(scene, leader, 30);
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_memberid(leader.id().value());
  alarm.set_alarm(etcdserverpb::NOSPACE);
  ASSERT_TRUE(scene.Propose(leader, apply::RequestKind::kAlarm, alarm).ok());
  const uint64_t before = scene.tap().snapshots();
  scene.network().HealAll();
  scene.Settle();
  ASSERT_GT(scene.tap().snapshots(), before);
  etcdserverpb::PutRequest put;
  put.set_key("a");
  for (const int64_t lease : {0, 7, 8}) {
    put.set_lease(lease);
    for (Node* node : scene.nodes()) EXPECT_FALSE(scene.Ask(*node, put).ok());
  }
  alarm.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  ASSERT_TRUE(scene.Propose(leader, apply::RequestKind::kAlarm, alarm).ok());
  put.set_lease(7);
  for (Node* node : scene.nodes()) EXPECT_FALSE(scene.Ask(*node, put).ok());
  put.set_lease(8);
  for (Node* node : scene.nodes()) EXPECT_TRUE(scene.Ask(*node, put).ok());
  scene.Settle();
  for (Node* node : scene.nodes()) {
    EXPECT_EQ(node->member()->current_revision(), leader.member()->current_revision());
  }
}

// Somebody put another member's database into the folder: the log ends before it. A forced cluster would go
// on behind a gap in its log, and never start again.
TEST(MembershipScenario, NoClusterIsForcedWhoseDatabaseIsAheadOfItsLog) {
  Scene scene;
  Node& leader = scene.Leader();
  Node& behind = scene.Other(leader);
  scene.Put(leader, "a", "1");
  scene.Settle();
  scene.Let(kSecond);  // the databases are committed
  behind.Kill(false);
  std::unique_ptr<backend::MemoryBackend> own = behind.CopyDatabase();
  PutMany(scene, leader, 20);
  scene.Let(kSecond);
  behind.PutDatabase(leader.CopyDatabase());
  behind.SetForceNewCluster(true);
  scene.CutOff(behind);
  absl::Status refused = behind.Start();
  while (bootstrap::IsWaiting(refused)) {
    scene.Let(kSecond);
    refused = behind.Start();
  }
  scene.network().HealAll();
  EXPECT_EQ(refused.code(), absl::StatusCode::kDataLoss) << refused;
  behind.SetForceNewCluster(false);
  behind.PutDatabase(std::move(own));
  ASSERT_TRUE(behind.Start().ok()) << "its log was harmed";
  scene.Settle();
  EXPECT_EQ(scene.Get(behind, "a", true), "19");
}

// While a snapshot brings other alarms somebody lists them: all of before, or all of then.
TEST(MembershipScenario, AlarmsAreListedWholeWhileASnapshotBringsOthers) {
  Scene::Options options = ShortLogs();
  Node* behind = nullptr;
  std::vector<size_t> counts;
  options.wrap_first_database = [&](backend::MemoryBackend* database) {
    return std::make_unique<ObservedBackend>(database, backend::Bucket::kAlarm, [&] {
      if (behind != nullptr) counts.push_back(behind->member()->alarms().size());
    });
  };
  Scene scene(options);
  Node& other = scene.node(1);
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_alarm(etcdserverpb::NOSPACE);
  const auto raise = [&](uint64_t from, uint64_t to) {
    for (uint64_t id = from; id <= to; ++id) {
      alarm.set_memberid(id);
      ASSERT_TRUE(scene.Propose(other, apply::RequestKind::kAlarm, alarm).ok());
    }
  };
  raise(1, 3);
  scene.Settle();
  scene.CutOff(scene.node(0));
  ASSERT_TRUE(scene.Until([&] {
    const MemberId leader = other.member()->status().leader;
    return leader != MemberId(0) && leader != scene.node(0).id();
  }));
  scene.node(0).host().ResetConnections();  // or TCP would deliver everything later
  scene.Let(kSecond);
  raise(4, 8);
  scene.node(0).host().ResetConnections();
  for (int i = 0; i < 30; ++i) scene.Delete(other, "a");
  behind = &scene.node(0);
  scene.network().HealAll();
  scene.Settle();
  EXPECT_EQ(counts, std::vector<size_t>(8, 3));
  EXPECT_EQ(behind->member()->alarms().size(), 8u);
  behind = nullptr;
}

// A learner applies its promotion, and is asked as a voter, before the only voter there was has applied it:
// that one may not answer reads from its store as if nobody else acknowledged writes.
TEST(MembershipScenario, TheOnlyVoterReadsWhatAPromotedLearnerAcknowledged) {
  Scene scene(1);
  Node& leader = scene.node(0);
  Node& learner = scene.Join(true);
  scene.Let(kSecond);
  leader.Slow(1, kSecond);  // applies late
  leader.member()->membership().Promote(learner.id(), MonotonicTime::max(), [](const auto&) {});
  ASSERT_TRUE(scene.Until([&] { return learner.member()->cluster().local_role() == cluster::Role::kVoter; }));
  for (int i = 0; i < 10; ++i) {
    const std::string value = fmt::format("{}", i);
    scene.Put(learner, "a", value);
    EXPECT_EQ(scene.Get(leader, "a"), value);
  }
}

}  // namespace
}  // namespace kvorum::sim
