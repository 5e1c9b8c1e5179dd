#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "base/random.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "operations/archive/format/timeline.h"
#include "operations/restore/restore.h"
#include "sim/scenarios/abandon.h"
#include "sim/scenarios/scene.h"
#include "sim/storage/memory_databases.h"

namespace kvorum::sim {
namespace {

/// The numbers that a recovery raises.
std::vector<uint64_t> NumbersOf(member::Member& member) {
  return {static_cast<uint64_t>(member.current_revision()), member.status().term, member.auth().revision(),
          member.v2_store().index()};
}

bool AwaitArchived(Scene& scene, Node& leader) {
  return scene.Until(
      [&leader] {
        const auto range = leader.member()->history()->archive().value_or(member::ArchiveStatus()).restorable;
        return range && range->to_revision == leader.member()->current_revision();
      },
      120 * kSecond);
}

/// A forced start first waits for the other members.
absl::Status StartAlone(Scene& scene, Node& node) {
  absl::Status status = node.Start();
  for (int second = 0; second < 40 && absl::IsUnavailable(status); ++second) {
    scene.Let(kSecond);
    status = node.Start();
  }
  return status;
}

/// Recovers a cluster three times in a row, each time in any way, and from any earlier state of any lineage.
/// A client lives through all of that, resumes its watch, and swaps on revisions that it has seen.
class LineageRun {
 public:
  explicit LineageRun(uint64_t seed) : random_(seed), scene_({.vault = &vault_}), live_(scene_.nodes()) {
    scene_.ForgetHistory();  // the checkers follow one history
  }

  void Play() {
    for (int recovery = 0; recovery < 3 && !::testing::Test::HasFailure(); ++recovery) {
      for (uint64_t saves = 1 + random_.Below(2); saves > 0; --saves) {
        Save();
        Write();
      }
      const std::vector<uint64_t> before = NumbersOf(*Leader().member());
      for (Node* node : scene_.nodes()) node->Kill(false);
      scene_.Let(3 * kSecond);  // more than the clocks differ
      const auto chosen = std::next(saved_.begin(), static_cast<int64_t>(random_.Below(saved_.size())));
      random_.OneIn(1, 2) ? StartFromImage(*chosen) : Restore(*chosen);
      saved_.erase(chosen);
      if (::testing::Test::HasFailure()) return;
      CheckNumbers(before);
      CheckClient();
    }
  }

 private:
  struct Saved {
    Node* node = nullptr;
    Node::Image image;
    bool is_alone = false;
    ClusterId cluster;
    std::map<std::string, std::string> archive;
  };

  Node& Leader() {
    const auto leads = [](Node* node) { return node->ready() && node->member()->status().is_leader; };
    KVORUM_CHECK(scene_.Until([&] { return std::ranges::count_if(live_, leads) == 1; }), "nobody leads");
    return **std::ranges::find_if(live_, leads);
  }

  void Write() {
    for (uint64_t puts = 1 + random_.Below(5); puts > 0; --puts) {
      const std::string value = std::to_string(seen_.size());
      const int64_t revision = scene_.Put(Leader(), "k", value);
      EXPECT_TRUE(seen_.empty() || revision > seen_.rbegin()->first) << "revision " << revision << " again";
      seen_[revision] = value;
    }
    EXPECT_TRUE(AwaitArchived(scene_, Leader()));
  }

  void Save() {
    Write();
    Node* const node = live_[random_.Below(live_.size())];
    saved_.push_back({.node = node,
                      .image = node->TakeImage(),
                      .is_alone = live_.size() == 1,
                      .cluster = node->member()->cluster_id(),
                      .archive = vault_.objects()});
  }

  /// Each image lacks archived writes, so only an operator's decision starts it.
  void StartFromImage(Saved& saved) {
    Node& node = *saved.node;
    live_ = {&node};
    node.PutImage(std::move(saved.image));
    node.SetForceNewCluster(!saved.is_alone || random_.OneIn(1, 2));
    const absl::Status refusal = StartAlone(scene_, node);
    ASSERT_NE(AdvisedRevision(refusal), 0) << refusal;
    node.SetAbandonRevision(AdvisedRevision(refusal));  // and left over from now on
    ASSERT_EQ(StartAlone(scene_, node), absl::OkStatus());
    node.SetForceNewCluster(false);
  }

  /// On one machine, or on each of three, whose clocks differ.
  void Restore(Saved& saved) {
    live_ = scene_.nodes();
    if (random_.OneIn(1, 3)) live_ = {saved.node};
    Vault backup;
    backup.objects() = std::move(saved.archive);
    const std::vector<archive::Catalog> timelines =
        archive::ReadCatalogs(*backup.NewTarget(), saved.cluster).value();
    std::map<std::string, std::vector<std::string>> cluster;
    for (const Node* node : live_) cluster[node->name()] = node->peer_urls();
    for (Node* node : live_) {
      node->Wipe();
      node->clock().SetWallOffset(static_cast<Instant>(random_.Below(1000)) * kMillisecond);
      MemoryDatabases databases;
      ASSERT_EQ(restore::Restore({.source = {.place = Vault::kPlace,
                                             .cluster = fmt::format("{:x}", saved.cluster.value()),
                                             .timeline = timelines.back().timeline.Name()},
                                  .goal = archive::Goal(),
                                  .data_dir = "/data",
                                  .name = node->name(),
                                  .initial_cluster = cluster,
                                  .initial_cluster_token = "etcd-cluster",
                                  .advertise_peer_urls = node->peer_urls(),
                                  .bump = std::nullopt},
                                 backup.PortsWith(node->disk().env(), node->clock(), databases)),
                absl::OkStatus());
      node->PutDatabase(databases.Take());
    }
    // A crash may come at any point of the first start.
    Supervise(scene_, live_, static_cast<Instant>(random_.Below(3000)) * kMillisecond);
    live_[random_.Below(live_.size())]->Kill(/*power_cut=*/random_.OneIn(1, 2));
    Supervise(scene_, live_, 5 * kSecond);
  }

