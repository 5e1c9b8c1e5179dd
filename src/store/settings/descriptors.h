#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "absl/status/statusor.h"
#include "store/settings/syntax.h"

namespace kvorum::settings {

/// One member's flags, as numbers of settings.h. A field is empty if the flag is not known.
struct Flags {
  std::optional<int64_t> quota_bytes{};
  std::optional<int64_t> retention{};
  std::optional<int64_t> auto_maintenance{};
  std::optional<int64_t> voters{};
  std::optional<int64_t> peer_encryption{};
};

/// Where a value comes from, unless a command has set the value.
enum class Origin : uint8_t {
  kDefault,
  /// The flag of most members. Without such a majority, each member follows its own flag.
  kMostFlags,
  /// The flag of most members, but only under autopilot. The flag 0 means "not given", and fits any value.
  kAutopilotFlags,
  /// On if all members have the flag, and off as soon as one member does not.
  kAllFlags,
  /// The members turn the setting on. A command can only turn the setting off.
  kMembers,
};

/// What a restored cluster does with the backup's value.
enum class AfterRestore : uint8_t {
  kDropped,
  kKept,
  /// Kept only if the old members had the flag, and then as a value from flags. Otherwise the restored
  /// members could not turn the setting off by omitting the flag.
  kKeptAsFlag,
};

/// The state of the cluster that a command needs, in addition to a well-formed value.
enum class Precondition : uint8_t {
  kNone,
  kRoomForQuota,  ///< every member's database and memory map fit the value
  kAutopilot,
  kPausable,    ///< to turn the setting on, every member must be able to pause
  kJoinSecret,  ///< to turn the setting on, every member must have the join secret
};

/// What holds while a member runs etcd, or a release that has no settings.
enum class WithOldMembers : uint8_t {
  kReadOnly,  ///< commands are refused
  kOwnFlag,   ///< commands are refused, and every member follows its own flag
  kChangeable,
};

/// Everything that distinguishes one cluster setting from the others.
struct Descriptor {
  std::string_view name;
  std::string_view alias = {};  ///< a shorter name for commands
  std::string_view help = {};   ///< one short line
  const Syntax* syntax = &kSwitchSyntax;
  Origin origin = Origin::kDefault;
  /// Null unless the origin is a kind of flags.
  std::optional<int64_t> Flags::* flag = nullptr;
  AfterRestore after_restore = AfterRestore::kDropped;
  Precondition precondition = Precondition::kNone;
  WithOldMembers with_old_members = WithOldMembers::kReadOnly;

  bool has_flag() const { return flag != nullptr; }
  std::optional<int64_t> FlagIn(const Flags& flags) const { return has_flag() ? flags.*flag : std::nullopt; }
};

/// In the order in which `kvorumctl settings` lists them. The rows live as long as the process.
std::span<const Descriptor> AllDescriptors();
/// REQUIRES: `name` is one of the names in settings.h
const Descriptor& DescriptorOf(std::string_view name);

/// Accepts an alias, any case, underscores and leading dashes. Errors: InvalidArgument, which lists the
/// names.
absl::StatusOr<std::string_view> ParseSettingName(std::string_view text);
/// The opposite of Format. Errors: InvalidArgument, with examples. REQUIRES: as DescriptorOf
absl::StatusOr<int64_t> ParseSetting(std::string_view name, std::string_view text);
/// Errors: InvalidArgument, which says what `subject` must be.
absl::StatusOr<int64_t> ParseValue(const Syntax& syntax, std::string_view subject, std::string_view text);

}  // namespace kvorum::settings
