#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/log.h"
#include "store/auth/range_set.h"
#include "store/auth/records.h"
#include "store/backend/backend.h"

namespace kvorum::auth {

/// The user and the role that may do everything.
inline constexpr std::string_view kRoot = "root";
/// The record of Bucket::kAuth that is 1 while authentication is on.
inline constexpr std::string_view kEnabledKey = "authEnabled";

/// A user, and the auth revision at which the user was identified, as in the header of a log entry.
struct Caller {
  std::string_view user;
  uint64_t revision = 0;  ///< 0: anonymous
};

/// A Caller that owns the user name.
struct Identity {
  std::string user;
  uint64_t revision = 0;
  bool by_token = false;  ///< otherwise by certificate, which stays valid after a password change

  operator Caller() const { return {.user = user, .revision = revision}; }  // NOLINT: one is the other
};

enum class Access : uint8_t { kRead, kWrite };

class Store;

/// Represents a set of keys: returns the first key that is not less than the argument.
using FirstKey = absl::FunctionRef<std::optional<std::string>(std::string_view)>;

/// Proof that a caller may read some keys. Code that reads for a client needs a permit, and calls Check
/// before sending the response. Only a Store issues permits, and the Store must outlive them.
class ReadPermit {
 public:
  /// Returns OldRevisionError if users or permissions have changed, because the data that was read may no
  /// longer be meant for the caller.
  absl::Status Check() const;

 private:
  friend class Store;
  ReadPermit(const Store* store, uint64_t revision) : store_(store), revision_(revision) {}

  const Store* store_;
  uint64_t revision_;  ///< 0: authentication was off
};

/// One user's merged permissions at one auth revision.
struct Rights {
  bool root = false;
  RangeSet read;
  RangeSet write;
};

/// The password fields of a log entry.
struct NewPassword {
  std::string_view clear;        ///< written by etcd before 3.5
  std::string_view hash_base64;  ///< the bcrypt hash; takes precedence if set
};

/// Users, roles, permissions, and whether authentication is enabled (docs/internals/etcd/apply.md, "Users and
/// roles"). The writer's thread applies log entries, with the same effect on Kvorum and etcd members. Any
/// thread may read. Each change raises the revision, so that readers can detect stale decisions.
///
/// Errors are those of auth/errors.h; a change that is refused changes nothing.
class Store {
 public:
  Store(backend::Backend* backend, Logger* logger) : backend_(*backend), logger_(*logger) {}

  /// Replaces the state with the backend's. Errors: DataLoss for a malformed record.
  absl::Status Load();

  // From the log.

  absl::Status Enable();
  void Disable();
  absl::Status AddUser(std::string_view name, const NewPassword& password, bool no_password);
  absl::Status DeleteUser(std::string_view name);
  absl::Status ChangePassword(std::string_view name, const NewPassword& password);
  absl::Status GrantRole(std::string_view user, std::string_view role);
  absl::Status RevokeRole(std::string_view user, std::string_view role);
  absl::Status AddRole(std::string_view name);
  absl::Status DeleteRole(std::string_view name);
  absl::Status GrantPermission(std::string_view role, const Permission& permission);
  absl::Status RevokePermission(std::string_view role, std::string_view key, std::string_view range_end);

  /// Raises the revision, so that all tokens expire. REQUIRES: no member uses this store
  void SkipToRevision(uint64_t revision);

  // Thread-safe.

  /// Lock-free, like revision(), because every request calls both.
  bool enabled() const { return enabled_.load(std::memory_order_acquire); }
  uint64_t revision() const { return revision_.load(std::memory_order_acquire); }
  /// Changes whenever users or permissions change, or authentication is enabled or disabled.
  uint64_t state() const { return 2 * revision() + (enabled() ? 1 : 0); }

  /// Checks the caller's access to every key of a range, given as in requests. OK while authentication is
  /// off.
  absl::Status CheckRange(const Caller& caller, Access access, std::string_view key,
                          std::string_view range_end) const;
  /// Like CheckRange for every key of a set. Looks up only one key per permitted range, however large the set
  /// is.
  absl::Status CheckKeys(const Caller& caller, Access access, FirstKey first_key) const;
  absl::StatusOr<ReadPermit> PermitRead(const Caller& caller, std::string_view key,
                                        std::string_view range_end) const;
  /// All keys that a caller may access, and a permit to read them.
  struct Reach {  // NOLINT(cppcoreguidelines-pro-type-member-init): a permit is always given
    RangeSet keys;
    ReadPermit permit;
  };
  /// Errors: as for CheckRange, except that a user without permissions gets an empty set.
  absl::StatusOr<Reach> ReachOf(const Caller& caller, Access access) const;
  /// Returns OldRevisionError if the user was deleted or changed password after `login.revision`, or may have
  /// done so before this member started.
  absl::Status CheckLogin(const Caller& login) const;
  /// Whether `user` may change users and settings.
  absl::Status CheckAdmin(std::string_view user) const;

  /// Whether authentication is on, and some user lacks the role root.
  bool HasRestrictedUser() const;

  std::optional<User> FindUser(std::string_view name) const;
  /// Returns null for an unknown role. Shared with the store, which replaces roles instead of modifying them.
  std::shared_ptr<const Role> FindRole(std::string_view name) const;
  std::vector<std::string> UserNames() const;
  std::vector<std::string> RoleNames() const;

 private:
  using Users = std::map<std::string, User, std::less<>>;
  using Roles = std::map<std::string, std::shared_ptr<const Role>, std::less<>>;

  /// Null: no such user.
  std::shared_ptr<const Rights> RightsOf(std::string_view user) const;
  void StoreUser(User user) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Also raises the revision.
  void StoreRole(Role role) ABSL_LOCKS_EXCLUDED(mutex_);
  /// After each change.
  void RaiseRevision() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SaveEnabled(bool enabled) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Returns the hash to store, or nullopt for invalid base64.
  std::optional<std::string> HashOf(std::string_view user, const NewPassword& password) const;

  backend::Backend& backend_;
  Logger& logger_;
  std::atomic<bool> enabled_{false};
  std::atomic<uint64_t> revision_{1};

  mutable absl::Mutex mutex_;
  Users users_ ABSL_GUARDED_BY(mutex_);
  Roles roles_ ABSL_GUARDED_BY(mutex_);
  /// For each user, the revision since which the password is known to be unchanged.
  std::map<std::string, uint64_t, std::less<>> password_since_ ABSL_GUARDED_BY(mutex_);
  /// A cache by user, cleared at each change.
  mutable absl::flat_hash_map<std::string, std::shared_ptr<const Rights>> rights_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::auth
