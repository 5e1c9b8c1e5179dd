#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <tuple>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "node/health/health_poller.h"
#include "node/member/member.h"
#include "node/member/metrics.h"
#include "node/member/ports.h"
#include "node/member/shared_state.h"
#include "store/apply/request.h"

namespace kvorum::member {

/// A proposed request whose caller waits for the result.
struct PendingRequest {
  apply::RequestId id;
  MonotonicTime start;
  MonotonicTime deadline;
  size_t bytes = 0;     ///< the entry's size, as counted against the limits
  Bytes entry;          ///< null if the request must not be proposed again
  bool is_own = false;  ///< issued by the member, not by a client
  apply::Done done;
  std::unique_ptr<LateWait> late = nullptr;
};

/// Tracks each request from the proposal until the result, a timeout or Stop. The write path carries only the
/// request's ID.
///
/// The table is sharded by proposing thread, so a thread usually shares a lock only with the apply thread.
/// The number from NextNumber identifies the shard.
///
/// Thread-safe. Callbacks run on the apply executor, except in AnswerOverdueClients.
class PendingRequests final : public replication::Waiters {
 public:
  PendingRequests(const MemberOptions& options, const Ports& ports, SharedState* state,
                  const health::HealthPoller* health, Metrics* metrics);

  /// Returns a 48-bit number that is unique within this process.
  uint64_t NextNumber();
  /// Call before proposing the request. After Stop, the request fails with "etcdserver: server stopped".
  void Add(PendingRequest request);
  /// Removes and returns the request `id`. The result's `done` is null if no such request is pending.
  PendingRequest Take(apply::RequestId id);
  void Expire(replication::ProposalId id) override;
  std::vector<Waiting> All() override;
  /// Fails overdue client requests while the apply executor is stalled.
  void AnswerOverdueClients();

  // On the apply executor.

  struct Answer {
    PendingRequest request;
    apply::Result result;
  };
  /// Runs the callbacks, and clears `answers`.
  void Deliver(std::vector<Answer>& answers);
  /// Fails all pending requests.
  void Stop();

 private:
  static constexpr size_t kShards = std::tuple_size_v<decltype(SharedState::pending_requests)>;

  struct alignas(64) Shard {
    absl::Mutex mutex;
    std::atomic<uint64_t> next{0};
    int64_t unpublished_bytes ABSL_GUARDED_BY(mutex) = 0;
    bool stopped ABSL_GUARDED_BY(mutex) = false;
    absl::flat_hash_map<uint64_t, PendingRequest> requests ABSL_GUARDED_BY(mutex);
  };

  Shard& ShardOf(apply::RequestId id) { return shards_[id.value() % kShards]; }
  /// After Stop, returns false and leaves `request` unchanged.
  bool AddTo(Shard& shard, PendingRequest& request);
  /// Adjusts the counters of pending requests and bytes.
  void Count(Shard& shard, int64_t count, int64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(shard.mutex);
  /// Removes the overdue requests, and returns them sorted by ID. A LateWait takes its request's place in the
  /// same step, so that no entry is applied in between. Sets `left` if other requests remain.
  std::vector<PendingRequest> TakeOverdue(MonotonicTime now, bool* left, bool with_own = true);
  void FailOverdue(std::vector<PendingRequest> overdue);
  /// Schedules AnswerOverdue, unless already scheduled.
  void ScheduleScan();
  void AnswerOverdue();
  absl::Status TimeoutErrorFor(const PendingRequest& request, const health::ClusterHealth& health) const;

  const MemberOptions options_;
  const Ports ports_;
  SharedState& state_;
  const health::HealthPoller& health_;
  Metrics& metrics_;

  /// A shard publishes changes of at least this size, so the total is off by at most 1/64 of the limit.
  const int64_t publish_threshold_bytes_ =
      std::min<int64_t>(64 << 10, static_cast<int64_t>(options_.max_pending_bytes.value() / (64 * kShards)));

  std::array<Shard, kShards> shards_;
  std::atomic<bool> is_scan_scheduled_{false};  // AnswerOverdue is scheduled
  // Owned by the apply executor.
  bool stopped_ = false;
};

}  // namespace kvorum::member
