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
