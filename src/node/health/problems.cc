#include "node/health/problems.h"

#include <algorithm>
#include <map>
#include <string>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "node/health/cluster_settings.h"
#include "node/health/etcd_quota.h"
#include "node/health/member_problems.h"
#include "node/health/setting_advice.h"
#include "node/health/summary.h"
#include "store/settings/descriptors.h"
#include "store/settings/quota_rules.h"

namespace kvorum::health {
namespace {

/// The problems of the cluster as a whole.
class ClusterProblems {
 public:
  ClusterProblems(const ClusterHealth& health, std::vector<Problem>* problems)
      : health_(health), problems_(*problems) {}

  void Find() {
    Quorum();
    Voters();
    Alarms();
    if (health_.is_paused()) {
      Add(Code::kPaused, Severity::kWarning,
          "autopilot is paused: failed members are not replaced, and no space is reclaimed", "")
          .commands = {"kvorumctl resume"};
    }
    const settings::Settings in_force = Reconcile(health_);
    for (const settings::Descriptor& setting : settings::AllDescriptors()) {
      if (setting.origin == settings::Origin::kMostFlags ||
          setting.origin == settings::Origin::kAutopilotFlags)
        Flags(setting, in_force.Find(setting.name));
    }
    AddEtcdQuotaProblems(health_, problems_);
    Encryption(in_force.Find(settings::kPeerEncryption));
    Compression();
    OlderClients();
    Archive();
    PrefixQuotas();
    Releases();
  }

 private:
  void Quorum() {
    const ClusterHealth::Service service = health_.service();
    if (service != ClusterHealth::Service::kAvailable) {
      Add(service == ClusterHealth::Service::kNoLeader ? Code::kNoLeader : Code::kQuorumLost,
          Severity::kCritical, "the cluster " + DescribeOutage(health_), AdviceOn(service));
      return;
    }
    if (const int tolerance = health_.FailureTolerance(); tolerance < ToleranceOf(health_.voters())) {
      Add(Code::kLowTolerance, tolerance == 0 ? Severity::kCritical : Severity::kWarning,
          fmt::format("the cluster has {} voters, but {}", health_.voters(), DescribeTolerance(tolerance)),
          "Fix the problems of the voters before you stop any other member.");
    }
    if (const std::vector<std::string> zones = health_.ZonesAtRisk(); !zones.empty()) {
      Add(Code::kZoneAtRisk, Severity::kNote,
          fmt::format("losing zone {} would cause quorum loss", fmt::join(zones, " or ")),
          "Spread the voters over three zones, with fewer than half of the voters in each zone.");
    }
  }

  void Voters() {
    const size_t voters = health_.voters();
    const size_t machines = std::ranges::count_if(health_.members, [this](const MemberHealth& member) {
      return member.votes() ||
             (health_.runs_itself() && !member.profile().is_replica && health_.IsHealthy(member));
    });
    const size_t possible = ClusterHealth::VotersFor(Profile::kAsManyAsFit, machines);
    const size_t wanted = ClusterHealth::VotersFor(health_.wanted_voters(), machines);
    // A machine that has bootstrapped a cluster alone may be meant to stay alone.
    const bool was_forced = std::ranges::any_of(health_.members, [](const MemberHealth& member) {
      return member.report && member.report->history && member.report->history->is_forced();
    });
    const bool lacks_voter = (health_.HasUselessVoter() || (voters == 1 && was_forced)) &&
                             health_.runs_itself() && voters < wanted;
    if (machines >= possible && possible > std::max(voters, wanted)) {
      Add(Code::kFewVoters, Severity::kNote,
          fmt::format("only {} of {} members vote, so the cluster {}", voters, machines,
                      DescribeTolerance(ToleranceOf(voters))),
          "A standby replaces a failed voter only while there is a quorum. Decide whether the cluster should "
          "tolerate more failures.")
          .commands = {fmt::format("kvorumctl settings set voters {}", possible)};
    } else if (voters == 1 && !lacks_voter) {
      Add(Code::kFewVoters, Severity::kNote,
          "there is only one voting member: the cluster tolerates 0 failures", "Run three members.");
    } else if (lacks_voter) {
      Add(Code::kFewVoters, Severity::kWarning,
          fmt::format("the cluster wants {} voters, but has {}, and so {}", wanted, voters,
                      DescribeTolerance(ToleranceOf(voters))),
          fmt::format("Start another machine with {}. If one is running, `kvorumctl status` shows what "
                      "autopilot is waiting for.",
                      SettingFor(health_, "join")));
    } else if (health_.HasUselessVoter()) {
      Add(Code::kFewVoters, Severity::kNote,
          fmt::format("{} voting members tolerate no more failures than {}", voters, voters - 1),
          health_.runs_itself() ? "If this persists, `kvorumctl status` shows what autopilot is waiting for."
                                : "Add a member, or remove one.");
    }
  }

