#include "store/settings/descriptors.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/config/quantities.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "store/settings/settings.h"

namespace kvorum::settings {
namespace {

constexpr size_t kMaxTextBytes = 64;

constexpr auto kDescriptors = std::to_array<Descriptor>({
    {.name = kQuota,
     .alias = "quota",
     .help = "the limit on the size of the database",
     .syntax = &kSizeSyntax,
     .origin = Origin::kMostFlags,
     .flag = &Flags::quota_bytes,
     .after_restore = AfterRestore::kKept,
     .precondition = Precondition::kRoomForQuota},
    {.name = kRetention,
     .alias = "retention",
     .help = "how much history is kept",
     .syntax = &kRetentionSyntax,
     .origin = Origin::kMostFlags,
     .flag = &Flags::retention,
     .after_restore = AfterRestore::kKeptAsFlag},
    {.name = kAutoMaintenance,
     .help = "the leader compacts and defragments when space is short",
     .origin = Origin::kMostFlags,
     .flag = &Flags::auto_maintenance,
     .after_restore = AfterRestore::kKept,
     .with_old_members = WithOldMembers::kOwnFlag},
    {.name = kVoters,
     .help = "how many members autopilot makes voters",
     .syntax = &kVotersSyntax,
     .origin = Origin::kAutopilotFlags,
     .flag = &Flags::voters,
     .precondition = Precondition::kAutopilot},
    {.name = kPaused,
     .help = "autopilot is paused",
     .precondition = Precondition::kPausable,
     .with_old_members = WithOldMembers::kChangeable},
    {.name = kPeerEncryption,
     .help = "members refuse peers without the join secret",
     .origin = Origin::kAllFlags,
     .flag = &Flags::peer_encryption,
     .precondition = Precondition::kJoinSecret},
    {.name = kArchive,
     .help = "a missing archive is reported; turns on by itself",
     .origin = Origin::kMembers,
     .with_old_members = WithOldMembers::kChangeable},
    {.name = kCompression, .help = "members compress values", .after_restore = AfterRestore::kKept},
});

}  // namespace

std::span<const Descriptor> AllDescriptors() { return kDescriptors; }

const Descriptor& DescriptorOf(std::string_view name) {
  const auto* const found = std::ranges::find(kDescriptors, name, &Descriptor::name);
  KVORUM_CHECK(found != kDescriptors.end(), "{} is not a cluster setting", name);
  return *found;
}

absl::StatusOr<std::string_view> ParseSettingName(std::string_view text) {
  std::string plain = config::Normalized(text.substr(0, kMaxTextBytes));
  std::ranges::replace(plain, '_', '-');
  plain.erase(0, plain.find_first_not_of('-'));
  std::vector<std::string_view> names;
  for (const Descriptor& setting : kDescriptors) {
    if (plain == setting.name || (plain == setting.alias && !plain.empty())) return setting.name;
    names.push_back(setting.name);
  }
  return absl::InvalidArgumentError(
      fmt::format("kvorum: unknown setting; the settings are {}", fmt::join(names, ", ")));
}

absl::StatusOr<int64_t> ParseSetting(std::string_view name, std::string_view text) {
  return ParseValue(*DescriptorOf(name).syntax, name, text);
}

absl::StatusOr<int64_t> ParseValue(const Syntax& syntax, std::string_view subject, std::string_view text) {
  const std::optional<int64_t> number = text.size() > kMaxTextBytes ? std::nullopt : syntax.parse(text);
  if (number) return *number;
  return absl::InvalidArgumentError(fmt::format("kvorum: {} must be {}", subject, syntax.forms));
}

}  // namespace kvorum::settings
