#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::settings {

// The names of the settings. Each value is one number. descriptors.cc has the other properties.

/// In bytes, or kUnlimited.
inline constexpr std::string_view kQuota = "quota-backend-bytes";
/// Positive: a period in nanoseconds. Negative: a number of revisions. 0: no retention.
inline constexpr std::string_view kRetention = "auto-compaction-retention";
inline constexpr std::string_view kAutoMaintenance = "auto-maintenance";
/// A number of voters, or kAsManyAsFit. As a flag, 0 means that --voters was not given.
inline constexpr std::string_view kVoters = "voters";
inline constexpr std::string_view kPaused = "paused";
/// Whether members refuse peers that do not encrypt with the join secret.
inline constexpr std::string_view kPeerEncryption = "peer-encryption";
/// A digest of the location at which the cluster has written an archive, or 0. The archiver sets the value.
inline constexpr std::string_view kArchive = "archive";
/// Whether members compress values, in the WAL too. See CompressionOf.
inline constexpr std::string_view kCompression = "compression";
/// Whether the cluster began on etcd. Has no descriptor: see server/cluster_origin.h.
inline constexpr std::string_view kBeganOnEtcd = "began-on-etcd";

inline constexpr int64_t kUnlimited = -1;
inline constexpr int64_t kAsManyAsFit = UINT32_MAX;
/// The memory map of every member has room for this quota. A larger map needs the flag, and a restart.
inline constexpr int64_t kAlwaysMappedQuota = int64_t{16} << 30;

struct Value {
  int64_t number = 0;
  bool is_by_command = false;  ///< an administrator has set the number; otherwise it came from the flags
  /// What the members' flags last agreed on. The flags overrule a command only when they agree on another
  /// value.
  std::optional<int64_t> flag{};
  /// The number was taken from the etcd members, and then counts as set by command.
  bool is_from_etcd = false;
  /// Ignores `is_from_etcd`, which 1.0.0 drops: the leader rewrites the settings while a member's copy
  /// differs.
  bool operator==(const Value& other) const {
    return number == other.number && is_by_command == other.is_by_command && flag == other.flag;
  }
};

struct Settings {
  uint64_t version = 0;  ///< rises with each change
  /// Names from later releases are kept, and have no effect.
  std::map<std::string, Value, std::less<>> values{};

  const Value* Find(std::string_view name) const;
  /// 0 if the setting has no value.
  int64_t Number(std::string_view name) const;
  void Set(std::string_view name, const Value& value) { values[std::string(name)] = value; }
  bool operator==(const Settings&) const = default;
};

/// Nothing for a cluster that was bootstrapped without compression, until an administrator decides. Each
/// member then follows its own flag, and keeps etcd's WAL format.
std::optional<bool> CompressionOf(const Settings& settings);

/// One Raft log entry. With version 0, the entry sets the values that it lists. Otherwise it replaces all
/// settings, unless they have reached that version already: the leader cannot undo a concurrent command.
Settings Apply(const Settings& before, const Settings& change);
/// The change that sets one value.
Settings ChangeOf(std::string_view name, const Value& value);

/// See docs/internals/formats.md, "Cluster settings".
std::string Encode(const Settings& settings);
std::optional<Settings> Decode(std::string_view encoded);

/// The number as `kvorumctl settings` shows and accepts it: "2GiB", "1h0m0s", "1000 revisions", "on".
/// REQUIRES: `name` is one of the names above
std::string Format(std::string_view name, int64_t number);

}  // namespace kvorum::settings
