#include "node/health/setting_advice.h"

#include <algorithm>

#include "fmt/format.h"

namespace kvorum::health {
namespace {

std::string AsFlag(std::string_view name, std::string_view value) {
  return fmt::format("--{}{}{}", name, value.empty() ? "" : "=", value);
}

std::string AsKey(std::string_view name, std::string_view value) {
  return fmt::format("`{}{}{}` in the configuration file", name, value.empty() ? "" : ": ", value);
}

}  // namespace

std::string SettingFor(const Profile& member, std::string_view name, std::string_view value) {
  if (!member.config_file.empty()) return fmt::format("{} {}", AsKey(name, value), member.config_file);
  // A view through etcd has no member's profile.
  return member.is_reported ? AsFlag(name, value)
                            : fmt::format("{} (or {})", AsFlag(name, value), AsKey(name, value));
}

std::string SettingFor(const ClusterHealth& health, std::string_view name, std::string_view value) {
  const auto has_file = [](const MemberHealth& member) { return !member.profile().config_file.empty(); };
  const auto found = std::ranges::find_if(health.members, has_file);
  const auto has_profile = [](const MemberHealth& member) { return member.profile().is_reported; };
  // etcd does not tell how it was configured, and a view through etcd has no member's profile.
  if (std::ranges::none_of(health.members, has_profile) && found == health.members.end() && value.empty())
    return fmt::format("`{}` (a flag, or a key of the configuration file)", name);
  if (found == health.members.end()) return AsFlag(name, value);
  // The members' files may have different paths.
  return AsKey(name, value);
}

}  // namespace kvorum::health
