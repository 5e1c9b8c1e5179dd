#include <algorithm>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/settings_calls.h"
#include "base/status.h"
#include "base/utf8.h"
#include "fmt/format.h"
#include "node/health/cluster_settings.h"
#include "node/health/etcd_quota.h"
#include "node/health/setting_advice.h"
#include "node/health/verdicts.h"
#include "proto/console.pb.h"
#include "store/settings/descriptors.h"

namespace kvorum::api_v3 {
namespace {

using health::ClusterHealth;
using health::MemberHealth;
using settings::Descriptor;
using settings::Origin;

std::string WhyReadOnly(const ClusterHealth& health) {
  const MemberHealth* const old = health::FindMemberWithoutSettings(health);
  if (old == nullptr) return "";
  return fmt::format(
      "{} runs etcd, or has not reported yet. Until all members follow "
      "the settings, change them with flags",
      old->label());
}

std::string WhyNoQuota(const ClusterHealth& health, int64_t quota) {
  const int64_t before = health.local.report.quota_bytes;
  const bool is_lowered = quota >= 0 && (before < 0 || quota < before);
  for (const MemberHealth& peer : health.members) {
    const bool is_large = quota < 0 || quota > settings::kAlwaysMappedQuota;
    if (!peer.report) {
      if (!peer.client_urls.empty() && (is_lowered || is_large))
        return fmt::format("{} is unreachable, so its database and its memory map cannot be checked",
                           peer.label());
      continue;
    }
    if (const int64_t flag = peer.profile().quota_bytes;
        is_large && flag >= 0 && (quota < 0 || quota > flag)) {
      return fmt::format("the memory map of {} is too small: a quota above {} needs {} and a rolling restart",
                         peer.label(), settings::Format(settings::kQuota, settings::kAlwaysMappedQuota),
                         health::SettingFor(peer.profile(), settings::kQuota));
    }
    if (is_lowered && peer.report->database_bytes > quota / 10 * 7) {
      return fmt::format(
          "the database of {} takes {} bytes, more than 70% of that quota: delete keys, compact and "
          "defragment first",
          peer.label(), peer.report->database_bytes);
    }
  }
  return "";
}

std::string WhyRefused(const ClusterHealth& health, std::string_view name, const settings::Value& value) {
  const Descriptor& setting = settings::DescriptorOf(name);
  const bool turns_on = value.number != 0;
  if (setting.origin == Origin::kMembers && turns_on)
    return fmt::format("the setting {0} turns on when the members have written to --{0}", name);
  if (setting.with_old_members != settings::WithOldMembers::kChangeable) {
    if (std::string why = WhyReadOnly(health); !why.empty()) return why;
  }
  switch (setting.precondition) {
    case settings::Precondition::kNone:
      break;
    case settings::Precondition::kRoomForQuota:
      return WhyNoQuota(health, value.number);
    case settings::Precondition::kAutopilot:
      return health.runs_itself() ? "" : "the number of voters needs --join on all members";
    case settings::Precondition::kPausable:
      return turns_on ? health::WhyNoPause(health) : "";
    case settings::Precondition::kJoinSecret:
      if (!turns_on || health::AgreedFlag(health, name) == 1) break;
      return "all members need a join secret, and none may have --disable-abilities=peer-encryption";
  }
  return "";
}

absl::StatusOr<settings::Settings> ChangeFor(const ClusterHealth& health,
                                             const kvorumpb::SettingsRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const std::string_view name, settings::ParseSettingName(request.name()));
  const Descriptor& setting = settings::DescriptorOf(name);
  const settings::Settings now = health::Reconcile(health);
  settings::Value value = now.Find(name) == nullptr ? settings::Value() : *now.Find(name);
  value.is_by_command = !request.reset();
  value.is_from_etcd = false;
  if (!request.reset()) {
    KVORUM_ASSIGN_OR_RETURN(value.number, settings::ParseSetting(name, request.value()));
  } else if (value.flag || !setting.has_flag()) {
    value.number = value.flag.value_or(0);
    if (setting.origin == Origin::kAutopilotFlags && value.number == 0)
      value.number = health::Profile::kDefaultVoters;
  } else {
    return absl::FailedPreconditionError(fmt::format("kvorum: the members' flags do not agree on {}", name));
  }
  if (const std::string why = WhyRefused(health, name, value); !why.empty())
    return absl::FailedPreconditionError(ToUtf8("kvorum: " + why));
  return settings::ChangeOf(name, value);
}

/// The value that this member uses, if the recorded value has no effect.
std::optional<int64_t> OverridingValue(const ClusterHealth& health, const Descriptor& setting) {
  const health::Report& own = health.local.report;
  if (setting.origin == Origin::kAutopilotFlags && !health.runs_itself()) return 0;
  if (setting.with_old_members == settings::WithOldMembers::kOwnFlag &&
      health::FindMemberWithoutSettings(health) != nullptr)
    return health::OwnFlag(health, setting.name);
  const bool compresses_alone =
      !settings::CompressionOf(health.settings) && own.vitals && own.vitals->compresses;
  return setting.name == settings::kCompression && compresses_alone ? std::optional<int64_t>(1)
                                                                    : std::nullopt;
}

/// Lists the members whose flag differs from `agreed`, or is unknown.
void DescribeFlags(const ClusterHealth& health, const Descriptor& descriptor, std::optional<int64_t> agreed,
                   kvorumpb::Setting& setting) {
  const std::string_view name = descriptor.name;
  if (agreed) setting.set_flag(settings::Format(name, *agreed));
  for (const MemberHealth& peer : health.members) {
    std::optional<int64_t> flag = health::FlagOf(health, peer, name);
    if (!flag || flag == agreed || (descriptor.origin == Origin::kAutopilotFlags && flag == 0)) continue;
    if (health::HasAssumedFlag(peer, name))
      flag = name == settings::kQuota && peer.etcd ? peer.etcd->quota_bytes : std::nullopt;
    kvorumpb::Setting::Deviation& deviation = *setting.add_deviations();
    deviation.set_id(peer.id.value());
    deviation.set_name(ToUtf8(peer.label()));
    deviation.set_flag(flag ? settings::Format(name, *flag) : "unknown");
  }
}

void Describe(const ClusterHealth& health, const Descriptor& descriptor, const settings::Value* value,
              kvorumpb::Setting& setting) {
  const std::string_view name = descriptor.name;
  const bool is_for_autopilot = descriptor.origin == Origin::kAutopilotFlags;
  setting.set_name(std::string(name));
  const std::optional<int64_t> own = OverridingValue(health, descriptor);
  if (own) value = nullptr;
  const bool has_own = (descriptor.has_flag() || own) && !is_for_autopilot;
  const std::optional<int64_t> number = own ? own : health::SettingInForce(health, name);
  setting.set_value(number || !has_own ? settings::Format(name, number.value_or(0)) : "unknown");
  if (value == nullptr) {
    setting.set_source(has_own ? "own flag" : "default");
  } else {
    const bool is_by_flags = has_own || value->flag.value_or(0) != 0 || descriptor.origin == Origin::kMembers;
    setting.set_source(value->is_by_command || (has_own && value->flag != value->number) ? "command"
                       : is_by_flags                                                     ? "flags"
                                                                                         : "default");
  }
  if (value != nullptr && value->is_from_etcd) setting.set_source("etcd");
  if (const auto beside = name == settings::kQuota ? health::DecideQuotaBesideEtcd(health) : std::nullopt) {
    setting.set_value(settings::Format(name, beside->bytes));
    if (beside->is_from_etcd) setting.set_source("etcd");
  }
  DescribeFlags(health, descriptor, health::KnownCommonFlag(health, name, value), setting);
}

void ReplyWithSettings(Call call, const ClusterHealth& health) {
  const settings::Settings in_force = health::Reconcile(health);
  kvorumpb::SettingsResponse response;
  for (const Descriptor& setting : settings::AllDescriptors())
    Describe(health, setting, in_force.Find(setting.name), *response.add_settings());
  response.set_why_read_only(ToUtf8(WhyReadOnly(health)));
  call.Reply(call.member().current_revision(), call.member().status().term, response.SerializeAsString());
}

void Settings(Call call) {
  kvorumpb::SettingsRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.name().empty() && request.value().empty() && !request.reset())
    return WithFreshView(std::move(call), &ReplyWithSettings);
  WithFreshView(std::move(call), [request](Call seen, const ClusterHealth& health) {
    const absl::StatusOr<settings::Settings> change = ChangeFor(health, request);
    if (!change.ok()) return seen.FailWith(change.status());
    ProposeSettings(std::move(seen), *change,
                    [](Call changed) { WithFreshView(std::move(changed), &ReplyWithSettings); });
  });
}

void Pause(Call call) {
  kvorumpb::PauseRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  member::Member& member = call.member();
  const settings::Value value{.number = request.pause() ? 1 : 0, .is_by_command = true};
  if (const std::string why = WhyRefused(member.health().Current(), settings::kPaused, value); !why.empty())
    return call.FailWith(absl::FailedPreconditionError("kvorum: " + why));
  ProposeSettings(std::move(call), settings::ChangeOf(settings::kPaused, value), [](Call changed) {
    changed.Reply(changed.member().current_revision(), changed.member().status().term, "");
  });
}

}  // namespace

void RegisterSettings(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/kvorumpb.Console/Pause", &Pause);
  AddUnary(core, server, "/kvorumpb.Console/Settings", &Settings);
}

}  // namespace kvorum::api_v3
