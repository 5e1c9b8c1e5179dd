#include "node/health/etcd_quota.h"

#include <algorithm>

#include "base/check.h"
#include "fmt/format.h"
#include "node/health/cluster_settings.h"
#include "node/health/setting_advice.h"

namespace kvorum::health {
namespace {

using settings::kQuota;

/// An etcd learner, as in a trial of the way back, decides nothing for a cluster of Kvorum voters.
bool IsEtcdVoter(const MemberHealth& member) { return member.runs_etcd() && member.votes(); }

bool HasQuotaFlag(const Profile& profile) { return !std::ranges::contains(profile.absent_flags, kQuota); }

std::optional<int64_t> QuotaOf(const MemberHealth* member) {
  return member != nullptr && IsEtcdVoter(*member) && member->etcd ? member->etcd->quota_bytes : std::nullopt;
}

/// Both are sizes, or settings::kUnlimited.
bool IsSmallerQuota(int64_t quota, int64_t other) { return quota >= 0 && (other < 0 || quota < other); }

/// Null if no etcd member has revealed its quota.
const MemberHealth* FindLargestEtcdQuota(const ClusterHealth& health) {
  const MemberHealth* largest = nullptr;
  for (const MemberHealth& member : health.members) {
    const std::optional<int64_t> quota = QuotaOf(&member);
    if (quota && IsSmallerQuota(QuotaOf(largest).value_or(0), *quota)) largest = &member;
  }
  return largest;
}

/// Why no etcd member has revealed its quota. Empty while an attempt is still to come.
std::string WhyUnknown(const ClusterHealth& health) {
  std::string why;
  for (const MemberHealth& member : health.members) {
    if (!IsEtcdVoter(member) || !member.answers || member.client_urls.empty()) continue;
    if (!member.etcd) return "";
    why = fmt::format("{}: {}", member.label(), member.etcd->error);
  }
  return why;
}

/// A member whose data does not fit is of no use to the cluster, unless the quorum depends on that member.
std::string ReasonToStop(const ClusterHealth& health, bool votes, int64_t quota) {
  const Report& own = health.local.report;
  const bool is_needed = votes && !health.IsQuorum([](const MemberHealth& member) {
    return member.runs_etcd() && member.is_healthy();
  });
  // With an alarm, etcd's quota is used up as well, and the operator's cleanup will make room here too.
  const bool has_alarm = std::ranges::contains(health.alarms, "NOSPACE", &Alarm::name);
  if (!IsSmallerQuota(quota, own.database_bytes_in_use) || is_needed || has_alarm) return "";
  const std::string excess =
      fmt::format("the data has outgrown this member's quota of {}", settings::Format(kQuota, quota));
  const MemberHealth* const largest = FindLargestEtcdQuota(health);
  if (const std::optional<int64_t> theirs = QuotaOf(largest)) {
    if (!IsSmallerQuota(quota, *theirs)) return "";
    return fmt::format("{}, and the quota of the etcd member {} is {}. Start this member with {}", excess,
                       largest->label(), settings::Format(kQuota, *theirs),
                       SettingFor(own.profile, kQuota, std::to_string(*theirs)));
  }
  const std::string why = WhyUnknown(health);
  if (why.empty()) return "";
  return fmt::format("{}, and etcd's quota could not be read from its metrics ({}). Set {} to etcd's quota",
                     excess, why, SettingFor(own.profile, kQuota));
}

/// On the way back, an etcd member does not know a quota that the cluster keeps as a setting.
void AddSmallEtcdQuotas(const ClusterHealth& health, std::vector<Problem>& problems) {
  const settings::Settings in_force = Reconcile(health);
  const settings::Value* const value = in_force.Find(kQuota);
  if (value == nullptr || !value->is_by_command) return;
  for (const MemberHealth& member : health.members) {
    const std::optional<int64_t> quota = member.etcd ? member.etcd->quota_bytes : std::nullopt;
    if (!quota || !IsSmallerQuota(*quota, value->number)) continue;
    problems.push_back(
        {Code::kFlagDiffers, Severity::kWarning, member.id,
         fmt::format("the cluster's quota is {}, but the etcd member {} stops all writes at {}",
                     settings::Format(kQuota, value->number), member.label(),
                     settings::Format(kQuota, *quota)),
         fmt::format("Restart that member with --{}={}.", kQuota, value->number)});
  }
}

}  // namespace

std::optional<QuotaBesideEtcd> DecideQuotaBesideEtcd(const ClusterHealth& health) {
  const Profile& own = health.local.report.profile;
  if (!own.shares_settings() || std::ranges::none_of(health.members, IsEtcdVoter)) return std::nullopt;
  const MemberHealth* const self = health.Find(health.local.id);
  const bool votes = self != nullptr && self->votes();
  const settings::Settings in_force = Reconcile(health);
  const settings::Value* const value = in_force.Find(kQuota);
  const bool has_flag = HasQuotaFlag(own);

  // While members with other flags may be unreachable, a member with a flag keeps its quota.
  const int64_t fallback = has_flag ? health.local.report.quota_bytes : own.quota_bytes;
  QuotaBesideEtcd quota{.bytes = SettingInForce(health, kQuota).value_or(fallback),
                        .is_from_etcd = value != nullptr && value->is_from_etcd};
  const bool is_chosen_here = has_flag || (value != nullptr && !value->is_from_etcd &&
                                           (value->is_by_command || value->number != own.quota_bytes));
  const std::optional<int64_t> theirs = QuotaOf(FindLargestEtcdQuota(health));
  if (!is_chosen_here && theirs) {
    // A larger memory map needs the flag.
    const int64_t possible =
        IsSmallerQuota(settings::kAlwaysMappedQuota, *theirs) ? settings::kAlwaysMappedQuota : *theirs;
    if (IsSmallerQuota(quota.bytes, possible)) {
      quota.bytes = possible;
      quota.is_from_etcd = true;
      if (votes)
        quota.to_record = {
            .number = possible, .is_by_command = true, .flag = own.quota_bytes, .is_from_etcd = true};
    }
  }
  // A recorded quota of kAlwaysMappedQuota may stand for a larger one.
  const bool covers_etcd = theirs ? !IsSmallerQuota(quota.bytes, *theirs)
                                  : quota.is_from_etcd && quota.bytes < settings::kAlwaysMappedQuota;
  quota.is_enforced = votes && (is_chosen_here || covers_etcd);
  if (!quota.is_enforced) quota.reason_to_stop = ReasonToStop(health, votes, quota.bytes);
  KVORUM_CHECK(votes || (!quota.is_enforced && !quota.to_record), "a learner changes nothing for etcd");
  return quota;
}

void AddEtcdQuotaProblems(const ClusterHealth& health, std::vector<Problem>& problems) {
  if (std::ranges::none_of(health.members, &MemberHealth::runs_etcd)) return;
  AddSmallEtcdQuotas(health, problems);
  const MemberHealth* const largest = FindLargestEtcdQuota(health);
  const std::optional<int64_t> theirs = QuotaOf(largest);
  const std::string why_unknown = theirs ? "" : WhyUnknown(health);
  for (const MemberHealth& member : health.members) {
    if (!member.report || member.runs_etcd() || !member.profile().shares_settings()) continue;
    const Profile& profile = member.profile();
    const int64_t quota = member.report->quota_bytes;
    // A member needs a moment to take a quota that it has just read.
    const bool is_final = HasQuotaFlag(profile) || quota != profile.quota_bytes;
    if (theirs && is_final && IsSmallerQuota(quota, *theirs)) {
      problems.push_back(
          {Code::kFlagDiffers, Severity::kWarning, member.id,
           fmt::format("the quota is {} on {}, but {} on the etcd member {}", settings::Format(kQuota, quota),
                       member.label(), settings::Format(kQuota, *theirs), largest->label()),
           fmt::format("Restart the member with {}.", SettingFor(profile, kQuota, std::to_string(*theirs)))});
    } else if (!is_final && !why_unknown.empty()) {
      const bool is_half_full = member.report->database_bytes_in_use > quota / 2;
      problems.push_back(
          {Code::kFlagDiffers, is_half_full ? Severity::kWarning : Severity::kNote, member.id,
           fmt::format("{} has the default quota of {}, and etcd's quota could not be read ({})",
                       member.label(), settings::Format(kQuota, quota), why_unknown),
           fmt::format("Set {} to etcd's quota before the last etcd member leaves.",
                       SettingFor(profile, kQuota))});
    }
  }
}

}  // namespace kvorum::health
