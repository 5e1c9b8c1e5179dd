#include <algorithm>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {
namespace {

bool HasFailed(const absl::Status& start) {
  return absl::IsInternal(start) || absl::StartsWith(start.message(), "--restore-from: ");
}

TEST(StartScenario, EmptyMachinesWaitForTheArchiveAndItsCluster) {
  Vault vault;
  Scene scene({.members = 1, .vault = &vault});
  ASSERT_TRUE(scene.Until([&vault] { return vault.End() > 0; }));
  Node& node = scene.AddWithJoin({.vault = &vault});
  for (const bool is_reachable : {false, true}) {
    vault.SetReachable(is_reachable);
    scene.Let(7 * kSecond);  // after exactly five, the handshake races with the idle connection's timeout
    const absl::Status status = node.Start();
    EXPECT_TRUE(absl::StrContains(status.message(), is_reachable ? "is in the archive" : "for the archive"))
        << status;
  }
}

TEST(StartScenario, ARestoreSurvivesPowerCutsAtAnyTime) {
  for (uint64_t operations = 0; operations < 90; operations += 3) {
    Vault vault;
    Scene scene({.members = 1, .vault = &vault});
    scene.ForgetHistory();  // the checkers cannot follow two clusters
    Node& old = scene.node(0);
    scene.Put(old, "k", "saved");
    ASSERT_TRUE(scene.Until([&] { return vault.End() >= old.member()->applied_index(); }));
    old.Kill(false);
    std::vector<Node*> nodes(3);
    for (Node*& node : nodes) node = &scene.AddWithJoin({.restore = &vault});
    for (Node* node : nodes) node->disk().env().StopAfter(operations);
    for (int round = 0; round < 60 && !std::ranges::all_of(nodes, &Node::ready); ++round) {
      for (Node* node : nodes) {
        const bool has_failed = node->up() ? node->ended() : HasFailed(node->Start());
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
