#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "node/member/inspect.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {
namespace {

constexpr uint64_t kSeeds = 6;
constexpr uint64_t kKeyCount = 6;

using Keys = std::map<std::string, std::string>;

std::string KeyOf(uint64_t number) { return fmt::format("key {}", number); }

Keys ReadKeys(Scene& scene, Node& node) {
  Keys keys;
  for (uint64_t i = 0; i < kKeyCount; ++i) {
    if (const std::string value = scene.Get(node, KeyOf(i)); value != "(none)") keys[KeyOf(i)] = value;
  }
  return keys;
}

/// A client that keeps a copy of the keys, as Kubernetes does. The client resumes its watch after the last
/// revision that it has seen, and reads all keys again if that revision is compacted.
class Cache {
 public:
  void CatchUp(Scene& scene, Node& node) {
    const SceneWatch watch(&scene, node, {.key = "key", .end = "kez", .start_revision = revision_ + 1});
    scene.Let(kSecond);
    if (watch.compacted() != 0) keys_ = ReadKeys(scene, node);
    for (const std::string& event : watch.events()) {
      const size_t end = event.find_first_of("=-");
      const std::string key = event.substr(0, end);
      keys_[key] = event.substr(end + 1, event.find('@') - end - 1);
      if (event[end] == '-') keys_.erase(key);
    }
    revision_ = std::max(revision_, node.member()->current_revision());
  }
  const Keys& keys() const { return keys_; }

 private:
  Keys keys_;
  int64_t revision_ = 1;
};

/// A cluster of three voters, with seeded writes, that goes through recoveries.
class Site {
 public:
  Site(bool uses_join, uint64_t seed) : scene(uses_join ? 0 : 3), random(seed), uses_join_(uses_join) {
    scene.ForgetHistory();  // the checkers follow one history
    for (int i = 0; i < 3 && uses_join; ++i) scene.AddWithJoin({});
    Supervise(scene, scene.nodes(), 10 * kSecond);
  }

  void Write() {
    for (uint64_t count = 2 + random.Below(8); count > 0; --count) {
      const std::string key = KeyOf(random.Below(kKeyCount));
      if (random.OneIn(1, 4)) {
        scene.Delete(scene.Leader(), key);
        acknowledged.erase(key);
      } else {
        scene.Put(scene.Leader(), key, acknowledged[key] = std::to_string(++written_));
      }
    }
  }

  /// The other machines are lost for good. The flag stays in the survivor's configuration.
  void Force(Node& survivor) {
    for (Node* const node : std::vector(scene.nodes())) {
      if (node != &survivor) scene.Leave(*node);
    }
    survivor.Kill(/*power_cut=*/true);
    survivor.SetForceNewCluster(true);
    scene.Start(survivor);
    acknowledged = ReadKeys(scene, survivor);
  }

  void AddTwoVoters() {
    for (int i = 0; i < 2; ++i) {
      scene.Start(uses_join_ ? scene.AddWithJoin({}) : scene.Add());
      scene.Let(10 * kSecond);
    }
    const auto has_three_voters = [this] {
      return std::ranges::count_if(scene.Leader().member()->cluster().members(), &cluster::Member::votes) ==
             3;
    };
    ASSERT_TRUE(scene.Until(has_three_voters, 120 * kSecond));
    scene.Let(5 * kSecond);
  }

  Node& AnyNode() { return *scene.nodes()[random.Below(scene.nodes().size())]; }

  Scene scene;
  Random random;
  Keys acknowledged;

 private:
  const bool uses_join_;
  int written_ = 0;
};

/// The parameter is whether the members have --join.
class RecoveryScenario : public ::testing::TestWithParam<bool> {};

TEST_P(RecoveryScenario, AFlagThatStaysForGoodLosesNoWriteInPowerCuts) {
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Site site(GetParam(), seed);
    Scene& scene = site.scene;
    Node& forced = site.AnyNode();
    site.Force(forced);
    ASSERT_NO_FATAL_FAILURE(site.AddTwoVoters());
    for (int round = 0; round < 3; ++round) {
      if (round == 0 || site.random.OneIn(1, 2)) forced.Kill(/*power_cut=*/false);
      site.Write();
      for (Node* const node : scene.nodes()) node->Kill(/*power_cut=*/true);
      // The member with the flag boots first.
      Supervise(scene, {&forced}, static_cast<Instant>(3 + site.random.Below(10)) * kSecond);
      Supervise(scene, scene.nodes(), 10 * kSecond);
      for (Node* const node : scene.nodes())
        ASSERT_EQ(ReadKeys(scene, *node), site.acknowledged) << node->name();
    }
  }
}

