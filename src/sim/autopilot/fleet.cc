#include "sim/autopilot/fleet.h"

#include <algorithm>

#include "operations/maintenance/membership_policy.h"

namespace kvorum::sim {
namespace {

constexpr Instant kOneSecond = 1'000'000'000;

}  // namespace

void Fleet::Build() {
  const Plan::Autopilot& plan = stage_.plan().autopilot;
  Random& chance = scheduler_.chance();
  // One member's flags must have no effect.
  const uint64_t odd_one =
      stage_.plan().members < 3 ? UINT64_MAX : chance.Below(stage_.plan().members + plan.replicas + 1);
  for (uint64_t i = 0; i < stage_.plan().members + plan.replicas; ++i) {
    // Not among the arguments: compilers evaluate those in different orders.
    const Instant start = scheduler_.Between(0, 4 * kOneSecond);
    health::Profile profile{
        .zone = fmt::format("z{}", chance.Below(plan.zones)),
        .leader_priority = plan.priorities == 1 ? 1 : static_cast<uint32_t>(chance.Below(plan.priorities)),
        .is_replica = i >= stage_.plan().members};
    SetFlags(profile, i == odd_one);
    Node& node = stage_.AddJoiner(NewUrl(), std::move(profile), start);
    if (node.profile().is_replica) node.host().SetDistance(plan.replica_distance);
  }
  check_.Begin();
  if (plan.needs_init) InitUntilBootstrapped();
}

void Fleet::SetFlags(health::Profile& profile, bool are_odd) const {
  const Plan::Autopilot& plan = stage_.plan().autopilot;
  const auto differs = [&] { return are_odd && scheduler_.chance().OneIn(1, 2); };
  profile.voters = differs() ? 1 : plan.voters;
  profile.are_voters_given = true;
  profile.maintains_space = !differs();
  profile.retention = differs() ? kOneSecond : 0;
  profile.quota_bytes = differs() ? plan.quota_bytes / 16 : plan.quota_bytes;
}

void Fleet::InitUntilBootstrapped() {
  if (!check_.members().empty()) return;
  stage_.Any().Init();
  scheduler_.After(2 * kOneSecond, [this] { InitUntilBootstrapped(); });
}

void Fleet::Strike() {
  const uint64_t fault = scheduler_.chance().Below(9);
  if (fault < 2) {
    Node& node = fault == 0 ? *stage_.present().front() : stage_.Any();
    if (MayLoseData(node)) Wipe(node);
    return;
  }
  // The list of machines is fixed until the cluster is bootstrapped.
  if (check_.members().empty()) return;
  switch (fault) {
    case 2:
      return Lose();
    case 3:
      return Clone();
    case 4:
      return Readdress({&stage_.Any()});
    case 5:
      return Readdress(stage_.present());
    case 6:
      return RebootInTurn(stage_.present());
    case 7:
      return LoadSlowly();
    default:
      return RemoveLearner();
  }
}

/// No leader can be elected once half of the voters have lost their data. During a membership change, either
/// set of voters may count. During the bootstrap, one initial member briefly has the only copy.
bool Fleet::MayLoseData(const Node& node) const {
  const std::vector<cluster::Member>& members = check_.members();
  if (members.empty()) return !has_lost_ && std::ranges::count_if(stage_.present(), &Node::has_run) != 1;
  const auto is_lost = [&](const cluster::Member& member) {
    const Node* const machine = check_.MachineOf(member.id);
    return member.votes() && (machine == nullptr || machine == &node || check_.IsRemovalRequested(*machine));
  };
  return !check_.AreVotersChanging() && 2 * std::ranges::count_if(members, is_lost) <
                                            std::ranges::count_if(members, &cluster::Member::votes);
}

void Fleet::Wipe(Node& node) {
  stage_.Say("{} is emptied", node.name());
  has_lost_ = true;
  stage_.Shut(node, scheduler_.Between(0, 4 * kOneSecond));
  check_.OnWiped(node);
  node.Wipe();
}

void Fleet::Lose() {
  Node& node = stage_.Any();
  if (!MayLoseData(node)) return;
  Wipe(node);
  stage_.Retire(node);
  stage_.AddJoiner(NewUrl(), node.profile(), scheduler_.Between(0, 10 * kOneSecond));
}

void Fleet::Clone() {
  Node& original = stage_.Any();
  if (!original.published() || original.terminating() || check_.IsRemovalRequested(original)) return;
  // Two members with deviating flags could be a majority, whose flags would take effect.
  health::Profile profile = original.profile();
  SetFlags(profile, /*are_odd=*/false);
  Node& clone = stage_.AddJoiner(NewUrl(), profile, 0);
  clone.PutImage(original.TakeImage());
  stage_.Say("{} has a copy of the files of {}", clone.name(), original.name());
  // A clone differs from a member that has moved only while the original is reachable.
  stage_.Retire(clone);
  clone.Rehearse();
  clone.Start([this, &original, began = scheduler_.now()](const absl::Status& status) {
    const bool is_heard = check_.IsHealthySince(original, began) &&
                          stage_.plan().network.lookup_fails_one_in == 0 && stage_.plan().reset_every == 0;
    if (is_heard && !absl::IsFailedPrecondition(status))
      stage_.violations().push_back("a clone is not refused");
  });
  scheduler_.After(4 * kOneSecond, [&clone] { clone.Kill(/*power_cut=*/true); });
}

void Fleet::Readdress(const std::vector<Node*>& nodes) {
  std::vector<std::string> urls;
  urls.reserve(nodes.size());
  // Sometimes the machines swap addresses.
  const bool shuffles = nodes.size() > 1 && scheduler_.chance().OneIn(1, 2);
  for (size_t i = 0; i < nodes.size(); ++i)
    urls.push_back(shuffles ? nodes[(i + 1) % nodes.size()]->peer_urls().front() : NewUrl());
  for (size_t i = 0; i < nodes.size(); ++i) {
    stage_.Say("{} moves to {}", nodes[i]->name(), urls[i]);
    stage_.Shut(*nodes[i], scheduler_.Between(0, 4 * kOneSecond));
    nodes[i]->SetPeerUrls({urls[i]});
  }
}

void Fleet::RebootInTurn(std::vector<Node*> nodes) {
  if (nodes.empty() || is_over_) return;
  Node& node = *nodes.front();
  nodes.erase(nodes.begin());
  stage_.Say("{} is rebooted", node.name());
  node.Terminate();
  scheduler_.After(scheduler_.Between(2 * kOneSecond, 6 * kOneSecond),
                   [this, nodes = std::move(nodes)] { RebootInTurn(nodes); });
}

Node* Fleet::AnyLearner() {
  std::vector<Node*> learners;
  for (const cluster::Member& member : check_.members()) {
    Node* const node = check_.MachineOf(member.id);
    if (!member.votes() && node != nullptr && node->member() != nullptr) learners.push_back(node);
  }
  return learners.empty() ? nullptr : learners[scheduler_.chance().Below(learners.size())];
}

/// Stalls a learner's apply thread, as a large snapshot would.
void Fleet::LoadSlowly() {
  Node* const node = AnyLearner();
  if (node == nullptr) return;
  stage_.Say("{} applies nothing for a long time", node->name());
  node->HangApply(true);
  scheduler_.After(maintenance::kRemoveAfterFactor * stage_.plan().autopilot.replace_after + 10 * kOneSecond,
                   [node, start = node->starts()] {
                     if (node->starts() == start && node->up()) node->HangApply(false);
                   });
}

void Fleet::RemoveLearner() {
  Node* const node = AnyLearner();
  Node& asked = stage_.Any();
  if (node == nullptr || !asked.published() || !MayLoseData(*node)) return;
  stage_.Say("a person removes {}", node->name());
  check_.OnRemovalRequested(*node);
  asked.member()->membership().Remove(node->id(), MonotonicTime::max(), [](const auto&) {});
}

void Fleet::RemoveAndWipe(Node& node, std::function<void()> done) {
  if (is_over_) return;
  if (check_.IsRemoved(node.id())) {
    Wipe(node);
    return done();
  }
  if (Node& asked = stage_.Any(); asked.published()) {
    stage_.Say("a person asks {} to remove {}", asked.name(), node.name());
    check_.OnRemovalRequested(node);
    asked.member()->membership().Remove(node.id(), MonotonicTime::max(), [](const auto&) {});
  }
  scheduler_.After(2 * kOneSecond, [this, &node, done = std::move(done)] { RemoveAndWipe(node, done); });
}

void Fleet::End() {
  is_over_ = true;
  for (Node* node : stage_.present()) {
    if (node->up()) node->HangApply(false);
  }
  // A requested removal may still be committed.
  scheduler_.After(15 * kOneSecond, [this] {
    for (Node* node : stage_.present()) {
      if (check_.IsRemovalRequested(*node) && check_.IsRemoved(node->id())) Wipe(*node);
    }
    is_tidy_ = true;
  });
}

}  // namespace kvorum::sim
