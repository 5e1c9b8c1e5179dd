#include <memory>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "sim/scenarios/scene.h"
#include "sim/v2_client.h"

namespace kvorum::sim {
namespace {

constexpr Instant kHour = 3'600 * kSecond;
/// A leader revokes expired leases, and logs the v2 time, twice a second.
constexpr Instant kMaxExpiryDelay = 2 * kSecond;

/// Sets the wall clocks alternately one hour ahead and one hour behind.
void SkewClocks(Scene& scene) {
  int64_t offset = kHour;
  for (Node* node : scene.nodes()) {
    node->clock().SetWallOffset(offset);
    offset = -offset;
  }
}

void PutV2(Scene& scene, Node& node, const std::string& path, int64_t ttl_seconds) {
  const WallTime end = node.member()->v2_store().clock().WallNow() + std::chrono::seconds(ttl_seconds);
  v2store::Request request{.method = "PUT", .path = path, .value = "v"};
  request.expiration = end.time_since_epoch().count();
  const auto done = std::make_shared<bool>(false);
  AskV2(*node.member(), request, false, [done](const member::V2Outcome& outcome) {
    EXPECT_TRUE(outcome.status.ok());
    *done = true;
  });
  ASSERT_TRUE(scene.Until([&] { return *done; }));
}

bool HasV2(Node& node, const std::string& path) {
  return std::holds_alternative<v2store::EventPtr>(node.member()->v2_store().Get(path, false, false));
}

TEST(ClockScenario, AKeyOfTheV2ApiEndsInItsTimeWhereverClocksAreSet) {
  Scene scene;
  Node& leader = scene.Leader();
  Node& follower = scene.Other(leader);
  PutV2(scene, follower, "/1/first", 20);
  scene.Let(2 * kSecond);
  SkewClocks(scene);
  PutV2(scene, follower, "/1/second", 10);
  PutV2(scene, leader, "/1/third", 10);
  scene.Let(8 * kSecond);
  EXPECT_TRUE(HasV2(leader, "/1/second"));
  EXPECT_TRUE(HasV2(leader, "/1/third"));
  scene.Let(2 * kSecond + kMaxExpiryDelay);
  EXPECT_FALSE(HasV2(leader, "/1/second"));
  EXPECT_FALSE(HasV2(leader, "/1/third"));
  // The next leader continues from this leader's time.
  scene.CutOff(leader);
  ASSERT_TRUE(scene.Until([&] {
    const MemberId next = follower.member()->status().leader;
    return next.value() != 0 && next != leader.id();
  }));
  EXPECT_TRUE(HasV2(follower, "/1/first"));
  ASSERT_TRUE(scene.Until([&] { return !HasV2(follower, "/1/first"); }, 12 * kSecond));
}

/// A follower misses some entries with the leader's time, and receives them after all members were down.
/// Returns that follower as soon as it serves clients. All wall clocks are correct.
Node& CatchUpAfterAnOutage(Scene& scene, Instant outage) {
  Node& follower = scene.Other(scene.Leader());
  follower.Kill(false);
  scene.Let(2 * kSecond);
  for (Node* node : scene.nodes()) {
    if (node->up()) node->Kill(false);
  }
  scene.Let(outage);
  for (Node* node : scene.nodes()) EXPECT_TRUE(node->Start().ok());
  EXPECT_TRUE(scene.Until([&] { return follower.ready(); }));
  return follower;
}

TEST(ClockScenario, AV2KeyThatIsWrittenRightAfterAnOutageKeepsItsTtl) {
  for (const Instant outage : {10 * kSecond, 100 * kSecond, kHour}) {
    SCOPED_TRACE(outage / kSecond);
    Scene scene;
    PutV2(scene, scene.Leader(), "/1/before", 7'200);
    Node& follower = CatchUpAfterAnOutage(scene, outage);
    PutV2(scene, follower, "/1/after", 10);
    scene.Let(9 * kSecond);
    EXPECT_TRUE(HasV2(follower, "/1/after"));
    scene.Let(kSecond + kMaxExpiryDelay);
    EXPECT_FALSE(HasV2(follower, "/1/after"));
  }
}

TEST(ClockScenario, AV2KeyExpiresOnTimeAfterAnOutageAndALeadershipTransfer) {
  for (const Instant outage : {10 * kSecond, 100 * kSecond, kHour}) {
    SCOPED_TRACE(outage / kSecond);
    Scene scene;
    PutV2(scene, scene.Leader(), "/1/before", outage / kSecond + 30);
    const Instant due = scene.scheduler().now() + outage + 30 * kSecond;
    Node& follower = CatchUpAfterAnOutage(scene, outage);
    scene.Leader().member()->membership().MoveLeader(follower.id(), MonotonicTime::max(),
                                                     [](const absl::Status&) {});
    ASSERT_TRUE(scene.Until([&] { return follower.member()->status().is_leader; }));
    scene.Let(due - kSecond - scene.scheduler().now());
    EXPECT_TRUE(HasV2(follower, "/1/before"));
    scene.Let(kSecond + kMaxExpiryDelay);
    EXPECT_FALSE(HasV2(follower, "/1/before"));
  }
}

/// Whether a lease of 10 s is there after 7 s, and gone after 13, on machines whose clocks were set.
bool ALeaseEndsInItsTime() {
  Scene scene;
  Node& leader = scene.Leader();
  scene.Grant(leader, 7, 10);
  scene.Put(leader, "k", "v", 7);
  SkewClocks(scene);
  scene.Let(7 * kSecond);
  const std::string before = scene.Get(leader, "k");
  scene.Let(3 * kSecond + kMaxExpiryDelay);
  return before == "v" && scene.Get(leader, "k") == "(none)";
}

TEST(ClockScenario, ALeaseEndsInItsTimeWhereverClocksAreSet) { EXPECT_TRUE(ALeaseEndsInItsTime()); }

}  // namespace
}  // namespace kvorum::sim