  void CheckNumbers(const std::vector<uint64_t>& before) {
    ASSERT_TRUE(scene_.Until([this] { return std::ranges::all_of(live_, &Node::ready); }));
    scene_.Let(2 * kSecond);
    const std::vector<uint64_t> after = NumbersOf(*Leader().member());
    EXPECT_THAT(after, ::testing::Pointwise(::testing::Gt(), before));
    for (Node* node : live_) EXPECT_EQ(NumbersOf(*node->member()), after) << node->name();
  }

  void CheckClient() {
    Node& node = *live_[random_.Below(live_.size())];
    const SceneWatch watch(&scene_, node, {.key = "k", .start_revision = seen_.rbegin()->first + 1});
    EXPECT_TRUE(scene_.Until([&watch] { return watch.compacted() != 0; })) << "the watch stays silent";
    // Later writes must not reach a revision that the client remembers.
    const std::map<int64_t, std::string> remembered = seen_;
    for (int round = 0; round < 2; ++round) {
      if (round > 0) Write();
      const std::string value = scene_.Get(node, "k");
      for (const auto& [revision, then] : remembered) {
        etcdserverpb::TxnRequest swap;
        etcdserverpb::Compare& compare = *swap.add_compare();
        compare.set_key("k");
        compare.set_target(etcdserverpb::Compare::MOD);
        compare.set_mod_revision(revision);
        EXPECT_EQ(std::get<etcdserverpb::TxnResponse>(scene_.Ask(node, swap).value()).succeeded(),
                  then == value);
      }
    }
  }

  Random random_;
  Vault vault_;
  Scene scene_;
  std::vector<Node*> live_;
  std::vector<Saved> saved_;
  std::map<int64_t, std::string> seen_;  ///< each value of the key, by its revision
};

/// KVORUM_LINEAGE_SEEDS=200 runs more seeds.
TEST(LineageScenario, NoChainOfRecoveriesMisleadsAClient) {
  uint64_t seeds = 8;
  if (const char* const given = std::getenv("KVORUM_LINEAGE_SEEDS")) {
    ASSERT_TRUE(absl::SimpleAtoi(given, &seeds));
  }
  for (uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    LineageRun(seed).Play();
  }
}

class StaleMemberScenario : public ::testing::TestWithParam<uint64_t> {
 protected:
  StaleMemberScenario() {
    scene_.ForgetHistory();
    scene_.Put(scene_.Leader(), "k", "old");
    scene_.Settle();
    EXPECT_TRUE(AwaitArchived(scene_, scene_.Leader()));
    image_ = node_.TakeImage();
  }

  void GoBack() {
    scene_.Let(20 * kSecond);  // for the archive
    for (Node* node : scene_.nodes()) node->Kill(false);
    node_.PutImage(std::move(image_));
    node_.SetForceNewCluster(GetParam() > 1);
  }

  std::vector<archive::Catalog> Timelines() { return archive::ReadCatalogs(*vault_.NewTarget()).value(); }
  int64_t UndecidedRevision() {
    return archive::ReadHead(*vault_.NewTarget(), Timelines().back()).value().undecided().revision();
  }

  Vault vault_;
  Scene scene_{{.members = GetParam(), .vault = &vault_}};
  Node& node_ = scene_.node(0);
  Node::Image image_;
};

TEST_P(StaleMemberScenario, StartsIfTheLaterEntriesChangeNothing) {
  scene_.Restart(node_);
  GoBack();
  ASSERT_EQ(StartAlone(scene_, node_), absl::OkStatus());
  scene_.Let(60 * kSecond);
  EXPECT_EQ(UndecidedRevision(), 0);
}

TEST_P(StaleMemberScenario, OnlyTheNamedRevisionIsAbandoned) {
  const int64_t revision = scene_.Put(scene_.Leader(), "k", "new");
  GoBack();
  for (const int64_t wrong : {revision - 1, revision + 1}) {
    node_.SetFlagSpent(false);
    node_.SetAbandonRevision(wrong);
    EXPECT_EQ(AdvisedRevision(StartAlone(scene_, node_)), revision);
  }
}

TEST_P(StaleMemberScenario, KeepsTheWritesThatItFindsLaterUntilAnOperatorDecides) {
  const int64_t revision = scene_.Put(scene_.Leader(), "k", "new");
  GoBack();
  vault_.SetReachable(false);
  node_.SetArchiveKeep(std::chrono::seconds(10));
  ASSERT_EQ(StartAlone(scene_, node_), absl::OkStatus());
  node_.SetForceNewCluster(false);
  ASSERT_TRUE(scene_.Until([this] { return node_.ready(); }));
  vault_.SetReachable(true);
  const auto run = [this] {
    for (int turn = 0; turn < 30; ++turn) {
      scene_.Put(node_, "other", "v");
      scene_.Let(5 * kSecond);
    }
  };
  run();
  scene_.Restart(node_);
  run();
  ASSERT_EQ(Timelines().size(), 2U);
  EXPECT_EQ(Timelines().front().End().revision, revision);
  EXPECT_EQ(UndecidedRevision(), revision);

  node_.SetAbandonRevision(revision);
  scene_.Restart(node_);
  run();
  EXPECT_EQ(UndecidedRevision(), 0);
  EXPECT_EQ(archive::Existing(Timelines()).size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(Members, StaleMemberScenario, ::testing::Values(1, 3));

}  // namespace
}  // namespace kvorum::sim
