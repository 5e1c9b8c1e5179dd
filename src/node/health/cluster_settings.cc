#include "node/health/cluster_settings.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "store/settings/descriptors.h"
#include "store/settings/quota_rules.h"

namespace kvorum::health {
namespace {

using settings::DescriptorOf;
using settings::Origin;
using settings::Settings;

bool IsFresh(const MemberHealth& member) { return member.answers && !member.is_outdated; }

/// The leader may admit a member long before that member starts.
bool HasRun(const MemberHealth& member) { return !member.client_urls.empty() || member.answers; }

bool MayVote(const ClusterHealth& health, const MemberHealth& member) {
  return (member.votes() && member.profile().is_fit_to_vote()) ||
         (health.runs_itself() && !member.profile().is_replica);
}

/// The flags that a member follows while the members do not agree.
settings::Flags OwnFlags(const ClusterHealth& health) {
  const Profile& own = health.local.report.profile;
  return {
      .quota_bytes = own.quota_bytes, .retention = own.retention, .auto_maintenance = own.maintains_space};
}

/// A flag that etcd does not report is assumed to equal the observer's.
settings::Flags ReportedFlags(const ClusterHealth& health, const MemberHealth& member) {
  settings::Flags flags;
  if (member.versions) flags.peer_encryption = member.versions->abilities.contains(cluster::kPeerEncryption);
  // Without a report, a member of this release could be mistaken for etcd.
  const bool is_etcd = member.versions && member.versions->kvorum.empty();
  if (!member.report && !is_etcd) return flags;
  const Profile& profile = member.profile();
  const settings::Flags own = OwnFlags(health);
  flags.auto_maintenance = profile.maintains_space;
  flags.voters = profile.are_voters_given ? profile.voters : 0;
  flags.retention = profile.is_reported ? profile.retention : own.retention;
  if (profile.quota_bytes != 0) {
    flags.quota_bytes = profile.quota_bytes;
  } else if (member.report && member.report->quota_bytes != 0) {
    // etcd's status has only the quota that the member enforces, which is its flag.
    flags.quota_bytes = std::max(member.report->quota_bytes, settings::kUnlimited);
  } else {
    flags.quota_bytes = own.quota_bytes;
  }
  return flags;
}

std::optional<int64_t> AgreedEncryption(const ClusterHealth& health) {
  // Only fresh answers change a recorded value. Otherwise each change, which makes all answers outdated,
  // could bring the old value back.
  const bool is_recorded = health.settings.Find(settings::kPeerEncryption) != nullptr;
  bool is_known = !health.members.empty();
  for (const MemberHealth& member : health.members) {
    const std::optional<int64_t> flag = FlagOf(health, member, settings::kPeerEncryption);
    if (flag == 0) return 0;
    // A missing capability proves nothing: the observer may have run etcd when it was published.
    const cluster::Abilities& last_known = member.versions ? member.versions->abilities : member.abilities;
    if (!flag && HasRun(member) && (is_recorded || !last_known.contains(cluster::kPeerEncryption)))
      is_known = false;
  }
  return is_known ? std::optional<int64_t>(1) : std::nullopt;
}

/// Members that ran etcd or an earlier release have skipped entries, and a new member has not replayed them.
const Settings& Newest(const ClusterHealth& health) {
  const Settings* newest = &health.settings;
  for (const MemberHealth& member : health.members) {
    if (member.report && member.report->settings.version > newest->version) newest = &member.report->settings;
  }
  return *newest;
}

std::optional<settings::Value> Reconcile(const ClusterHealth& health, std::string_view name) {
  const settings::Value* const recorded = Newest(health).Find(name);
  const std::optional<int64_t> flag = AgreedFlag(health, name);
  const bool is_voters = DescriptorOf(name).origin == Origin::kAutopilotFlags;
  if (is_voters && !health.runs_itself())
    return recorded == nullptr ? std::nullopt : std::optional(*recorded);
  const bool has_lapsed = recorded != nullptr && !recorded->is_by_command && OwnFlag(health, name) &&
                          !RemainingFlag(health, name, recorded);
  if (recorded != nullptr && !has_lapsed && (!flag || flag == recorded->flag)) return *recorded;
  const auto has_only_the_default = [&](const MemberHealth& member) {
    return MayVote(health, member) && FlagOf(health, member, name) == flag &&
           std::ranges::contains(member.profile().absent_flags, name);
  };
  if (recorded != nullptr && recorded->is_by_command &&
      std::ranges::any_of(health.members, has_only_the_default))
    return settings::Value{.number = recorded->number,
                           .is_by_command = true,
                           .flag = flag,
                           .is_from_etcd = recorded->is_from_etcd};
  if (!is_voters || flag.value_or(0) != 0)
    return flag ? std::optional(settings::Value{.number = *flag, .flag = flag}) : std::nullopt;
  // Without --voters, a cluster keeps the voters that it has.
  settings::Value kept{.number =
                           std::max<int64_t>(Profile::kDefaultVoters, static_cast<int64_t>(health.voters()))};
  if (recorded != nullptr && (recorded->is_by_command || recorded->number >= Profile::kDefaultVoters))
    kept = *recorded;
  kept.flag = flag;
  return kept;
}

}  // namespace

std::optional<int64_t> OwnFlag(const ClusterHealth& health, std::string_view name) {
  return DescriptorOf(name).FlagIn(OwnFlags(health));
}

std::optional<int64_t> FlagOf(const ClusterHealth& health, const MemberHealth& member,
                              std::string_view name) {
  return IsFresh(member) ? DescriptorOf(name).FlagIn(ReportedFlags(health, member)) : std::nullopt;
}

bool HasAssumedFlag(const MemberHealth& member, std::string_view name) {
  if (!member.runs_etcd()) return false;
  // `kvorumctl` makes a report from the status of an etcd member.
  return name == settings::kRetention ||
         (name == settings::kQuota && (!member.report || member.report->quota_bytes == 0));
}

bool FollowsEtcdQuota(const ClusterHealth& health, const MemberHealth& member, std::string_view name) {
  return name == settings::kQuota && std::ranges::contains(member.profile().absent_flags, name) &&
         health.CountVoters([](const MemberHealth& other) { return other.runs_etcd(); }) > 0;
}

std::optional<int64_t> AgreedFlag(const ClusterHealth& health, std::string_view name) {
  const Origin origin = DescriptorOf(name).origin;
  if (origin == Origin::kAllFlags) return AgreedEncryption(health);
  const auto count = [&health](ClusterHealth::Predicate which) {
    return static_cast<size_t>(std::ranges::count_if(
        health.members, [&](const MemberHealth& other) { return MayVote(health, other) && which(other); }));
  };
  const size_t majority = ClusterHealth::Majority(count([](const MemberHealth&) { return true; }));
  for (const MemberHealth& member : health.members) {
    const std::optional<int64_t> flag = FlagOf(health, member, name);
    const auto agrees = [&](const MemberHealth& other) { return FlagOf(health, other, name) == flag; };
    if (!flag || count(agrees) < majority) continue;
    // New machines can grow a cluster without a restart of its only voter.
    const bool adds_voters = origin == Origin::kAutopilotFlags &&
                             std::cmp_greater(*flag == 0 ? Profile::kDefaultVoters : *flag, health.voters());
    if (adds_voters || health.IsQuorum(agrees)) return flag;
  }
  return std::nullopt;
}

std::optional<int64_t> RemainingFlag(const ClusterHealth& health, std::string_view name,
                                     const settings::Value* value) {
  if (value == nullptr) return std::nullopt;
  const auto may_have_flag = [&](const MemberHealth& member) {
    const std::optional<int64_t> flag = FlagOf(health, member, name);
    return MayVote(health, member) && (flag ? flag == value->flag : HasRun(member) || member.votes());
  };
  return health.members.empty() || std::ranges::any_of(health.members, may_have_flag) ? value->flag
                                                                                      : std::nullopt;
}

std::optional<int64_t> KnownCommonFlag(const ClusterHealth& health, std::string_view name,
                                       const settings::Value* value) {
  const auto is_assumed = [name](const MemberHealth& member) { return HasAssumedFlag(member, name); };
  return std::ranges::any_of(health.members, is_assumed) ? std::nullopt : RemainingFlag(health, name, value);
}

Settings Reconcile(const ClusterHealth& health) {
  Settings reconciled = Newest(health);
  for (const settings::Descriptor& setting : settings::AllDescriptors()) {
    const std::string_view name = setting.name;
    reconciled.values.erase(std::string(name));
    if (const std::optional<settings::Value> value = Reconcile(health, name)) reconciled.Set(name, *value);
  }
  settings::DropDeletedQuotaRules(reconciled);
  return reconciled;
}

std::optional<int64_t> SettingInForce(const ClusterHealth& health, std::string_view name) {
  if (const std::optional<settings::Value> value = Reconcile(health, name)) {
    // In a mixed cluster, no leader records that the last member has got the secret.
    const bool may_be_stale = DescriptorOf(name).origin == Origin::kAllFlags && value->flag == 0 &&
                              !AgreedFlag(health, name) && FindMemberWithoutSettings(health) != nullptr;
    return may_be_stale ? std::nullopt : std::optional(value->number);
  }
  const auto is_unknown = [&](const MemberHealth& member) { return !FlagOf(health, member, name); };
  return health.CountVoters(is_unknown) > 0 ? std::nullopt : OwnFlag(health, name);
}

const MemberHealth* FindMemberWithoutSettings(const ClusterHealth& health) {
  // The leader records more than the voters only after every member has reported.
  const bool all_have_reported = Newest(health).Find(settings::kPeerEncryption) != nullptr;
  const auto found = std::ranges::find_if(health.members, [all_have_reported](const MemberHealth& member) {
    if (member.report || member.last_profile) return member.profile().quota_bytes == 0;
    return (member.versions && member.versions->kvorum.empty()) || (HasRun(member) && !all_have_reported);
  });
  return found == health.members.end() ? nullptr : &*found;
}

const MemberHealth* FindMemberWithoutPrefixQuotas(const ClusterHealth& health) {
  const auto found = std::ranges::find_if(health.members, [](const MemberHealth& member) {
    return !member.is_waiting && member.versions && member.versions->kvorum.empty();
  });
  return found == health.members.end() ? nullptr : &*found;
}

bool MaintainsSpace(const ClusterHealth& health, const MemberHealth& member) {
  if (FindMemberWithoutSettings(health) != nullptr) return member.profile().maintains_space;
  return SettingInForce(health, settings::kAutoMaintenance).value_or(0) != 0;
}

std::optional<Settings> DecideSettings(const ClusterHealth& health) {
  if (health.local.report.is_starting) return std::nullopt;
  Settings wanted = Reconcile(health);
  if (FindMemberWithoutSettings(health) != nullptr) {
    const settings::Value* const voters = wanted.Find(settings::kVoters);
    if (voters == nullptr || voters->number == health.wanted_voters()) return std::nullopt;
    return settings::ChangeOf(settings::kVoters, *voters);
  }
  const auto has_skipped = [&](const MemberHealth& member) {
    return IsFresh(member) && member.report && !member.report->is_starting &&
           member.report->applied_index >= member.polled_at_index && member.report->settings != wanted;
  };
  if (wanted == health.settings && std::ranges::none_of(health.members, has_skipped)) return std::nullopt;
  ++wanted.version;
  return wanted;
}

}  // namespace kvorum::health
