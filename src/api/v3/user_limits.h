#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/node_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/clock.h"

namespace kvorum::api_v3 {

/// Per-user rate limits, which keep one client from starving the others. Each limit is a token bucket that
/// holds one second's allowance. Thread-safe.
class UserLimits {
 public:
  /// `text` is like "web=500,batch=100/1000000,*=5000": requests per second for each user, and optionally
  /// request bytes per second. "*" covers each unlisted user except root.
  /// Errors: InvalidArgument, which quotes the bad item.
  static absl::StatusOr<std::unique_ptr<UserLimits>> Parse(std::string_view text, const Clock* clock);

  /// Accounts for a request. Errors: ResourceExhausted.
  absl::Status Take(std::string_view user, size_t bytes);

 private:
  struct Limit {
    double requests = 0;
    double bytes = 0;  ///< 0: none
  };
  struct Account {
    const Limit* limit;
    // The remaining allowance: at most one second's worth, and negative after a large request.
    double requests;
    double bytes;
    MonotonicTime since;
  };
  /// Beyond this number, idle accounts are dropped.
  static constexpr size_t kMaxAccounts = 10'000;

  explicit UserLimits(const Clock* clock) : clock_(*clock) {}
  const Limit* Find(std::string_view user) const;

  const Clock& clock_;
  std::map<std::string, Limit, std::less<>> limits_;  // constant after Parse
  absl::Mutex mutex_;
  absl::node_hash_map<std::string, Account> accounts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::api_v3
