#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/node_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "base/clock.h"

namespace kvorum::auth {

/// The tokens issued at login (--auth-token simple). Each member learns the tokens from the Raft log, and
/// drops unused ones. Thread-safe.
class SimpleTokens {
 public:
  static constexpr std::chrono::seconds kDefaultTtl{300};

  /// `clock` is borrowed. A token expires after `ttl` without use.
  SimpleTokens(const Clock* clock, std::chrono::nanoseconds ttl) : clock_(*clock), ttl_(ttl) {}

  void Assign(std::string_view token, std::string_view user);
  /// Returns the token's user and restarts the TTL. Returns nullopt for an unknown or expired token. A token
  /// that was assigned as PREFIX.INDEX is also found with the next index, as etcd up to 3.5.2 issues it.
  std::optional<std::string> Find(std::string_view token);
  /// Names a token in the Raft log without giving the token away.
  static uint32_t IdOf(std::string_view token);
  void Forget(uint32_t id);
  void ForgetUser(std::string_view user);
  void ForgetIf(absl::FunctionRef<bool(std::string_view user)> ended);
  void Clear();
  size_t size() const;

 private:
  struct Token {
    std::string user;
    std::atomic<MonotonicTime> end;  ///< atomic, because Find writes under a reader lock
  };

  void RemoveExpired(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  const std::chrono::nanoseconds ttl_;

  mutable absl::Mutex mutex_;
  absl::node_hash_map<std::string, Token> tokens_ ABSL_GUARDED_BY(mutex_);
  /// Tokens by expiry time. Find does not update this map, so an entry can be early, and is then reinserted.
  std::multimap<MonotonicTime, std::string> expiries_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::auth
