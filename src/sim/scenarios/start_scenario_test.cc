#include <algorithm>

#include "absl/strings/match.h"
#include "base/check.h"
#include "gtest/gtest.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {
namespace {

/// The database of `old`, with the founder as its only member.
std::unique_ptr<backend::MemoryBackend> Restored(Node& old, const bootstrap::Place& place) {
  std::unique_ptr<backend::MemoryBackend> database = old.CopyDatabase();
  cluster::Cluster members(place.id, place.cluster, database.get());
  KVORUM_CHECK(members.Load().ok());
  const backend::AppliedPosition position = database->applied();
  database->BeginEntry();
  members.RemoveMember(old.id(), cluster::Cluster::Persist::kYes);
  members.AddMember(place.members.front(), cluster::Cluster::Persist::kYes);
  const raft::ConfState voters{.voters = {raft::NodeId(place.id.value())}};
  database->Put(backend::Bucket::kMeta, "confState", Bytes::Copy(cluster::ToJson(voters)));
  database->EndEntry(position);
  database->CommitNow();
  return database;
}

TEST(StartScenario, EmptyMachinesWaitForTheArchiveAndItsCluster) {
  Vault vault;
  Scene scene({.members = 1, .vault = &vault});
  ASSERT_TRUE(scene.Until([&vault] { return vault.End() > 0; }));
  Node& node = scene.AddWithJoin({.vault = &vault});
  for (const bool is_reachable : {false, true}) {
    vault.SetReachable(is_reachable);
    scene.Let(5 * kSecond);
    EXPECT_TRUE(
        absl::StrContains(node.Start().message(), is_reachable ? "is in the archive" : "for the archive"));
  }
}

TEST(StartScenario, ARestoreSurvivesPowerCutsAtAnyTime) {
  for (uint64_t operations = 0; operations < 60; operations += 3) {
    Scene scene(1);
    scene.ForgetHistory();  // of two clusters
    Node& old = scene.node(0);
    scene.Put(old, "k", "saved");
    scene.Let(kSecond);
    old.Kill(false);
    std::vector<Node*> nodes(3);
    for (Node*& node : nodes)
      node = &scene.AddWithJoin({.restore = std::bind_front(&Restored, std::ref(old))});
    for (Node* node : nodes) node->disk().env().StopAfter(operations);
    for (int round = 0; round < 60 && !std::ranges::all_of(nodes, &Node::ready); ++round) {
      for (Node* node : nodes) {
        const bool has_failed = node->up() ? node->ended() : absl::IsInternal(node->Start());
        if (has_failed || round == 20) node->Kill(/*power_cut=*/true);
      }
      scene.Let(kSecond / 2);
    }
    for (Node* node : nodes) {
      ASSERT_TRUE(node->ready()) << operations << ": " << (node->up() ? node->fatal() : node->Start());
      EXPECT_EQ(scene.Get(*node, "k", /*serializable=*/true), "saved") << operations;
    }
  }
}

}  // namespace
}  // namespace kvorum::sim
