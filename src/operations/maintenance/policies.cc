#include "operations/maintenance/policies.h"

#include <algorithm>
#include <tuple>

#include "base/planted_bug.h"
#include "base/version.h"

namespace kvorum::maintenance {
namespace {

using cluster::Version;
using health::ClusterHealth;
using health::MemberHealth;

/// A downgrade goes one minor version down.
bool IsDowngrade(const Version& from, const Version& to) {
  return from.minor > 0 && to == Version{.major = from.major, .minor = from.minor - 1};
}

std::optional<VersionChange> DecideFirstVersion(const ClusterHealth& health,
                                                std::chrono::nanoseconds timeout) {
  const std::optional<member::MembershipForm> form = member::FormFor(health);
  if (const std::optional<Version> oldest = member::OldestRelease(health)) {
    return VersionChange{.to = oldest->Cluster(), .form = *form};
  }
  // etcd members serve no clients until the version is set, so a member that never started must not block the
  // initial version forever. But a version in a format that a member does not know stops that member.
  if (!form && health.local.leading_for < timeout) return std::nullopt;
  return VersionChange{.to = *cluster::ParseVersion(kMinClusterVersion),
                       .form = form.value_or(member::MembershipForm::kCurrent)};
}

}  // namespace

absl::StatusOr<std::optional<VersionChange>> DecideVersion(const ClusterHealth& health,
                                                           std::chrono::nanoseconds timeout) {
  const std::optional<Version> current = cluster::ParseVersion(health.version);
  if (!current) return DecideFirstVersion(health, timeout);
  const std::optional<Version> release = member::OldestRelease(health);
  if (!release) return std::nullopt;
  const Version oldest = release->Cluster();
  const member::MembershipForm form = *member::FormFor(health);
  if (!health.downgrade.enabled) {
    if (*current >= oldest || current->major != oldest.major) return std::nullopt;
    return VersionChange{.to = oldest, .form = form};
  }
  const std::optional<Version> target = cluster::ParseVersion(health.downgrade.target_version);
  if (target == current) return std::nullopt;
  if (!target || !IsDowngrade(*current, *target) || !IsDowngrade(oldest, *target)) {
    return absl::FailedPreconditionError("invalid downgrade target");
  }
  return VersionChange{.to = *target, .form = form};
}

std::optional<Version> DecideDowngradeEnd(const ClusterHealth& health) {
  const std::optional<Version> target = cluster::ParseVersion(health.downgrade.target_version);
  const auto has_arrived = [&target](const MemberHealth& member) {
    const std::optional<Version> release = member::ReleaseOf(member);
    return release && release->Cluster() == target;
  };
  return health.downgrade.enabled && std::ranges::all_of(health.members, has_arrived) ? target : std::nullopt;
}

std::optional<apply::AbilitySwitch> DecideCapabilities(const ClusterHealth& health) {
  apply::AbilitySwitch change{.abilities = cluster::KnownAbilities(),
                              .found_at = health.local.report.applied_index};
  for (const MemberHealth& member : health.members) {
    // Prefer the other member's response to its published capabilities: this member may have been running
    // etcd or an earlier release when they were published. A member that has not published yet will do so, so
    // wait for it.
    const bool has_published =
        member.is_kvorum || (member.report && member.report->log && !member.report->is_starting);
    const bool by_answer = member.answers && member.versions && has_published;
    change.abilities =
        cluster::Common(change.abilities, by_answer ? member.versions->abilities : member.abilities);
    if (by_answer) change.found_at = std::min(change.found_at, member.polled_at_index);
  }
  if (std::ranges::includes(health.abilities_in_use, change.abilities)) return std::nullopt;
  return change;
}

std::optional<identity::HistoryId> DecideHistory(const health::ClusterHealth& health,
                                                 const identity::HistoryId& replicated, uint64_t unused_id) {
  if (health.local.report.is_starting) return std::nullopt;
  identity::HistoryId history = health.local.report.history.value_or(identity::HistoryId());
  bool is_lacking = false;  // a member has skipped the last entry with the ID, as etcd and older releases do
  bool is_unknown = false;  // a member may have an unreported ID
  for (const health::MemberHealth& member : health.members) {
    if (!member.answers || member.is_outdated || !member.report || !member.report->history) {
      is_unknown = is_unknown || !member.client_urls.empty();
    } else if (!member.report->history->is_committed()) {
      history = identity::Adopt(history, *member.report->history);
      is_lacking = is_lacking ||
                   (!member.report->is_starting && member.report->applied_index >= member.polled_at_index);
    } else if (member.report->leader == health.local.id) {
      history = identity::Adopt(history, *member.report->history);
    } else {
      is_unknown = true;
    }
  }
  if (history.is_committed() ? history == replicated && !is_lacking : is_unknown) return std::nullopt;
  if (!history.is_committed())
    history = {.value = unused_id, .parent = history.parent, .source = history.source};
  return history;
}

std::optional<MemberId> DecideSuccessor(const ClusterHealth& health) {
  const auto rank = [](const MemberHealth& member) {
    return std::tuple(!member.report || member.is_healthy(), member.profile().leader_priority,
                      member.connected_for);
  };
  const MemberHealth* best = nullptr;
  for (const MemberHealth& member : health.members) {
    if (member.id == health.local.id || !member.votes() || !member.connected_for) continue;
    if (best == nullptr || rank(member) > rank(*best)) best = &member;
  }
  if (!health.local.leading_for || best == nullptr) return std::nullopt;
  return best->id;
}

std::optional<MemberId> DecideStalledLeaderSuccessor(const ClusterHealth& health,
                                                     std::chrono::nanoseconds election_timeout) {
  constexpr int kClearlyQuicker = 4;
  const health::Stall& own = health.local.report.stall;
  if (!health.local.leading_for || own.time < election_timeout) return std::nullopt;
  if (IsPlanted(PlantedBug::kStalledLeaderStays)) return std::nullopt;
  // Voting requires a write to the WAL.
  const auto can_vote = [&](const MemberHealth& member) {
    return member.id == health.local.id ? own.part != health::Stall::Part::kLog : member.is_healthy();
  };
  if (!health.IsQuorum(can_vote)) return std::nullopt;
  // Members that run etcd or an earlier release do not report stalls.
  const auto slowness = [election_timeout](const MemberHealth& member) {
    return member.report && member.report->log ? member.report->stall.recent_max : election_timeout;
  };
  const MemberHealth* best = nullptr;
  for (const MemberHealth& member : health.members) {
    if (member.id == health.local.id || !member.votes() || !member.is_healthy() || !member.connected_for)
      continue;
    // A starting member is idle and so only looks fast. A transfer to such a member would block writes in
    // vain.
    if (member.report && member.report->is_starting) continue;
    if (best == nullptr || slowness(member) < slowness(*best)) best = &member;
  }
  if (best == nullptr || kClearlyQuicker * slowness(*best) > own.time) return std::nullopt;
  return best->id;
}

bool ShouldResign(const ClusterHealth& health, std::chrono::nanoseconds election_timeout) {
  constexpr int kTimeoutsToWait = 4;
  return health.local.leading_for && health.IsQuorum([&](const MemberHealth& member) {
    const bool is_starved = member.progress && member.progress->is_heard &&
                            member.progress->behind_for > kTimeoutsToWait * election_timeout;
    const bool is_quick = member.report && member.report->log && !member.report->is_stalled_or_resyncing() &&
                          member.report->stall.time < election_timeout / 2;
    return member.id != health.local.id && is_starved && is_quick;
  });
}

std::optional<health::Alarm> DecideDisarm(const ClusterHealth& health) {
  const auto found = std::ranges::find(health.alarms, true, &health::Alarm::is_member_removed);
  return found == health.alarms.end() ? std::nullopt : std::optional(*found);
}

}  // namespace kvorum::maintenance
