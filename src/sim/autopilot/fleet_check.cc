#include "sim/autopilot/fleet_check.h"

#include <algorithm>

namespace kvorum::sim {
namespace {

constexpr Instant kPollInterval = 50'000'000;
/// A machine that has been reachable for this long must not count as dead.
constexpr Instant kCertainlyAliveAfter = 10'000'000'000;

size_t VotersOf(const std::vector<cluster::Member>& members) {
  return static_cast<size_t>(std::ranges::count_if(members, &cluster::Member::votes));
}

}  // namespace

void FleetCheck::Begin() {
  Poll();
  stage_.scheduler().After(kPollInterval, [this] { Begin(); });
}

Node* FleetCheck::MachineOf(MemberId id) const {
  const auto found = std::ranges::find(stage_.present(), id, &Node::id);
  return found == stage_.present().end() || lost_.contains(id) ? nullptr : *found;
}

void FleetCheck::OnWiped(const Node& node) {
  lost_.insert(node.id());
  removals_by_node_.erase(&node);
}

bool FleetCheck::AreVotersChanging() const {
  const auto has_decided = [](Node* node) {
    const auto is_step = [](const std::string& text) {
      return text.starts_with("promoting") || text.starts_with("demoting");
    };
    return node->up() &&
           std::ranges::any_of(node->running()->health().Current().local.report.activities, is_step);
  };
  return stage_.recorder().last_conf_change() > seen_ || std::ranges::any_of(stage_.present(), has_decided);
}

bool FleetCheck::IsUnhealthy(Node& node) const {
  const auto is_cut = [&](const Node* other) {
    return !stage_.network().Passes(node.host(), other->host()) ||
           !stage_.network().Passes(other->host(), node.host());
  };
  return node.member() == nullptr || std::ranges::any_of(stage_.present(), is_cut);
}

bool FleetCheck::IsHealthySince(Node& node, Instant time) const {
  const auto unhealthy = unhealthy_at_.find(&node);
  return !IsUnhealthy(node) && (unhealthy == unhealthy_at_.end() || unhealthy->second < time);
}

void FleetCheck::Poll() {
  for (Node* node : stage_.present()) {
    if (IsUnhealthy(*node)) unhealthy_at_[node] = stage_.scheduler().now();
    if (!node->up()) continue;
    const member::Member& member = *node->running();
    if (cluster_ == ClusterId(0)) cluster_ = member.cluster_id();
    if (cluster_ != member.cluster_id()) return Fail("{} runs in a second cluster", node->name());
    if (const auto removal = removals_by_node_.find(node); removal != removals_by_node_.end() &&
                                                           removal->second != node->id() &&
                                                           removed_.contains(removal->second))
      return Fail("{} was removed by a person, and has joined again", node->name());
    const Plan& plan = stage_.plan();
    const settings::Settings recorded = member.cluster().settings();
    for (const auto& [name, usual] : {std::pair(settings::kQuota, plan.autopilot.quota_bytes),
                                      {settings::kRetention, plan.retention.Encode()},
                                      {settings::kAutoMaintenance, 1}}) {
      if (recorded.Find(name) != nullptr && recorded.Number(name) != usual)
        return Fail("one member's flag has set {} to {}", name, recorded.Number(name));
    }
    if (node->published() && member.applied_index() > seen_) {
      seen_ = member.applied_index();
      Follow(member.cluster());
    }
  }
}

void FleetCheck::Follow(const cluster::Cluster& cluster) {
  const std::vector<cluster::Member> before = std::exchange(members_, cluster.members());
  // A dead voter makes way for a standby, and an even number of voters is of no use.
  const auto was_standby = [this](const cluster::Member& other) {
    const Node* const node = MachineOf(other.id);
    return !other.votes() && (node == nullptr || !node->profile().is_replica);
  };
  const bool may_shrink =
      VotersOf(before) % 2 == 0 || std::ranges::any_of(before, was_standby) || !requested_removals_.empty();
  if (VotersOf(members_) + (may_shrink ? 1 : 0) <
      std::min<size_t>(VotersOf(before), stage_.plan().autopilot.voters))
    return Fail("the cluster goes from {} to {} voters", VotersOf(before), VotersOf(members_));
  for (const cluster::Member& member : members_) {
    const Node* const node = MachineOf(member.id);
    if (member.votes() && node != nullptr && node->profile().is_replica)
      return Fail("the replica {} votes", node->name());
  }
  for (const cluster::Member& member : before) {
    if (!cluster.IsRemoved(member.id)) continue;
    const Node* const node = MachineOf(member.id);
    if (!cluster.IsReplaced(member.id)) {
      removed_.insert(member.id);
      if (!requested_removals_.contains(member.id))
        return Fail("{} is removed for good, although nobody asked for it", member.name);
    } else if (node != nullptr && stage_.scheduler().now() > unhealthy_at_[node] + kCertainlyAliveAfter) {
      return Fail("{} is removed as dead, although it runs", member.name);
    }
  }
}

std::string FleetCheck::Ailments() const {
  std::string problems;
  if (members_.size() != stage_.present().size())
    problems += fmt::format(" {} members on {} machines;", members_.size(), stage_.present().size());
  if (VotersOf(members_) != stage_.plan().autopilot.voters)
    problems += fmt::format(" {} voters;", VotersOf(members_));
  for (const cluster::Member& member : members_) {
    Node* const node = MachineOf(member.id);
    if (node == nullptr || !node->published() || node->peer_urls() != member.peer_urls) {
      problems += fmt::format(" {} is not where the cluster has it;", member.name);
    } else if (node->running()->database().quota_bytes() != stage_.plan().autopilot.quota_bytes) {
      problems += fmt::format(" {} does not have the cluster's quota;", member.name);
    } else if (node->running()->database().sizes().in_use_bytes > stage_.plan().autopilot.quota_bytes ||
               !node->running()->alarms().empty()) {
      problems += fmt::format(" {} is over its quota;", member.name);
    }
  }
  return problems.empty() ? PlacementProblems() : problems;
}

std::string FleetCheck::PlacementProblems() const {
  std::set<std::string> zones;
  std::set<std::string> zones_with_votes;
  uint32_t highest = 0;
  uint32_t of_leader = 0;
  for (const cluster::Member& member : members_) {
    Node& node = *MachineOf(member.id);
    if (!node.profile().is_replica) zones.insert(node.profile().zone);
    if (!member.votes()) continue;
    zones_with_votes.insert(node.profile().zone);
    highest = std::max(highest, node.profile().leader_priority);
    if (node.running()->status().is_leader) of_leader = node.profile().leader_priority;
  }
  if (zones != zones_with_votes) return " a zone has no voter;";
  return of_leader == highest ? "" : " the leader does not have the highest priority;";
}

}  // namespace kvorum::sim
