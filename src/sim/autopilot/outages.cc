#include "sim/autopilot/outages.h"

#include <algorithm>
#include <utility>

#include "node/health/summary.h"

namespace kvorum::sim {
namespace {

constexpr Instant kOutageSecond = 1'000'000'000;
/// The time to detect a fault that leaves the process running.
constexpr Instant kTimeToNotice = 6 * kOutageSecond;
/// What docs/guide/cluster.md allows beyond --replace-after and --promote-after.
constexpr Instant kTimeToReplace = 15 * kOutageSecond;
/// Longer than the cluster may be unavailable.
constexpr Instant kStopTime = 13 * kOutageSecond;
constexpr Instant kForever = 1'000 * kOutageSecond;

}  // namespace

void Outages::Later(Instant delay, std::function<void()> step) {
  scheduler_.After(delay, [this, outage = outage_, step = std::move(step)] {
    if (outage == outage_ && !is_over_) step();
  });
}

void Outages::Begin() {
  const auto is_ready = [](const Node* node) { return node->ready(); };
  if (is_removing_ || !fleet_.Ailments().empty() || !std::ranges::all_of(stage_.present(), is_ready))
    return Later(kOutageSecond, [this] { Begin(); });
  if (outage_ == 0) progress_.Begin(kTimeToNotice);
  Later(scheduler_.Between(2 * kOutageSecond, 4 * kOutageSecond),
        [this] { scheduler_.chance().OneIn(1, 5) ? SeparateFollowers() : Strike(); });
}

void Outages::End() {
  if (victim_ != nullptr) Repair();
  is_over_ = true;
}

Node& Outages::AnyMember(bool voter) {
  std::vector<Node*> nodes;
  for (const cluster::Member& member : fleet_.members()) {
    Node* const node = fleet_.MachineOf(member.id);
    if (member.votes() == voter && !node->profile().is_replica) nodes.push_back(node);
  }
  return *nodes.at(scheduler_.chance().Below(nodes.size()));
}

void Outages::Strike() {
  const Plan::Autopilot& plan = stage_.plan().autopilot;
  victim_ = &AnyMember(true);
  failed_at_ = scheduler_.now();
  due_ = failed_at_ + plan.replace_after + plan.promote_after + kTimeToReplace;
  const auto kind = static_cast<Kind>(scheduler_.chance().Below(static_cast<uint64_t>(Kind::kFullLink) + 1));
  Break(kind);
  // A member in a crash loop is healthy between crashes.
  const bool is_down = kind == Kind::kPowerOff || kind == Kind::kKilled;
  const uint64_t extra_fault = kind == Kind::kCrashLoop ? 3 : scheduler_.chance().Below(3);
  if (is_down && scheduler_.chance().OneIn(1, 2)) {
    Later(scheduler_.Between(0, 4 * kOutageSecond), [this] { RemoveAnotherVoter(); });
  } else if (extra_fault == 0) {
    Node& standby = AnyMember(false);  // compilers differ in which argument draws first
    Later(plan.replace_after + scheduler_.Between(-kOutageSecond, 3 * kOutageSecond),
          [this, &standby] { StopTemporarily(standby); });
  } else if (extra_fault == 1) {
    const Instant first = is_down ? 0 : kTimeToNotice;
    Later(first + scheduler_.Between(0, 4 * kOutageSecond), [this] { StopMemberIfSafe(); });
  } else if (extra_fault == 2) {
    Later(2 * kTimeToNotice, [this] { CheckStatus(); });
  }
  Later(2 * kTimeToNotice + 2 * kOutageSecond, [this] { AwaitReplacement(); });
}

/// The followers still acknowledge the leader's entries, but could not elect a new leader.
void Outages::SeparateFollowers() {
  std::vector<Node*> followers;
  for (const cluster::Member& member : fleet_.members()) {
    Node* const node = fleet_.MachineOf(member.id);
    if (member.votes() && !node->member()->status().is_leader) followers.push_back(node);
  }
  stage_.Say("the followers cannot reach each other");
  for (Node* from : followers) {
    for (Node* to : followers) {
      if (from != to) stage_.network().Cut(from->host(), to->host());
    }
  }
  Later(2 * kTimeToNotice,
        [this] { scheduler_.chance().OneIn(1, 2) ? StopMemberIfSafe() : RemoveAnotherVoter(); });
  Later(3 * kTimeToNotice + kStopTime, [this] {
    ++outage_;
    stage_.network().HealAll();
    Later(kTimeToNotice, [this] { Begin(); });
  });
}

void Outages::Break(Kind kind) {
  constexpr std::string_view kDescriptions[] = {
      "is switched off", "has ended",  "crashes in a loop", "is frozen",          "has a disk that hangs",
      "is cut off",      "is refused", "hears nobody",      "is heard by nobody", "has a full link"};
  stage_.Say("{}{} {}, for good", victim_->name(),
             victim_->member()->status().is_leader ? ", the leader," : "",
             kDescriptions[static_cast<size_t>(kind)]);
  switch (kind) {
    case Kind::kPowerOff:
    case Kind::kKilled:
      stage_.Kill(*victim_, kind == Kind::kPowerOff);
      return stage_.KeepDown(*victim_, kForever);
    case Kind::kCrashLoop:
      return Crash();
    case Kind::kFrozen:
      return victim_->Pause();
    case Kind::kDiskHangs:
      return victim_->disk().Hang(true);
    case Kind::kRefusals:
      return CutOff(true, true, Network::Trouble::kRefuses);
    case Kind::kFullLink:
      return CutOff(true, true, Network::Trouble::kIsFull);
    default:
      return CutOff(kind != Kind::kDropsOutbound, kind != Kind::kDropsInbound, Network::Trouble::kDrops);
  }
}

void Outages::CutOff(bool in, bool out, Network::Trouble trouble) {
  for (Node* other : stage_.present()) {
    if (in && other != victim_) stage_.network().Cut(other->host(), victim_->host(), trouble);
    if (out && other != victim_) stage_.network().Cut(victim_->host(), other->host(), trouble);
  }
}

/// The victim never runs long enough to count as stable.
void Outages::Crash() {
  stage_.Shut(*victim_, scheduler_.Between(0, kOutageSecond));
  Later(kOutageSecond, [this] { Crash(); });
}

void Outages::StopTemporarily(Node& node) {
  stage_.Kill(node, scheduler_.chance().OneIn(1, 2));
  stage_.KeepDown(node, kStopTime);
  due_ += kStopTime + stage_.plan().autopilot.replace_after;
}

void Outages::CheckStatus() {
  status_.Query([this, victim = victim_](const health::ClusterHealth& view) {
    if (is_over_) return;
    if (view.service() != health::ClusterHealth::Service::kAvailable)
      stage_.violations().push_back(health::Summary(view));
    for (const health::MemberHealth& member : view.members) {
      if (view.IsHealthy(member) == (member.id != victim->id())) continue;
      stage_.violations().push_back(fmt::format("the status calls {} {}", member.label(),
                                                health::Describe(health::StateOf(view, member))));
    }
  });
}

void Outages::StopMemberIfSafe() {
  status_.Query([this, outage = outage_](const health::ClusterHealth& view) {
    std::vector<Node*> allowed;
    for (const health::MemberHealth& other : view.members) {
      if (outage == outage_ && !is_over_ && fleet_.MachineOf(other.id) != victim_ && view.MayStop(other))
        allowed.push_back(fleet_.MachineOf(other.id));
    }
    if (allowed.empty()) return;
    // Stopping the leader is the hardest case.
    const auto leader = std::ranges::find_if(
        allowed, [](Node* node) { return node->member() != nullptr && node->member()->status().is_leader; });
    StopTemporarily(leader != allowed.end() ? **leader : *allowed[scheduler_.chance().Below(allowed.size())]);
  });
}

void Outages::RemoveAnotherVoter() {
  Node* node = victim_;
  while (node == victim_) node = &AnyMember(true);
  is_removing_ = true;
  due_ += kTimeToReplace + stage_.plan().autopilot.promote_after;
  machines_.RemoveAndWipe(*node, [this] { is_removing_ = false; });
}

void Outages::AwaitReplacement() {
  const auto is_good_voter = [this](const cluster::Member& member) {
    return member.votes() && member.id != victim_->id();
  };
  const auto good = static_cast<uint32_t>(std::ranges::count_if(fleet_.members(), is_good_voter));
  if (good >= stage_.plan().autopilot.voters && !is_removing_) {
    Repair();
    return Begin();
  }
  if (scheduler_.now() < due_) return Later(kOutageSecond / 4, [this] { AwaitReplacement(); });
  stage_.violations().push_back(fmt::format("{} is not replaced within {} s", victim_->name(),
                                            (scheduler_.now() - failed_at_) / kOutageSecond));
  scheduler_.Stop();
}

void Outages::Repair() {
  Node& victim = *std::exchange(victim_, nullptr);
  ++outage_;
  stage_.Say("{} is mended", victim.name());
  stage_.network().HealAll();
  stage_.KeepDown(victim, 0);
  victim.Resume();
  victim.disk().Hang(false);
}

}  // namespace kvorum::sim
