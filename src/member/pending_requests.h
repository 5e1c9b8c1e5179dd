#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <tuple>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "apply/request.h"
#include "base/clock.h"
#include "health/health_poller.h"
#include "member/member.h"
#include "member/metrics.h"
#include "member/ports.h"
#include "member/shared_state.h"

namespace kvorum::member {

/// Somebody who waits for what becomes of a request.
struct PendingRequest {
  apply::RequestId id;
  MonotonicTime start;
  MonotonicTime deadline;
  size_t bytes = 0;     ///< of the entry, as far as the limits count it
  Bytes entry;          ///< null: it is proposed but once
  bool is_own = false;  ///< of the member, not of a client
  apply::Done done;
};

/// Who waits for which request, from its proposal to its answer: by the applier, for its time is over, or at
/// a stop. Nothing that the request meets on its way has to know of them.
///
/// In shards, one for each thread that proposes, or for a few: a thread shares its shard's lock and memory
/// with the applier alone. A request's number, which is given here, says which is its own.
///
/// Thread-safe; answers are given on the apply executor, except by AnswerOverdueClients.
class PendingRequests final : public replication::Waiters {
 public:
  PendingRequests(const MemberOptions& options, const Ports& ports, SharedState* state,
                  const health::HealthPoller* health, Metrics* metrics);

  /// Gives 48 bits that no other request of this run has.
  uint64_t NextNumber();
  /// To be called before the request is proposed. After Stop it is answered: "etcdserver: server stopped".
  void Add(PendingRequest request);
  /// Takes the one that waits for `id`; its `done` is null where nobody does.
  PendingRequest Take(apply::RequestId id);
  void Expire(replication::ProposalId id) override;
  std::vector<Waiting> All() override;
  /// For when the apply executor is held up.
  void AnswerOverdueClients();

  // On the apply executor.

  struct Answer {
    PendingRequest request;
    apply::Result result;
  };
  /// Gives answers to those who were taken, and empties the list.
  void Deliver(std::vector<Answer>& answers);
  /// Answers everybody.
  void Stop();

 private:
  static constexpr size_t kShards = std::tuple_size_v<decltype(SharedState::pending_requests)>;

  struct alignas(64) Shard {
    absl::Mutex mutex;
    std::atomic<uint64_t> next{0};
    int64_t untold_bytes ABSL_GUARDED_BY(mutex) = 0;
    bool stopped ABSL_GUARDED_BY(mutex) = false;
    absl::flat_hash_map<uint64_t, PendingRequest> requests ABSL_GUARDED_BY(mutex);
  };

  Shard& ShardOf(apply::RequestId id) { return shards_[id.value() % kShards]; }
  /// False once stopped: `request` is as it was.
  bool AddTo(Shard& shard, PendingRequest& request);
  /// `count` more, or fewer, wait.
  void Count(Shard& shard, int64_t count, int64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(shard.mutex);
  /// Those whose time is over by `now`, by id. `left`: whether there are others.
  std::vector<PendingRequest> TakeOverdue(MonotonicTime now, bool* left, bool with_own = true);
  void TellOverdue(std::vector<PendingRequest> overdue);
  /// Sees to it that somebody looks for those whose time is over.
  void Watch();
  void AnswerOverdue();
  /// What is said to one whose time is over.
  absl::Status WhyOverdue(const PendingRequest& request, const health::ClusterHealth& health) const;

  const MemberOptions options_;
  const Ports ports_;
  SharedState& state_;
  const health::HealthPoller& health_;
  Metrics& metrics_;

  /// A shard tells of its bytes when they changed by so many: at most a 64th of what is allowed is not known.
  const int64_t tell_bytes_ =
      std::min<int64_t>(64 << 10, static_cast<int64_t>(options_.max_pending_bytes / (64 * kShards)));

  std::array<Shard, kShards> shards_;
  std::atomic<bool> watched_{false};  // AnswerOverdue is due
  // Owned by the apply executor.
  bool stopped_ = false;
};

}  // namespace kvorum::member
