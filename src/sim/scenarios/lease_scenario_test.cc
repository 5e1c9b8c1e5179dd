#include <memory>
#include <optional>

#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {
namespace {

constexpr int64_t kLease = 7;

/// Renews every second for `seconds`, by whoever leads; whether that went well each time.
bool Renewing(Scene& scene, Node& by, int seconds) {
  for (int i = 0; i < seconds; ++i) {
    scene.Let(kSecond);
    if (!scene.Renew(by, kLease).ok()) return false;
  }
  return true;
}

// The leader's consensus is stuck, its other threads are not: its clock for leases goes on although nobody
// follows it any more, and by that clock a lease is over that the next leader's clients renew.
TEST(LeaseScenario, AStuckLeaderDoesNotEndLeasesThatItsSuccessorRenews) {
  Scene scene;
  Node& old = scene.Leader();
  scene.Grant(old, kLease, 4);
  scene.Put(old, "k", "v", kLease);
  old.raft_executor().Pause();
  Node& follower = scene.Other(old);
  ASSERT_TRUE(scene.Until([&] {
    const MemberId leader = follower.member()->status().leader;
    return leader.value() != 0 && leader != old.id();
  }));
  ASSERT_TRUE(Renewing(scene, follower, 8));
  old.raft_executor().Resume();
  EXPECT_TRUE(Renewing(scene, follower, 8));
  EXPECT_EQ(scene.Get(old, "k"), "v");
}

// The same with a disk that does not answer: the log's writes hang, and nothing else does.
TEST(LeaseScenario, AStuckDiskOfTheLeaderEndsNoLease) {
  Scene scene;
  Node& old = scene.Leader();
  scene.Grant(old, kLease, 4);
  scene.Put(old, "k", "v", kLease);
  old.disk().manner() = {.stall_one_in = 1, .stall = 10 * kSecond};
  Node& follower = scene.Other(old);
  EXPECT_TRUE(Renewing(scene, follower, 12));
  old.disk().manner().stall_one_in = 0;
  EXPECT_TRUE(Renewing(scene, follower, 12));
  EXPECT_EQ(scene.Get(old, "k"), "v");
}

/// Starts a renewal, whose result appears in the returned value.
std::shared_ptr<std::optional<absl::Status>> BeginRenewal(Node& node, int64_t lease) {
  auto status = std::make_shared<std::optional<absl::Status>>();
  node.member()->leases().Renew(LeaseId(lease),
                                [status](const absl::StatusOr<int64_t>& ttl) { *status = ttl.status(); });
  return status;
}

TEST(LeaseScenario, ARenewalWaitsOnlyForUnappliedEntriesOfItsOwnLease) {
  Scene scene;
  Node& leader = scene.Leader();
  Node& follower = scene.Other(leader);
  scene.Grant(leader, kLease, 60);
  scene.Grant(leader, kLease + 1, 60);
  scene.Settle();
  leader.apply_executor().Pause();
  scene.Put(follower, "k", "v");
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(kLease + 1);
  ASSERT_TRUE(scene.Propose(follower, apply::RequestKind::kLeaseRevoke, revoke).ok());
  scene.Grant(follower, kLease + 2, 60);

  const auto revoked = BeginRenewal(leader, kLease + 1);
  const auto granted = BeginRenewal(leader, kLease + 2);
  EXPECT_TRUE(scene.Renew(leader, kLease).ok());
  EXPECT_TRUE(scene.Renew(follower, kLease).ok());
  ASSERT_LT(leader.member()->applied_index(), follower.member()->applied_index());
  EXPECT_FALSE(revoked->has_value() || granted->has_value());

  leader.apply_executor().Resume();
  ASSERT_TRUE(scene.Until([&] { return revoked->has_value() && granted->has_value(); }));
  EXPECT_EQ(**revoked, lease::NotFoundError());
  EXPECT_EQ(**granted, absl::OkStatus());
}

TEST(LeaseScenario, AfterAPauseOfAllMembersALeaseCanBeRenewedButNeedNotBe) {
  Scene scene;
  Node& leader = scene.Leader();
  scene.Grant(leader, kLease, 4);
  scene.Put(leader, "k", "v", kLease);
  scene.Grant(leader, kLease + 1, 4);
  scene.Put(leader, "forgotten", "v", kLease + 1);
  for (const auto& node : scene.nodes()) node->Pause();
  scene.Let(10 * kSecond);
  for (const auto& node : scene.nodes()) node->Resume();
  EXPECT_TRUE(scene.Renew(leader, kLease).ok());
  EXPECT_TRUE(Renewing(scene, leader, 8));
  EXPECT_EQ(scene.Get(leader, "k"), "v");
  EXPECT_NE(scene.Get(leader, "forgotten"), "v");
}

/// A leader is stopped until the lease is half over for its successor; then it comes back, hears nobody for a
/// moment, and is asked to renew. Whether the lease lives on for as long as that promises.
bool ARenewalByADeposedLeaderIsKept() {
  constexpr int64_t kTtl = 10;
  Scene scene;
  Node& old = scene.Leader();
  scene.Grant(old, kLease, kTtl);
  scene.Put(old, "k", "v", kLease);
  scene.Settle();
  scene.tap().SetFilter([&old](const raft::Message& message) {
    return message.from.value() != old.id().value() && message.to.value() != old.id().value();
  });
  old.Pause();
  Node& next = scene.Leader();
  scene.Let(kTtl / 2 * kSecond);
  old.Resume();
  EXPECT_TRUE(old.member()->status().is_leader) << "as far as it knows";
  std::optional<absl::Status> told;
  old.member()->leases().Renew(LeaseId(kLease),
                               [&told](const absl::StatusOr<int64_t>& ttl) { told = ttl.status(); });
  const Instant asked = scene.scheduler().now();
  scene.Let(50 * kMillisecond);
  scene.tap().SetFilter(nullptr);
  EXPECT_TRUE(scene.Until([&] { return told.has_value(); }));
  EXPECT_TRUE(told->ok()) << *told;
  scene.scheduler().RunUntil(asked + (kTtl - 1) * kSecond);
  return scene.Get(next, "k") == "v";
}

TEST(LeaseScenario, ADeposedLeaderPromisesNoRenewal) { EXPECT_TRUE(ARenewalByADeposedLeaderIsKept()); }

TEST(LeaseScenario, ALeaseThatNobodyRenewsEndsHoweverOftenTheLeaderMoves) {
  for (const Instant tenure : {150 * kMillisecond, 700 * kMillisecond, 3 * kSecond}) {
    Scene scene;
    scene.Grant(scene.Leader(), kLease, 5);
    scene.Put(scene.Leader(), "k", "v", kLease);
    const Instant latest = scene.scheduler().now() + 9 * kSecond;
    while (scene.scheduler().now() < latest) {
      Node& leader = scene.Leader();
      leader.member()->membership().MoveLeader(scene.Other(leader).id(), MonotonicTime::max(),
                                               [](const absl::Status&) {});
      scene.Let(tenure);
    }
    EXPECT_EQ(scene.Get(scene.Leader(), "k"), "(none)") << tenure;
  }
}

TEST(LeaseScenario, ALeaseThatNobodyRenewsEndsHoweverOftenASingleMemberCrashes) {
  Scene scene(1);
  Node& node = scene.Leader();
  scene.Grant(node, kLease, 10);
  scene.Put(node, "k", "v", kLease);
  for (int life = 0; life < 12; ++life) {
    EXPECT_TRUE(life > 4 || scene.Get(node, "k") == "v") << life;
    scene.Let(1'700 * kMillisecond);
    scene.Restart(node, /*power_cut=*/true);
  }
  EXPECT_EQ(scene.Get(node, "k"), "(none)");
}

TEST(LeaseScenario, TimeWithoutALeaderDoesNotCountAgainstALease) {
  Scene scene;
  Node& old = scene.Leader();
  scene.Grant(old, kLease, 5);
  scene.Put(old, "k", "v", kLease);
  scene.Restart(old);
  scene.Let(kSecond);
  ASSERT_TRUE(scene.Leader().member()->lessor().HasCountdown(LeaseId(kLease)));
  for (Node* node : scene.nodes()) scene.CutOff(*node);
  scene.Let(60 * kSecond);
  scene.network().HealAll();
  EXPECT_TRUE(scene.Renew(scene.Leader(), kLease).ok());
}

/// Whether a lease that has little left of its countdown, and is renewed, outlives a power cut at once after.
bool ARenewalOutlivesACrash() {
  Scene scene(1);
  Node& node = scene.Leader();
  scene.Grant(node, kLease, 320);
  scene.Put(node, "k", "v", kLease);
  scene.Let(305 * kSecond);
  EXPECT_TRUE(scene.Renew(node, kLease).ok());
  scene.Restart(node, /*power_cut=*/true);
  scene.Let(315 * kSecond);
  return scene.Get(node, "k") == "v";
}

TEST(LeaseScenario, AnAnsweredRenewalOutlivesACrash) { EXPECT_TRUE(ARenewalOutlivesACrash()); }

TEST(LeaseScenario, ALeaseThatNobodyRenewsEndsUnderTheNextLeaderToo) {
  Scene scene;
  Node& old = scene.Leader();
  scene.Grant(old, kLease, 4);
  scene.Put(old, "k", "v", kLease);
  old.Kill(false);
  EXPECT_TRUE(scene.Until([&] { return scene.Get(scene.Leader(), "k") == "(none)"; }));
}

}  // namespace
}  // namespace kvorum::sim
