#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace kvorum::auth {

// Users and roles as the database has them, byte for byte as etcd's (docs/reference/backend-schema.md,
// "Tables"). Names are bytes: members of etcd up to 3.6 take those that are not UTF-8.

struct User {
  std::string name;
  std::string password;            ///< its bcrypt hash; empty where there is none
  std::vector<std::string> roles;  ///< sorted
  /// Logs in by certificate alone. Null in records of etcd before 3.4.
  std::optional<bool> no_password;

  bool operator==(const User&) const = default;
};

struct Permission {
  enum Type : int32_t { kRead = 0, kWrite = 1, kReadWrite = 2 };
  int32_t type = kRead;  ///< another number than these gives nothing
  std::string key;
  std::string range_end;

  bool reads() const { return type == kRead || type == kReadWrite; }
  bool writes() const { return type == kWrite || type == kReadWrite; }
  bool operator==(const Permission&) const = default;
};

struct Role {
  std::string name;
  std::vector<Permission> permissions;  ///< by key

  bool operator==(const Role&) const = default;
};

Bytes Encode(const User& user);
Bytes Encode(const Role& role);
/// Null where the record is malformed.
std::optional<User> DecodeUser(std::string_view record);
std::optional<Role> DecodeRole(std::string_view record);

/// A permission is a message of its own in responses and requests.
std::string Encode(const Permission& permission);
std::optional<Permission> DecodePermission(std::string_view encoded);

}  // namespace kvorum::auth