TEST_P(RecoveryScenario, AWatcherMissesNoChangeAcrossAForcedStart) {
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Site site(GetParam(), seed);
    Cache cache;
    Node& survivor = site.AnyNode();
    site.Write();
    survivor.Kill(/*power_cut=*/true);
    site.Write();
    cache.CatchUp(site.scene, site.scene.Leader());
    site.Force(survivor);
    site.Write();
    cache.CatchUp(site.scene, survivor);
    ASSERT_EQ(cache.keys(), site.acknowledged);

    ASSERT_NO_FATAL_FAILURE(site.AddTwoVoters());
    site.Write();
    site.scene.Settle();
    cache.CatchUp(site.scene, *site.scene.nodes().back());
    ASSERT_EQ(cache.keys(), site.acknowledged);
    for (Node* const node : site.scene.nodes())
      EXPECT_EQ(node->member()->current_revision(), survivor.member()->current_revision()) << node->name();
  }
}

/// Both voters have every acknowledged write, though the survivor may not know that the last is committed.
TEST(RecoveryOfTwoVoters, TheSameFlagForcesAtEachFailureAndKeepsWritesAndRevisions) {
  Scene scene(2);
  scene.ForgetHistory();
  Node& survivor = scene.node(0);
  survivor.SetForceNewCluster(true);
  for (int failure = 0; failure < 6; ++failure) {
    SCOPED_TRACE(failure);
    Node& other = scene.Other(survivor);
    if (&scene.Leader() != &other) {
      survivor.member()->membership().MoveLeader(other.id(), MonotonicTime::max(),
                                                 [](const absl::Status&) {});
      ASSERT_TRUE(scene.Until([&other] { return other.member()->status().is_leader; }));
    }
    const int64_t revision = scene.Put(other, "key", std::to_string(failure));
    scene.Leave(other);
    scene.Restart(survivor, /*power_cut=*/true);
    EXPECT_EQ(scene.Get(survivor, "key"), std::to_string(failure));
    EXPECT_EQ(survivor.member()->current_revision(), revision);
    EXPECT_LE(member::Inspect::Store(*survivor.member()).compact_revision(), 0);
    scene.Join();
    scene.Let(2 * kSecond);
  }
}

/// The archive misses the last writes, which the client has seen.
TEST(RecoveryFromAnArchive, AWatcherMissesNoChangeAcrossARestore) {
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Vault vault;
    Cache cache;
    int written = 0;
    const auto write = [&](Scene& scene) {
      for (uint64_t count = 2 + random.Below(8); count > 0; --count)
        scene.Put(scene.Leader(), KeyOf(random.Below(kKeyCount)), std::to_string(++written));
    };
    Scene scene({.vault = &vault});
    scene.ForgetHistory();
    write(scene);
    scene.Let(5 * kSecond);
    vault.SetReachable(false);
    write(scene);
    cache.CatchUp(scene, scene.Leader());
    for (Node* const node : std::vector(scene.nodes())) scene.Leave(*node);
    vault.SetReachable(true);
    for (int i = 0; i < 3; ++i) scene.AddWithJoin({.restore = &vault});
    Supervise(scene, scene.nodes(), 20 * kSecond);
    write(scene);
    cache.CatchUp(scene, scene.Leader());
    ASSERT_EQ(cache.keys(), ReadKeys(scene, scene.Leader()));
  }
}

INSTANTIATE_TEST_SUITE_P(Join, RecoveryScenario, ::testing::Bool());

}  // namespace
}  // namespace kvorum::sim
