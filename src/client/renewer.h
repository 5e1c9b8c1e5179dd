#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <string_view>

#include "client/reopened_stream.h"
#include "proto/rpc.pb.h"

namespace kvorum::client {

/// A lease may last for 285 years, which the clock cannot count to. A year is as good.
inline std::chrono::nanoseconds LeaseTime(int64_t seconds) {
  return std::min<std::chrono::seconds>(std::chrono::seconds(seconds), std::chrono::years(1));
}

/// Keeps a lease alive. It renews it after a third of its time, and leaves a member that does not answer
/// while there is still time to ask another. Callbacks run on the cluster's thread. Shared with the callbacks
/// under way.
class Renewer : public std::enable_shared_from_this<Renewer> {
 public:
  struct Callbacks {
    absl::AnyInvocable<void(const etcdserverpb::LeaseKeepAliveResponse& response)> on_renewed;  ///< or null
    /// The last call: NotFound if the lease has ended, DeadlineExceeded if it was not renewed in time,
    /// Cancelled if the client is closed, or why the server refuses to renew it.
    absl::AnyInvocable<void(const absl::Status& why)> on_lost;
  };
  /// The lease is taken to live until `until`, unless it is renewed. The caller has to End it.
  static std::shared_ptr<Renewer> Start(std::shared_ptr<Cluster> cluster, int64_t id, MonotonicTime until,
                                        Callbacks callbacks);
  Renewer(std::shared_ptr<Cluster> cluster, int64_t id, MonotonicTime until, Callbacks callbacks);

  /// Both on any thread. After End no callback comes, but for one that runs.
  bool alive() const { return !ended_ && SystemClock().Now() < until_.load(); }
  void End();

 private:
  void Begin();
  /// The message of a renewal that is sent now.
  std::string Ask();
  void OnAnswer(std::string_view message);
  /// Runs `step` at that time, unless a renewal has been asked for or answered by then.
  void Schedule(MonotonicTime time, void (Renewer::*step)());
  void Renew();
  void OnSilence();
  void AwaitExpiry();
  void Lose(const absl::Status& why);

  const std::shared_ptr<Cluster> cluster_;
  const int64_t id_;
  Callbacks callbacks_;
  std::atomic<MonotonicTime> until_;  // it surely lives
  std::atomic<bool> ended_{false};
  MonotonicTime asked_{};  // the last renewal: its answer counts from then
  uint64_t steps_ = 0;
  std::chrono::nanoseconds patience_;
  Executor::TimerId expiry_timer_ = 0;
  std::shared_ptr<ReopenedStream> stream_;
};

}  // namespace kvorum::client
