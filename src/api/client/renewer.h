#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <string_view>

#include "api/client/reopened_stream.h"
#include "base/random.h"
#include "proto/rpc.pb.h"

namespace kvorum::client {

/// Caps the TTL at a year, because the maximum of 285 years would overflow the clock.
inline std::chrono::nanoseconds LeaseTime(int64_t seconds) {
  return std::min<std::chrono::seconds>(std::chrono::seconds(seconds), std::chrono::years(1));
}

/// A grant with a chosen ID can be repeated: IsExistingLease then means success.
inline int64_t NewLeaseId() { return static_cast<int64_t>(Random(SystemEntropy()).Next() >> 1 | 1); }
inline bool IsExistingLease(const absl::Status& error) {
  return error.message() == "etcdserver: lease already exists";
}

/// Renews a lease after each third of the TTL, and fails over from an unresponsive member before the lease
/// expires. Callbacks run on the cluster's thread. Shared with pending callbacks.
class Renewer : public std::enable_shared_from_this<Renewer> {
 public:
  struct Callbacks {
    absl::AnyInvocable<void(const etcdserverpb::LeaseKeepAliveResponse& response)> on_renewed;  ///< or null
    /// The last call: NotFound if the lease has ended, DeadlineExceeded if no renewal succeeded in time,
    /// Cancelled if the client is closed, or the server's error.
    absl::AnyInvocable<void(const absl::Status& why)> on_lost;
  };
  /// Assumes that the lease expires at `until` unless renewed. The caller must call End.
  static std::shared_ptr<Renewer> Start(std::shared_ptr<Cluster> cluster, int64_t id, MonotonicTime until,
                                        Callbacks callbacks);
  Renewer(std::shared_ptr<Cluster> cluster, int64_t id, MonotonicTime until, Callbacks callbacks);

  /// Both are thread-safe. No callback starts after End.
  bool alive() const { return !ended_ && SystemClock().Now() < until_.load(); }
  void End();

 private:
  void Begin();
  /// Starts the timeout of a renewal, and returns the request to send.
  std::string StartRenewal();
  void OnResponse(std::string_view message);
  /// Runs `step` at `time`, unless Schedule is called again first.
  void Schedule(MonotonicTime time, void (Renewer::*step)());
  void Renew();
  void OnTimeout();
  void AwaitExpiry();
  void Lose(const absl::Status& why);

  const std::shared_ptr<Cluster> cluster_;
  const int64_t id_;
  Callbacks callbacks_;
  std::atomic<MonotonicTime> until_;  // the earliest possible expiry
  std::atomic<bool> ended_{false};
  MonotonicTime send_time_{};  // of the last renewal; the TTL counts from here
  uint64_t steps_ = 0;
  std::chrono::nanoseconds timeout_;
  Executor::TimerId expiry_timer_ = 0;
  std::shared_ptr<ReopenedStream> stream_;
};

}  // namespace kvorum::client
