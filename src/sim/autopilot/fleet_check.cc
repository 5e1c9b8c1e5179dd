#include "sim/autopilot/fleet_check.h"

#include <algorithm>

namespace kvorum::sim {
namespace {

constexpr Instant kLookInterval = 50'000'000;
/// A machine that has been reachable for this long must not count as dead.
constexpr Instant kPlainlyAlive = 10'000'000'000;

size_t VotersOf(const std::vector<cluster::Member>& members) {
  return static_cast<size_t>(std::ranges::count_if(members, &cluster::Member::votes));
}

}  // namespace

void FleetCheck::Begin() {
  Look();
  stage_.scheduler().After(kLookInterval, [this] { Begin(); });
}

Node* FleetCheck::MachineOf(MemberId id) const {
  const auto found = std::ranges::find(stage_.present(), id, &Node::id);
  return found == stage_.present().end() || lost_.contains(id) ? nullptr : *found;
}

void FleetCheck::OnWiped(const Node& node) {
  lost_.insert(node.id());
  banned_.erase(&node);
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

bool FleetCheck::IsTroubled(Node& node) const {
  const auto is_cut = [&](const Node* other) {
    return !stage_.network().Passes(node.host(), other->host()) ||
           !stage_.network().Passes(other->host(), node.host());
  };
  return node.member() == nullptr || std::ranges::any_of(stage_.present(), is_cut);
}

bool FleetCheck::IsWellSince(Node& node, Instant time) const {
  const auto troubled = troubled_at_.find(&node);
  return !IsTroubled(node) && (troubled == troubled_at_.end() || troubled->second < time);
}

void FleetCheck::Look() {
  for (Node* node : stage_.present()) {
    if (IsTroubled(*node)) troubled_at_[node] = stage_.scheduler().now();
    if (!node->up()) continue;
    const member::Member& member = *node->running();
    if (cluster_ == ClusterId(0)) cluster_ = member.cluster_id();
    if (cluster_ != member.cluster_id()) return Fail("{} runs in a second cluster", node->name());
    if (const auto ban = banned_.find(node);
        ban != banned_.end() && ban->second != node->id() && removed_.contains(ban->second))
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
  const auto was_standby = [this](const cluster::Member& one) {
    const Node* const node = MachineOf(one.id);
    return !one.votes() && (node == nullptr || !node->profile().is_replica);
  };
  const bool may_shrink =
      VotersOf(before) % 2 == 0 || std::ranges::any_of(before, was_standby) || !bans_.empty();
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
      if (!bans_.contains(member.id))
        return Fail("{} is removed for good, although nobody asked for it", member.name);
    } else if (node != nullptr && stage_.scheduler().now() > troubled_at_[node] + kPlainlyAlive) {
      return Fail("{} is removed as dead, although it runs", member.name);
    }
  }
}

std::string FleetCheck::Ailments() const {
  std::string what;
  if (members_.size() != stage_.present().size())
    what += fmt::format(" {} members on {} machines;", members_.size(), stage_.present().size());
  if (VotersOf(members_) != stage_.plan().autopilot.voters)
    what += fmt::format(" {} voters;", VotersOf(members_));
  for (const cluster::Member& member : members_) {
    Node* const node = MachineOf(member.id);
    if (node == nullptr || !node->published() || node->peer_urls() != member.peer_urls) {
      what += fmt::format(" {} is not where the cluster has it;", member.name);
    } else if (node->running()->database().quota_bytes() != stage_.plan().autopilot.quota_bytes) {
      what += fmt::format(" {} does not have the cluster's quota;", member.name);
    } else if (node->running()->database().sizes().in_use_bytes > stage_.plan().autopilot.quota_bytes ||
               !node->running()->alarms().empty()) {
      what += fmt::format(" {} is over its quota;", member.name);
    }
  }
  return what.empty() ? PlacementAilments() : what;
}

std::string FleetCheck::PlacementAilments() const {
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
