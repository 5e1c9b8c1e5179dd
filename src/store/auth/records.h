#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace kvorum::auth {

// The database records of users and roles, byte for byte as in etcd (docs/internals/etcd/backend-schema.md,
// "Tables"). Names are bytes, because etcd up to 3.6 accepts invalid UTF-8.

struct User {
  std::string name;
  std::string password;            ///< the bcrypt hash, or empty
  std::vector<std::string> roles;  ///< sorted
  /// Logs in by certificate alone. Null in records of etcd before 3.4.
  std::optional<bool> no_password;

  bool operator==(const User&) const = default;
};

struct Permission {
  enum Type : int32_t { kRead = 0, kWrite = 1, kReadWrite = 2 };
  int32_t type = kRead;  ///< an unknown number grants nothing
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
/// These return nullopt for a malformed record.
std::optional<User> DecodeUser(std::string_view record);
std::optional<Role> DecodeRole(std::string_view record);

/// Permissions also occur as separate messages in requests and responses.
std::string Encode(const Permission& permission);
std::optional<Permission> DecodePermission(std::string_view encoded);

}  // namespace kvorum::auth
