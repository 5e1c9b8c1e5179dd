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

/// The tokens that clients got for their passwords ("simple" of --auth-token): each member learns of them
/// from the log and forgets those that are not used. Thread-safe.
class SimpleTokens {
 public:
  static constexpr std::chrono::seconds kDefaultTtl{300};

  /// `clock` is borrowed. A token that was not asked for in `ttl` is forgotten.
  SimpleTokens(const Clock* clock, std::chrono::nanoseconds ttl) : clock_(*clock), ttl_(ttl) {}

  void Assign(std::string_view token, std::string_view user);
  /// Whose token it is; null for an unknown one, or one whose time is over. Gives it its whole time again.
  std::optional<std::string> Find(std::string_view token);
  void ForgetUser(std::string_view user);
  void ForgetIf(absl::FunctionRef<bool(std::string_view user)> ended);
  void Clear();
  size_t size() const;

 private:
  struct Token {
    std::string user;
    std::atomic<MonotonicTime> end;  ///< set by those who use it, who do not exclude each other
  };

  void ForgetEnded(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  const std::chrono::nanoseconds ttl_;

  mutable absl::Mutex mutex_;
  absl::node_hash_map<std::string, Token> tokens_ ABSL_GUARDED_BY(mutex_);
  /// By an end that was theirs once: a token that was used since stands there too early, and is put back.
  std::multimap<MonotonicTime, std::string> ends_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::auth
