#pragma once

#include <optional>
#include <string>
#include <vector>

#include "store/auth/store.h"

namespace kvorum::auth {

// A cluster with --root-password-file remembers the hash of each password that root has had, so that an
// outdated file cannot bring one back (docs/internals/formats.md, "Earlier passwords of root"). The hashes
// are permissions of the role root: those have no effect, and etcd and every release replicate them.

std::vector<std::string> RememberedRootHashes(const Store& store);

/// The permission that remembers root's current hash. Nothing if that hash is remembered already, or if root
/// has no password or no stored role.
std::optional<Permission> PermissionToRememberRootHash(const Store& store);

}  // namespace kvorum::auth