  void Alarms() {
    for (const Alarm& alarm : health_.alarms) {
      const MemberHealth* const owner = health_.Find(alarm.member);
      const std::string name = owner != nullptr ? LabelIn(health_, *owner)
                               : alarm.member == MemberId(0)
                                   ? "a member"
                                   : fmt::format("member {:x}", alarm.member.value());
      if (alarm.name != "NOSPACE") {
        Add(Code::kCorruptAlarm, Severity::kCritical,
            fmt::format("the data of {} differs from the other members' data ({})", name, alarm.name),
            "Find the member with wrong data (`kvorumctl endpoint hashkv --cluster`), save a snapshot of a "
            "healthy member, and replace the corrupt member.",
            alarm.member)
            .commands = {"kvorumctl alarm disarm"};
        continue;
      }
      Add(Code::kNoSpaceAlarm, Severity::kCritical,
          fmt::format("{} has exceeded its database quota, so writes are refused", name),
          RemedyForFullDatabase(health_), alarm.member)
          .commands = CommandsForFullDatabase(health_);
    }
  }

  void Flags(const settings::Descriptor& setting, const settings::Value* in_force) {
    const std::string_view name = setting.name;
    const bool is_for_autopilot = setting.origin == settings::Origin::kAutopilotFlags;
    // AddEtcdQuotaProblems compares with the real values instead.
    const auto has_revealed_quota = [](const MemberHealth& member) {
      return member.etcd && member.etcd->quota_bytes;
    };
    if (name == settings::kQuota && health_.CountVoters(has_revealed_quota) > 0) return;
    if (const MemberHealth* const old = FindMemberWithoutSettings(health_);
        old != nullptr && !is_for_autopilot && in_force != nullptr && in_force->is_by_command &&
        in_force->number != in_force->flag && !in_force->is_from_etcd) {
      Add(Code::kFlagDiffers, Severity::kWarning,
          fmt::format("{} is {} by command, but {} runs etcd, and follows its own flag", name,
                      settings::Format(name, in_force->number), LabelIn(health_, *old)),
          fmt::format("Upgrade that member, or restart the members with this value for {}.",
                      SettingFor(health_, name)),
          old->id);
    }
    std::optional<int64_t> usual = KnownCommonFlag(health_, name, in_force);
    const bool is_agreed = usual.has_value();
    for (const MemberHealth& member : health_.members) {
      const std::optional<int64_t> flag = FlagOf(health_, member, name);
      if (!member.profile().shares_settings() || HasAssumedFlag(member, name) ||
          FollowsEtcdQuota(health_, member, name))
        continue;
      // Members without --voters accept any number.
      if (!flag || (is_for_autopilot && (flag == 0 || !health_.runs_itself()))) continue;
      if (!usual) usual = flag;
      if (flag == usual || (in_force != nullptr && flag == in_force->number)) continue;
      Add(Code::kFlagDiffers, Severity::kWarning,
          fmt::format("{}{} is {} on {}, but {} on {}", member.profile().config_file.empty() ? "--" : "",
                      name, settings::Format(name, *flag), LabelIn(health_, member),
                      settings::Format(name, *usual), is_agreed ? "most members" : "another member"),
          fmt::format(
              "Give all members the same {}. A value takes effect once most members have it; `kvorumctl "
              "settings` shows the value in force.",
              SettingFor(member.profile(), name)),
          member.id);
    }
  }

  void Encryption(const settings::Value* in_force) {
    const auto has_secret = [this](const MemberHealth& member) {
      return FlagOf(health_, member, settings::kPeerEncryption) == 1;
    };
    if (in_force == nullptr || in_force->number != 0 || std::ranges::none_of(health_.members, has_secret))
      return;
    Problem& problem =
        Add(Code::kPlaintextPeers, Severity::kWarning,
            "members with a join secret also accept unencrypted peers, which need no secret",
            in_force->flag == 1 ? ""
                                : fmt::format("Give every member the join secret, and remove {}.",
                                              SettingFor(health_, "disable-abilities", "peer-encryption")));
    if (in_force->flag == 1) problem.commands = {"kvorumctl settings reset peer-encryption"};
  }

  void Compression() {
    const auto compresses = [](const MemberHealth& member) {
      return member.report && member.report->vitals && member.report->vitals->compresses;
    };
    if (std::ranges::none_of(health_.members, compresses)) return;
    for (const MemberHealth& member : health_.members) {
      if (!member.report || !member.report->vitals || compresses(member)) continue;
      Add(Code::kFlagDiffers, Severity::kWarning,
          fmt::format("compression is on for some members, but off for {}", LabelIn(health_, member)),
          fmt::format(
              "Members without compression reach their quota sooner. Restart them with {}. "
              "etcd cannot compress, so with etcd members the uncompressed data must fit into the quota.",
              SettingFor(member.profile(), "compression", "true")),
          member.id);
    }
  }

