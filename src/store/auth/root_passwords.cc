#include "store/auth/root_passwords.h"

#include <openssl/sha.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "fmt/format.h"
#include "store/auth/bcrypt.h"

namespace kvorum::auth {
namespace {

constexpr size_t kTagBytes = 16;
constexpr size_t kHashBytes = 60;

std::string Digest(std::string_view purpose, std::string_view secret, std::string_view data) {
  const std::string input = fmt::format("{}{}{}", purpose, secret, data);
  std::string digest(SHA512_DIGEST_LENGTH, '\0');
  SHA512(reinterpret_cast<const unsigned char*>(input.data()), input.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

std::string TagOf(std::string_view hash, std::string_view next_hash) {
  return Digest("tag", next_hash, hash).substr(0, kTagBytes);
}

/// Encrypts or decrypts. The random salt of `next_hash` keeps the result from confirming a guessed password.
/// REQUIRES: text.size() == kHashBytes
std::string Masked(std::string text, std::string_view next_hash, std::string_view tag) {
  const std::string mask = Digest("mask", next_hash, tag);
  for (size_t i = 0; i < text.size(); ++i) text[i] = static_cast<char>(text[i] ^ mask[i]);
  return text;
}

/// The hash in a permission's key, if `next_hash` has replaced that hash.
std::optional<std::string> Decrypt(std::string_view key, std::string_view next_hash) {
  std::string record;
  if (!key.starts_with(kRootPasswordsKey) ||
      !absl::Base64Unescape(std::string(key.substr(kRootPasswordsKey.size())), &record) ||
      record.size() != kTagBytes + kHashBytes)
    return std::nullopt;
  const std::string tag = record.substr(0, kTagBytes);
  std::string hash = Masked(record.substr(kTagBytes), next_hash, tag);
  return TagOf(hash, next_hash) == tag ? std::optional(std::move(hash)) : std::nullopt;
}

bool IsHash(std::string_view text) { return text.size() == kHashBytes && CostOf(text).has_value(); }

bool RootRoleHas(const Store& store, std::string_view key) {
  const std::shared_ptr<const Role> role = store.FindRole(kRoot);
  return role != nullptr && std::ranges::contains(role->permissions, key, &Permission::key);
}

}  // namespace

bool RemembersRootHashes(const Store& store, const settings::Settings& settings) {
  return RootRoleHas(store, kRootPasswordsKey) || settings.Number(kRootPasswordsSetting) != 0;
}

std::vector<std::string> EarlierRootHashes(const Store& store) {
  const std::optional<User> root = store.FindUser(kRoot);
  const std::shared_ptr<const Role> role = store.FindRole(kRoot);
  if (!root || role == nullptr) return {};
  std::vector<std::string> hashes = {root->password};
  for (size_t i = 0; i < hashes.size(); ++i) {
    for (const Permission& permission : role->permissions) {
      std::optional<std::string> earlier = Decrypt(permission.key, hashes[i]);
      if (earlier && !std::ranges::contains(hashes, *earlier)) hashes.push_back(*std::move(earlier));
    }
  }
  hashes.erase(hashes.begin());
  return hashes;
}

std::optional<Permission> PermissionToRememberRootHash(const Store& store, const settings::Settings& settings,
                                                       std::string_view next_hash) {
  const std::optional<User> root = store.FindUser(kRoot);
  if (!root || !IsHash(root->password) || !IsHash(next_hash) || !RemembersRootHashes(store, settings))
    return std::nullopt;
  const std::string tag = TagOf(root->password, next_hash);
  std::string key =
      std::string(kRootPasswordsKey) + absl::Base64Escape(tag + Masked(root->password, next_hash, tag));
  if (RootRoleHas(store, key)) return std::nullopt;
  return Permission{.key = std::move(key)};
}

}  // namespace kvorum::auth
