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
#include "health/cluster_health.h"

namespace kvorum::health {

/// Keeps a member's ClusterHealth: what the member sees itself, with the last answers of the others. It asks
/// each of them by itself: every few seconds, more often while something is unknown, and on demand.
/// Thread-safe.
class HealthPoller {
 public:
  struct Answer {
    absl::StatusOr<Versions> versions;  ///< Aborted: what answers there does not serve yet
    absl::StatusOr<Report> report = absl::UnavailableError("no answer");
  };
  struct Ports {
    Executor* executor = nullptr;  ///< borrowed; must have stopped before the poller is destroyed
    /// What the member sees itself. Any thread; must not wait.
    std::function<ClusterHealth()> observe;
    /// Asks another member. The callback runs once, on any thread.
    std::function<void(const cluster::Member&, MonotonicTime deadline, absl::AnyInvocable<void(Answer)>)> ask;
    std::chrono::nanoseconds heartbeat_interval = std::chrono::milliseconds(100);
  };
  explicit HealthPoller(Ports ports) : ports_(std::move(ports)) {}

  /// `listener` runs on the executor when regular questions go out, and soon after their answers. REQUIRES:
  /// before Start
  void OnPolled(std::function<void()> listener) { listener_ = std::move(listener); }
  void Start();
  /// Ends the regular questions.
  void Stop() { running_.store(false); }

  /// Never waits.
  ClusterHealth Current() const;
  /// Rises with each answer; needs no lock.
  uint64_t answer_count() const { return answer_count_.load(std::memory_order_acquire); }

  /// Asks all other members, or `only` one. `done` runs on the executor, after `patience` at the latest.
  void Poll(std::chrono::nanoseconds patience, std::optional<MemberId> only, absl::AnyInvocable<void()> done);
  /// A view for a person, in which a member that has just failed is not well. `done` runs on the executor.
  void Look(absl::AnyInvocable<void(ClusterHealth)> done);
  /// The regular questions go out now.
  void PollSoon();
  /// The same, and earlier answers are outdated.
  void OnChange();

  /// Sets one of Report::activities, for as long as this member leads. Empty: there is none.
  enum class Topic : uint8_t { kMembers, kSpace };
  void SetActivity(Topic topic, std::string text);
  void SetFreeDisk(int64_t bytes);

 private:
  struct Question {
    uint64_t number = 0;  ///< answers may come in another order
    MonotonicTime time{};
    uint64_t applied_index = 0;
  };
  struct Note {
    Question last{};  ///< of those that have ended
    uint64_t last_answered = 0;
    MonotonicTime failing_since{};  ///< of the first of the questions that have failed in a row
    absl::Status error;             ///< of the question for versions
    std::optional<Versions> versions;
    bool was_kvorum = false;  ///< by the log, when `versions` came
    absl::StatusOr<Report> report;
    std::optional<Profile> profile;
  };

  /// `done` runs on any thread.
  void Ask(const cluster::Member& member, uint64_t applied_index, std::chrono::nanoseconds patience,
           absl::AnyInvocable<void()> done);
  void Record(const cluster::Member& member, const Question& question, Answer answer);
  void AddAnswers(ClusterHealth& health) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddProgress(ClusterHealth& health) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// By then Raft has heard from a member that runs.
  std::chrono::nanoseconds grace() const { return 3 * ports_.heartbeat_interval; }
  // On the executor.
  void PollRegularly();
  void AskRegularly(const cluster::Member& member, uint64_t applied_index);
  void TellListener();

  const Ports ports_;
  std::function<void()> listener_;
  std::atomic<bool> running_{false};
  std::atomic<bool> wanted_soon_{false};
  std::atomic<uint64_t> answer_count_{0};

  mutable absl::Mutex mutex_;
  uint64_t questions_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t changed_at_ ABSL_GUARDED_BY(mutex_) = 0;  // the last question before the last change
  std::map<MemberId, Note> notes_ ABSL_GUARDED_BY(mutex_);
  std::map<Topic, std::string> activities_ ABSL_GUARDED_BY(mutex_);
  std::optional<int64_t> free_disk_bytes_ ABSL_GUARDED_BY(mutex_);
  mutable bool has_been_ready_ ABSL_GUARDED_BY(mutex_) = false;

  // Owned by the executor.
  std::set<MemberId> asked_;  // regularly, and not answered yet
  Executor::TimerId timer_ = 0;
  bool tells_soon_ = false;
};

}  // namespace kvorum::health