  void OlderClients() {
    const auto serves = [](const MemberHealth& member) {
      return member.report && member.report->vitals && member.report->vitals->serves_older_clients;
    };
    if (std::ranges::none_of(health_.members, serves)) return;
    for (const MemberHealth& member : health_.members) {
      if (member.runs_etcd() || !member.report || !member.report->vitals || serves(member)) continue;
      Add(Code::kFlagDiffers, Severity::kWarning,
          fmt::format("older-clients is on for some members, but off for {}", LabelIn(health_, member)),
          fmt::format("Older clients fail at members without this setting. Give all members the same {}.",
                      SettingFor(member.profile(), "older-clients")),
          member.id);
    }
  }

  void Archive() {
    const auto may_archive = [](const MemberHealth& member) {
      if (member.versions && member.versions->kvorum.empty()) return false;  // etcd
      return member.answers &&
             !(member.report && member.report->vitals && member.report->vitals->lacks_archive);
    };
    if (health_.settings.Number(settings::kArchive) == 0 || std::ranges::any_of(health_.members, may_archive))
      return;
    Add(Code::kArchiveStopped, Severity::kCritical,
        "the cluster had an archive, but no running member writes one, so new changes are not backed up",
        fmt::format("To continue the archive, restart the members with {}.\n"
                    "If the archive is no longer wanted, run `kvorumctl settings reset archive`.",
                    SettingFor(health_, "archive")));
  }

  /// Names no prefix, because every user may see the problems.
  void PrefixQuotas() {
    bool has_rules = false;
    double percent = 0;
    for (const MemberHealth& member : health_.members) {
      // A member that is catching up has old rules and old data.
      if (!member.report || !member.report->vitals || member.report->is_starting) continue;
      has_rules = has_rules || member.report->vitals->prefix_quota_rules > 0;
      percent = std::max(percent, member.report->vitals->fullest_prefix_percent);
    }
    if (percent >= settings::kNearlyFullPercent) {
      Add(Code::kPrefixFull, Severity::kWarning,
          fmt::format("a prefix uses {:.0f}% of its quota{}", percent,
                      percent >= 100 ? ", so new keys and larger values are refused there unless a more "
                                       "specific rule covers them"
                                     : ""),
          "`kvorumctl quota list` names the prefix. Delete keys there, or raise the limit with `kvorumctl "
          "quota set`.");
    }
    if (const MemberHealth* const old = FindMemberWithoutPrefixQuotas(health_); has_rules && old != nullptr) {
      Add(Code::kFlagDiffers, Severity::kWarning,
          fmt::format("the cluster has prefix quotas, but {} runs etcd, and lets its "
                      "clients exceed them",
                      LabelIn(health_, *old)),
          "Upgrade that member, or remove the quotas with `kvorumctl quota delete`.", old->id);
    }
  }

  void Releases() {
    std::map<std::string, std::vector<std::string>> names;
    for (const MemberHealth* member : ByName(health_)) {
      if (std::string release = ReleaseName(*member); !release.empty() && member->profile().shares_settings())
        names[release].push_back(LabelIn(health_, *member));
    }
    if (names.size() < 2) return;
    std::vector<std::string> parts;
    for (const auto& [release, labels] : names)
      parts.push_back(fmt::format("{} ({})", release, fmt::join(labels, ", ")));
    Add(Code::kMixedVersions, Severity::kNote,
        fmt::format("the members run different versions: {}", fmt::join(parts, ", ")), "Finish the upgrade.");
  }

  static int ToleranceOf(size_t voters) {
    return static_cast<int>(voters) - static_cast<int>(ClusterHealth::Majority(voters));
  }
  Problem& Add(Code code, Severity severity, std::string what, std::string remedy,
               MemberId member = MemberId(0)) {
    return problems_.emplace_back(Problem{code, severity, member, std::move(what), std::move(remedy)});
  }

  const ClusterHealth& health_;
  std::vector<Problem>& problems_;
};

}  // namespace

std::string Problem::Advice() const {
  if (commands.empty()) return remedy;
  return fmt::format("{}{} `{}`.", remedy, remedy.empty() ? "Run" : " Then run",
                     fmt::join(commands, "`, then `"));
}

std::vector<Problem> FindProblems(const ClusterHealth& health) {
  std::vector<Problem> problems;
  ClusterProblems(health, &problems).Find();
  for (const MemberHealth* member : ByName(health)) AddMemberProblems(health, *member, problems);
  SortBySeverity(problems);
  return problems;
}

void SortBySeverity(std::vector<Problem>& problems) {
  std::ranges::stable_sort(problems, std::greater<>(), &Problem::severity);
}

std::vector<std::vector<size_t>> GroupByCause(const std::vector<Problem>& problems) {
  std::vector<std::vector<size_t>> groups;
  std::map<std::string, size_t> group_of_advice;
  for (size_t i = 0; i < problems.size(); ++i) {
    const auto [found, is_new] = group_of_advice.try_emplace(problems[i].Advice(), groups.size());
    if (is_new) groups.emplace_back();
    groups[found->second].push_back(i);
  }
  return groups;
}

bool Contains(const std::vector<Problem>& problems, Code code) {
  return std::ranges::contains(problems, code, &Problem::code);
}

}  // namespace kvorum::health
