#include <memory>
#include <string>
#include <tuple>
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

/// A follower misses some entries with the leader's time, and receives them after the other members were
/// down. All wall clocks are correct. The parameters are the seconds of the outage, and whether the follower
/// restarts.
class V2OutageScenario : public ::testing::TestWithParam<std::tuple<int64_t, bool>> {
 protected:
  static int64_t outage_seconds() { return std::get<0>(GetParam()); }

  /// Returns the follower as soon as it has caught up.
  Node& CatchUpAfterTheOutage() {
    Node& follower = scene_.Other(scene_.Leader());
    scene_.Let(2 * kSecond);
    scene_.CutOff(follower);
    scene_.Put(scene_.Leader(), "missed", "v");
    scene_.Let(2 * kSecond);
    for (Node* node : scene_.nodes()) {
      if (node != &follower || std::get<1>(GetParam())) node->Kill(false);
    }
    scene_.Let(outage_seconds() * kSecond);
    scene_.network().HealAll();
    for (Node* node : scene_.nodes()) EXPECT_TRUE(node->up() || node->Start().ok());
    EXPECT_TRUE(scene_.Until([&] { return follower.ready(); }));
    EXPECT_EQ(scene_.Get(follower, "missed"), "v");
    return follower;
  }

  Scene scene_;
};

TEST_P(V2OutageScenario, AKeyThatIsWrittenRightAfterwardsKeepsItsTtl) {
  PutV2(scene_, scene_.Leader(), "/1/before", 7'200);
  Node& follower = CatchUpAfterTheOutage();
  PutV2(scene_, follower, "/1/after", 10);
  scene_.Let(9 * kSecond);
  EXPECT_TRUE(HasV2(follower, "/1/after"));
  scene_.Let(kSecond + kMaxExpiryDelay);
  EXPECT_FALSE(HasV2(follower, "/1/after"));
}

TEST_P(V2OutageScenario, AKeyExpiresOnTimeIfTheFollowerBecomesLeader) {
  const int64_t ttl_seconds = outage_seconds() + 30;
  PutV2(scene_, scene_.Leader(), "/1/before", ttl_seconds);
  const Instant due = scene_.scheduler().now() + ttl_seconds * kSecond;
  Node& follower = CatchUpAfterTheOutage();
  scene_.Leader().member()->membership().MoveLeader(follower.id(), MonotonicTime::max(),
                                                    [](const absl::Status&) {});
  ASSERT_TRUE(scene_.Until([&] { return follower.member()->status().is_leader; }));
  scene_.Let(due - kSecond - scene_.scheduler().now());
  EXPECT_TRUE(HasV2(follower, "/1/before"));
  scene_.Let(kSecond + kMaxExpiryDelay);
  EXPECT_FALSE(HasV2(follower, "/1/before"));
}

INSTANTIATE_TEST_SUITE_P(Outages, V2OutageScenario,
                         ::testing::Combine(::testing::Values(10, 100, 3'600), ::testing::Bool()));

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
