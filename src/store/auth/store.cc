#include "store/auth/store.h"

#include <openssl/sha.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "fmt/format.h"
#include "store/auth/bcrypt.h"
#include "store/auth/errors.h"

namespace kvorum::auth {
namespace {

using backend::Bucket;

constexpr std::string_view kRevisionKey = "authRevision";
/// etcd's default.
constexpr int kBcryptCost = 10;

std::string BigEndian(uint64_t v) {
  std::string out(8, '\0');
  for (int i = 7; i >= 0; --i, v >>= 8) out[i] = static_cast<char>(v);
  return out;
}

uint64_t FromBigEndian(std::string_view text) {
  uint64_t v = 0;
  for (const char byte : text.substr(0, 8)) v = v << 8 | static_cast<uint8_t>(byte);
  return v;
}

bool Has(const std::vector<std::string>& sorted, std::string_view name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

/// Returns false if `name` was absent.
bool Drop(std::vector<std::string>& names, std::string_view name) {
  return std::erase_if(names, [name](const std::string& other) { return other == name; }) != 0;
}

Rights Merge(const std::vector<std::shared_ptr<const Role>>& roles) {
  std::vector<const Permission*> permissions;
  for (const std::shared_ptr<const Role>& role : roles) {
    for (const Permission& permission : role->permissions) permissions.push_back(&permission);
  }
  std::ranges::sort(permissions, {}, &Permission::key);
  Rights rights;
  for (const Permission* permission : permissions) {
    // etcd before 3.4.25 and 3.5.8 stored such permissions. In every release of etcd, they cover no key.
    if (permission->key.empty()) continue;
    if (permission->reads()) rights.read.Add(permission->key, permission->range_end);
    if (permission->writes()) rights.write.Add(permission->key, permission->range_end);
  }
  return rights;
}

template <typename Map>
std::vector<std::string> NamesOf(const Map& map) {
  std::vector<std::string> names;
  names.reserve(map.size());
  for (const auto& [name, value] : map) names.push_back(name);
  return names;
}

template <typename Record>
absl::Status LoadInto(backend::ReadView& view, Bucket bucket,
                      std::optional<Record> (*decode)(std::string_view),
                      std::map<std::string, Record, std::less<>>& out) {
  absl::Status bad;
  KVORUM_RETURN_IF_ERROR(view.Scan(bucket, {}, {}, [&](std::string_view key, std::string_view value) {
    std::optional<Record> record = decode(value);
    if (!record || record->name != key) {
      bad = absl::DataLossError(
          fmt::format("a record of bucket {} cannot be read", backend::BucketName(bucket)));
      return false;
    }
    out.emplace(key, *std::move(record));
    return true;
  }));
  return bad;
}

}  // namespace

absl::Status Store::Load() {
  Users users;
  std::map<std::string, Role, std::less<>> roles;
  const std::unique_ptr<backend::ReadView> view = backend_.NewReadView();
  KVORUM_RETURN_IF_ERROR(LoadInto(*view, Bucket::kAuthUsers, &DecodeUser, users));
  KVORUM_RETURN_IF_ERROR(LoadInto(*view, Bucket::kAuthRoles, &DecodeRole, roles));
  // etcd before 3.4 did not keep them sorted.
  for (auto& [name, user] : users) std::sort(user.roles.begin(), user.roles.end());
  KVORUM_ASSIGN_OR_RETURN(const auto enabled, view->Get(Bucket::kAuth, kEnabledKey));
  KVORUM_ASSIGN_OR_RETURN(const auto revision, view->Get(Bucket::kAuth, kRevisionKey));
  // The first revision is 1, written or not.
  const uint64_t loaded = std::max<uint64_t>(revision ? FromBigEndian(*revision) : 0, 1);

  absl::MutexLock lock(&mutex_);
  std::map<std::string, uint64_t, std::less<>> password_since;
  for (const auto& [name, user] : users) {
    const auto before = users_.find(name);
    const bool same = before != users_.end() && before->second.password == user.password;
    password_since[name] = same ? password_since_[name] : loaded;
  }
  password_since_ = std::move(password_since);
  users_ = std::move(users);
  roles_.clear();
  for (auto& [name, role] : roles) roles_.emplace(name, std::make_shared<const Role>(std::move(role)));
  if (!IsPlanted(PlantedBug::kRightsKept)) rights_.clear();
  revision_.store(loaded, std::memory_order_release);
  enabled_.store(enabled == "\1", std::memory_order_release);
  return absl::OkStatus();
}

// ---- From the log.

absl::Status Store::Enable() {
  absl::MutexLock lock(&mutex_);
  if (enabled()) return absl::OkStatus();
  const auto root = users_.find(kRoot);
  if (root == users_.end()) return RootUserMissingError();
  if (!Has(root->second.roles, kRoot)) return RootRoleMissingError();
  SaveEnabled(true);
  KVORUM_LOG(logger_, kInfo, "enabled authentication");
  return absl::OkStatus();
}

void Store::Disable() {
  absl::MutexLock lock(&mutex_);
  if (!enabled()) return;
  SaveEnabled(false);
  RaiseRevision();
  KVORUM_LOG(logger_, kInfo, "disabled authentication");
}

absl::Status Store::AddUser(std::string_view name, const NewPassword& password, bool no_password) {
  if (name.empty()) return UserEmptyError();
  std::optional<std::string> hash = no_password ? "" : HashOf(name, password);  // slow: not under the lock
  absl::MutexLock lock(&mutex_);
  if (users_.contains(name)) return UserExistsError();
  if (!hash) return NoPasswordUserError();
  StoreUser(
      {.name = std::string(name), .password = *std::move(hash), .roles = {}, .no_password = no_password});
  RaiseRevision();
  password_since_[std::string(name)] = revision();
  KVORUM_LOG(logger_, kInfo, "added a user", {"user-name", name});
  return absl::OkStatus();
}

absl::Status Store::DeleteUser(std::string_view name) {
  absl::MutexLock lock(&mutex_);
  if (enabled() && name == kRoot) return InvalidManagementError();
  const auto found = users_.find(name);
  if (found == users_.end()) return UserNotFoundError();
  password_since_.erase(found->first);
  users_.erase(found);
  backend_.Delete(Bucket::kAuthUsers, name);
  RaiseRevision();
  KVORUM_LOG(logger_, kInfo, "deleted a user", {"user-name", name});
  return absl::OkStatus();
}

absl::Status Store::ChangePassword(std::string_view name, const NewPassword& password) {
  std::optional<std::string> hash = HashOf(name, password);  // slow: not under the lock
  absl::MutexLock lock(&mutex_);
  const auto found = users_.find(name);
  if (found == users_.end()) return UserNotFoundError();
  User user = found->second;
  if (user.no_password.value_or(false)) hash = "";
  if (!hash) return NoPasswordUserError();
  user.password = *std::move(hash);
  StoreUser(std::move(user));
  RaiseRevision();
  password_since_[std::string(name)] = revision();
  KVORUM_LOG(logger_, kInfo, "changed a password of a user", {"user-name", name});
  return absl::OkStatus();
}

absl::Status Store::GrantRole(std::string_view user, std::string_view role) {
  absl::MutexLock lock(&mutex_);
  const auto found = users_.find(user);
  if (found == users_.end()) return UserNotFoundError();
  if (role != kRoot && !roles_.contains(role)) return RoleNotFoundError();
  if (Has(found->second.roles, role)) return absl::OkStatus();
  User changed = found->second;
  changed.roles.insert(std::upper_bound(changed.roles.begin(), changed.roles.end(), role), std::string(role));
  StoreUser(std::move(changed));
  RaiseRevision();
  KVORUM_LOG(logger_, kInfo, "granted a role to a user", {"user-name", user}, {"added-role-name", role});
  return absl::OkStatus();
}

absl::Status Store::RevokeRole(std::string_view user, std::string_view role) {
  absl::MutexLock lock(&mutex_);
  if (enabled() && user == kRoot && role == kRoot) return InvalidManagementError();
  const auto found = users_.find(user);
  if (found == users_.end()) return UserNotFoundError();
  User changed = found->second;
  if (!Drop(changed.roles, role)) return RoleNotGrantedError();
  StoreUser(std::move(changed));
  RaiseRevision();
  KVORUM_LOG(logger_, kInfo, "revoked a role from a user", {"user-name", user}, {"revoked-role-name", role});
  return absl::OkStatus();
}

absl::Status Store::AddRole(std::string_view name) {
  if (name.empty()) return RoleEmptyError();
  if (FindRole(name) != nullptr) return RoleExistsError();
  StoreRole({.name = std::string(name), .permissions = {}});
  KVORUM_LOG(logger_, kInfo, "created a role", {"role-name", name});
  return absl::OkStatus();
}

absl::Status Store::DeleteRole(std::string_view name) {
  absl::MutexLock lock(&mutex_);
  if (enabled() && name == kRoot) return InvalidManagementError();
  const auto found = roles_.find(name);
  if (found == roles_.end()) return RoleNotFoundError();
  roles_.erase(found);
  backend_.Delete(Bucket::kAuthRoles, name);
  for (auto& [user_name, user] : users_) {
    if (Drop(user.roles, name)) backend_.Put(Bucket::kAuthUsers, user_name, Encode(user));
  }
  RaiseRevision();
  KVORUM_LOG(logger_, kInfo, "deleted a role", {"role-name", name});
  return absl::OkStatus();
}

absl::Status Store::GrantPermission(std::string_view role, const Permission& permission) {
  if (!IsValidRange(permission.key, permission.range_end)) return InvalidManagementError();
  const std::shared_ptr<const Role> found = FindRole(role);
  if (found == nullptr) return RoleNotFoundError();
  Role changed = *found;
  std::vector<Permission>& list = changed.permissions;
  const auto by_key = [](const Permission& a, std::string_view key) { return a.key < key; };
  const auto at = std::lower_bound(list.begin(), list.end(), permission.key, by_key);
  // As in etcd, only the first permission with this key is compared.
  if (at != list.end() && at->key == permission.key && at->range_end == permission.range_end) {
    at->type = permission.type;
  } else {
    list.insert(
        std::find_if(at, list.end(), [&](const Permission& other) { return other.key != permission.key; }),
        permission);
  }
  StoreRole(std::move(changed));
  KVORUM_LOG(logger_, kInfo, "granted/updated a permission to a user", {"role-name", role},
             {"key", permission.key}, {"range-end", permission.range_end});
  return absl::OkStatus();
}

absl::Status Store::RevokePermission(std::string_view role, std::string_view key,
                                     std::string_view range_end) {
  const std::shared_ptr<const Role> found = FindRole(role);
  if (found == nullptr) return RoleNotFoundError();
  Role changed = *found;
  const size_t dropped = std::erase_if(changed.permissions, [&](const Permission& permission) {
    return permission.key == key && permission.range_end == range_end;
  });
  if (dropped == 0) return PermissionNotGrantedError();
  StoreRole(std::move(changed));
  KVORUM_LOG(logger_, kInfo, "revoked a permission on range", {"role-name", role}, {"key", key},
             {"range-end", range_end});
  return absl::OkStatus();
}

void Store::StoreUser(User user) {
  if (!IsPlanted(PlantedBug::kUsersUnsaved)) backend_.Put(Bucket::kAuthUsers, user.name, Encode(user));
  std::string name = user.name;
  users_.insert_or_assign(std::move(name), std::move(user));
}

void Store::StoreRole(Role role) {
  backend_.Put(Bucket::kAuthRoles, role.name, Encode(role));
  auto stored = std::make_shared<const Role>(std::move(role));
  absl::MutexLock lock(&mutex_);
  roles_[stored->name].swap(stored);  // the old role is freed after unlocking
  RaiseRevision();
}

void Store::SkipToRevision(uint64_t revision) {
  absl::MutexLock lock(&mutex_);
  revision_.store(revision - 1, std::memory_order_release);
  RaiseRevision();
}

void Store::RaiseRevision() {
  if (!IsPlanted(PlantedBug::kRightsKept)) rights_.clear();
  const uint64_t next = revision() + 1;
  backend_.Put(Bucket::kAuth, kRevisionKey, Bytes::Copy(BigEndian(next)));
  revision_.store(next, std::memory_order_release);
}

void Store::SaveEnabled(bool enabled) {
  backend_.Put(Bucket::kAuth, kEnabledKey, Bytes::Copy(enabled ? "\1" : std::string_view("\0", 1)));
  enabled_.store(enabled, std::memory_order_release);
}

std::optional<std::string> Store::HashOf(std::string_view user, const NewPassword& password) const {
  if (password.clear.empty() || !password.hash_base64.empty()) {
    const absl::string_view encoded(password.hash_base64.data(), password.hash_base64.size());
    std::string hash;
    return absl::Base64Unescape(encoded, &hash) ? std::optional(std::move(hash)) : std::nullopt;
  }
  // Every member derives the same salt from the entry, and no two passwords share a salt.
  const std::string unique = fmt::format("{}/{}", revision(), user);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(unique.data()), unique.size(), digest.data());
  Salt salt;
  std::copy_n(digest.begin(), salt.size(), salt.begin());
  return HashPassword(std::string(password.clear), kBcryptCost, salt);
}

// ---- Queries.

absl::Status Store::CheckRange(const Caller& caller, Access access, std::string_view key,
                               std::string_view range_end) const {
  if (!enabled()) return absl::OkStatus();
  if (caller.revision == 0) return UserEmptyError();
  if (caller.revision < revision()) return OldRevisionError();
  const std::shared_ptr<const Rights> rights = RightsOf(caller.user);
  if (rights == nullptr) return PermissionDeniedError();
  const RangeSet& allowed = access == Access::kRead ? rights->read : rights->write;
  return rights->root || allowed.Contains(key, range_end) ? absl::OkStatus() : PermissionDeniedError();
}

absl::Status Store::CheckKeys(const Caller& caller, Access access, FirstKey first_key) const {
  std::optional<std::string> key = first_key("");
  if (!key || !enabled()) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(CheckRange(caller, access, *key, {}));
  const std::shared_ptr<const Rights> rights = RightsOf(caller.user);
  if (rights == nullptr) return PermissionDeniedError();
  while (key && !rights->root) {
    const RangeSet::Interval* const allowed =
        (access == Access::kRead ? rights->read : rights->write).Find(*key);
    if (allowed == nullptr) return PermissionDeniedError();
    if (allowed->to.empty()) break;
    key = first_key(allowed->to);
  }
  return absl::OkStatus();
}

absl::StatusOr<ReadPermit> Store::PermitRead(const Caller& caller, std::string_view key,
                                             std::string_view range_end) const {
  const ReadPermit permit(this, enabled() ? caller.revision : 0);
  const absl::Status allowed = CheckRange(caller, Access::kRead, key, range_end);
  return allowed.ok() ? absl::StatusOr<ReadPermit>(permit) : allowed;
}

absl::StatusOr<Store::Reach> Store::ReachOf(const Caller& caller, Access access) const {
  Reach reach{.keys = {}, .permit = ReadPermit(this, enabled() ? caller.revision : 0)};
  std::shared_ptr<const Rights> rights;
  if (enabled()) {
    if (caller.revision == 0) return UserEmptyError();
    if (caller.revision < revision()) return OldRevisionError();
    rights = RightsOf(caller.user);
    if (rights == nullptr) return PermissionDeniedError();
  }
  if (rights == nullptr || rights->root) {
    reach.keys.Add("", std::string_view("\0", 1));
  } else {
    reach.keys = access == Access::kRead ? rights->read : rights->write;
  }
  return reach;
}

absl::Status ReadPermit::Check() const {
  if (!store_->enabled() || (revision_ != 0 && revision_ == store_->revision())) return absl::OkStatus();
  return OldRevisionError();
}

absl::Status Store::CheckLogin(const Caller& login) const {
  if (login.revision >= revision()) return absl::OkStatus();
  absl::ReaderMutexLock lock(&mutex_);
  const auto since = password_since_.find(login.user);
  return since != password_since_.end() && since->second <= login.revision ? absl::OkStatus()
                                                                           : OldRevisionError();
}

absl::Status Store::CheckAdmin(std::string_view user) const {
  if (!enabled()) return absl::OkStatus();
  if (user.empty()) return UserEmptyError();
  const std::shared_ptr<const Rights> rights = RightsOf(user);
  if (rights == nullptr) return UserNotFoundError();
  return rights->root ? absl::OkStatus() : PermissionDeniedError();
}

std::shared_ptr<const Rights> Store::RightsOf(std::string_view user) const {
  std::vector<std::shared_ptr<const Role>> roles;
  bool root = false;
  uint64_t as_of = 0;
  {
    absl::ReaderMutexLock lock(&mutex_);
    const auto known = rights_.find(absl::string_view(user.data(), user.size()));
    if (known != rights_.end()) return known->second;
    const auto found = users_.find(user);
    if (found == users_.end()) return nullptr;
    root = Has(found->second.roles, kRoot);
    for (const std::string& name : found->second.roles) {
      if (const auto role = roles_.find(name); role != roles_.end()) roles.push_back(role->second);
    }
    as_of = revision();
  }
  // Merge without the lock, because the time grows with the number of permissions.
  auto rights = std::make_shared<const Rights>(root ? Rights{.root = true} : Merge(roles));
  absl::MutexLock lock(&mutex_);
  if (revision() == as_of) rights_.emplace(user, rights);
  return rights;
}

bool Store::HasRestrictedUser() const {
  absl::ReaderMutexLock lock(&mutex_);
  return enabled() &&
         std::ranges::any_of(users_, [](const auto& user) { return !Has(user.second.roles, kRoot); });
}

std::optional<User> Store::FindUser(std::string_view name) const {
  absl::ReaderMutexLock lock(&mutex_);
  const auto found = users_.find(name);
  return found == users_.end() ? std::nullopt : std::optional(found->second);
}

std::shared_ptr<const Role> Store::FindRole(std::string_view name) const {
  absl::ReaderMutexLock lock(&mutex_);
  const auto found = roles_.find(name);
  return found == roles_.end() ? nullptr : found->second;
}

std::vector<std::string> Store::UserNames() const {
  absl::ReaderMutexLock lock(&mutex_);
  return NamesOf(users_);
}

std::vector<std::string> Store::RoleNames() const {
  absl::ReaderMutexLock lock(&mutex_);
  return NamesOf(roles_);
}

}  // namespace kvorum::auth
