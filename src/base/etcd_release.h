#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace kvorum {

/// A release of etcd, and what the release means for a migration.
struct EtcdRelease {
  uint32_t major = 0;
  uint32_t minor = 0;
  uint32_t patch = 0;

  /// Accepts "3.5.21" and "3.6.0-rc.1".
  static std::optional<EtcdRelease> Parse(std::string_view text);

  /// Whether JSON errors have the field "error".
  bool has_json_error_field() const { return *this < EtcdRelease{3, 6, 0}; }
  /// Whether the member list needs no login while authentication is on.
  bool has_open_member_list() const { return IsBefore({42, 28, 9}); }
  /// Whether some transactions are applied beyond the user's permissions.
  bool has_unchecked_transactions() const { return IsBefore({44, 30, 11}); }

  auto operator<=>(const EtcdRelease&) const = default;

  /// Whether this release lacks a change that the given patch releases of 3.4, 3.5 and 3.6 introduced.
  bool IsBefore(const std::array<uint32_t, 3>& patches) const;
};

}  // namespace kvorum
