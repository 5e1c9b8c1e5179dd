#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "node/health/cluster_health.h"

namespace kvorum::health {

/// Maintains a member's ClusterHealth: the member's own observations, combined with the last response of each
/// other member. Polls each member independently: every few seconds, more often while something is unknown,
/// and on demand. Thread-safe.
class HealthPoller {
 public:
  struct Answer {
    absl::StatusOr<Versions> versions;  ///< Aborted: the process at that address does not serve yet
    absl::StatusOr<Report> report = absl::UnavailableError("no answer");
  };
  struct Ports {
    Executor* executor = nullptr;  ///< borrowed; must have stopped before the poller is destroyed
    /// Returns the member's own observations. Called on any thread; must not block.
    std::function<ClusterHealth()> observe;
    /// Polls another member. The callback runs once, on any thread.
    std::function<void(const cluster::Member&, MonotonicTime deadline, absl::AnyInvocable<void(Answer)>)> ask;
    std::chrono::nanoseconds heartbeat_interval = std::chrono::milliseconds(100);
    /// Fetches the metrics of an etcd member. The callback runs once, on any thread. May be null.
    std::function<void(const cluster::Member&, MonotonicTime deadline,
                       absl::AnyInvocable<void(absl::StatusOr<std::string>)>)>
        fetch_etcd_metrics = nullptr;
  };
  explicit HealthPoller(Ports ports) : ports_(std::move(ports)) {}

  /// `listener` runs on the executor when a periodic poll is sent, and soon after the responses arrive.
  /// REQUIRES: Start has not been called
  void OnPolled(std::function<void()> listener) { listener_ = std::move(listener); }
  /// `listener` gets each report of another member as received, in order. Runs on any thread, and must not
  /// call the poller. REQUIRES: Start has not been called
  void OnReport(std::function<void(MemberId, const Report&)> listener) { on_report_ = std::move(listener); }
  void Start();
  /// Stops the periodic polls.
  void Stop() { running_.store(false); }

  /// Returns the current view. Never waits for another member.
  ClusterHealth Current() const;
  /// Increases with each response. Takes no lock.
  uint64_t answer_count() const { return answer_count_.load(std::memory_order_acquire); }

  /// Polls all other members, or `only` one. `done` runs on the executor, after `timeout` at the latest.
  void Poll(std::chrono::nanoseconds timeout, std::optional<MemberId> only, absl::AnyInvocable<void()> done);
  /// Polls for a fresh view to show to a person, in which a member that has just failed is already unhealthy.
  /// `done` runs on the executor.
  void Refresh(absl::AnyInvocable<void(ClusterHealth)> done);
  /// Sends the next periodic poll now.
  void PollSoon();
  /// Like PollSoon, and marks all earlier responses as outdated.
  void OnChange();

 private:
  struct PollInfo {
    uint64_t number = 0;  ///< orders the polls, because responses may arrive out of order
    MonotonicTime time{};
    uint64_t applied_index = 0;
  };
  struct PeerState {
    PollInfo last{};  ///< the poll whose result is recorded here
    uint64_t last_answered = 0;
    MonotonicTime failing_since{};  ///< when the first of the consecutive failed polls was sent
    absl::Status error;             ///< the result of the request for versions
    std::optional<Versions> versions;
    bool was_kvorum = false;  ///< according to the Raft log, when `versions` arrived
    absl::StatusOr<Report> report;
    std::optional<Profile> profile;
    std::optional<EtcdFacts> etcd;
    MonotonicTime etcd_due_at{};  ///< when to read the facts again
    int etcd_failures = 0;        ///< consecutive
  };

  /// `done` runs on any thread.
  void PollMember(const cluster::Member& member, uint64_t applied_index, std::chrono::nanoseconds timeout,
                  absl::AnyInvocable<void()> done);
  void Record(const cluster::Member& member, const PollInfo& poll, Answer answer);
  void AddAnswers(ClusterHealth& health) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddProgress(ClusterHealth& health) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Within this time, the leader's Raft hears from every running member.
  std::chrono::nanoseconds grace() const { return 3 * ports_.heartbeat_interval; }
  // On the executor.
  void PollPeriodically();
  void PollMemberPeriodically(const cluster::Member& member, uint64_t applied_index);
  void ReadEtcdFactsIfDue(MemberId id);
  void RecordEtcdFacts(MemberId id, const absl::StatusOr<std::string>& metrics);
  void NotifyListener();

  const Ports ports_;
  std::function<void()> listener_;
  std::function<void(MemberId, const Report&)> on_report_;
  std::atomic<bool> running_{false};
  std::atomic<bool> wanted_soon_{false};
  std::atomic<uint64_t> answer_count_{0};

  mutable absl::Mutex mutex_;
  uint64_t polls_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t changed_at_ ABSL_GUARDED_BY(mutex_) = 0;  // the last poll before the last OnChange
  std::map<MemberId, PeerState> peers_ ABSL_GUARDED_BY(mutex_);

  // Owned by the executor.
  std::set<MemberId> in_flight_;  // members with a periodic poll in flight
  Executor::TimerId timer_ = 0;
  bool is_notification_pending_ = false;
};

}  // namespace kvorum::health
