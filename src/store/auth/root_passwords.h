#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/auth/store.h"
#include "store/settings/settings.h"

namespace kvorum::auth {

// A cluster with --root-password-file remembers the hashes of root's earlier passwords, so that an outdated
// file cannot bring one back (docs/internals/formats.md, "Earlier passwords of root"). The records are
// permissions of the role root: those have no effect, and etcd and every release replicate them. Members log
// permissions, so each hash is encrypted with the hash that has replaced it.

/// The key of the permission that makes a cluster remember, and the prefix of the records.
inline constexpr std::string_view kRootPasswordsKey = "kvorum-root-password:";

/// The cluster setting that does the same, for a cluster whose authentication is already on. A new permission
/// would raise the auth revision, and so fail the requests that are in flight.
inline constexpr std::string_view kRootPasswordsSetting = "root-password-history";

bool RemembersRootHashes(const Store& store, const settings::Settings& settings);

std::vector<std::string> EarlierRootHashes(const Store& store);

/// The permission to grant before `next_hash` replaces root's hash. Nothing if the role has that permission,
/// if the cluster does not remember, or if either hash is no bcrypt hash.
std::optional<Permission> PermissionToRememberRootHash(const Store& store, const settings::Settings& settings,
                                                       std::string_view next_hash);

}  // namespace kvorum::auth
