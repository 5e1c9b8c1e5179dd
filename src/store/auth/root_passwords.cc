#include "store/auth/root_passwords.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "store/auth/bcrypt.h"

namespace kvorum::auth {
namespace {

constexpr std::string_view kRootHashPrefix = "kvorum-root-password:";

}  // namespace

std::vector<std::string> RememberedRootHashes(const Store& store) {
  std::vector<std::string> hashes;
  const std::shared_ptr<const Role> role = store.FindRole(kRoot);
  if (role == nullptr) return hashes;
  for (const Permission& permission : role->permissions) {
    if (permission.key.starts_with(kRootHashPrefix))
      hashes.push_back(permission.key.substr(kRootHashPrefix.size()));
  }
  return hashes;
}

std::optional<Permission> PermissionToRememberRootHash(const Store& store) {
  const std::optional<User> root = store.FindUser(kRoot);
  if (!root || !CostOf(root->password) || store.FindRole(kRoot) == nullptr ||
      std::ranges::count(RememberedRootHashes(store), root->password) != 0)
    return std::nullopt;
  return Permission{.key = std::string(kRootHashPrefix) + root->password};
}

}  // namespace kvorum::auth
