#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "health/cluster_health.h"

namespace kvorum::health {

/// Keeps a member's ClusterHealth: what the member sees itself, with the last answers of the others. It asks
/// them every few seconds, more often while something is unknown, and on demand. Thread-safe.
class HealthPoller {
 public:
  struct Answer {
    absl::StatusOr<Versions> versions;
    absl::StatusOr<Report> report = absl::UnavailableError("no answer");
  };
  struct Ports {
    Executor* executor = nullptr;  ///< borrowed; must have stopped before the poller is destroyed
    /// What the member sees itself. Any thread; must not wait.
    std::function<ClusterHealth()> observe;
    /// Asks another member. The callback runs once, on any thread.
    std::function<void(const cluster::Member&, MonotonicTime deadline, absl::AnyInvocable<void(Answer)>)> ask;
  };
  explicit HealthPoller(Ports ports) : ports_(std::move(ports)) {}

  /// `listener` runs on the executor after each regular poll. REQUIRES: before Start
  void OnPolled(std::function<void()> listener) { listener_ = std::move(listener); }
  void Start();
  /// Ends the regular polls.
  void Stop() { running_.store(false); }

  /// Never waits.
  ClusterHealth Current() const;
  /// Rises with each answer; needs no lock.
  uint64_t answer_count() const { return answer_count_.load(std::memory_order_acquire); }

  /// Asks all other members, or `only` one. `done` runs on the executor, after `patience` at the latest.
  void Poll(std::chrono::nanoseconds patience, std::optional<MemberId> only,
            absl::AnyInvocable<void()> done) {
    Ask(patience, only, Wait::kForAll, std::move(done));
  }
  /// Something has changed, so the next regular poll begins now.
  void PollSoon();

  /// Sets one of Report::activities, for as long as this member leads. Empty: there is none.
  enum class Topic : uint8_t { kMembers, kSpace };
  void SetActivity(Topic topic, std::string text);

 private:
  struct Note {
    // Answers may come in another order than the polls began.
    uint64_t last_poll = 0;
    uint64_t last_answered_poll = 0;
    uint64_t asked_at_index = 0;
    absl::Status error;  ///< of the question for versions
    std::optional<Versions> versions;
    bool was_kvorum = false;  ///< by the log, when `versions` came
    absl::StatusOr<Report> report;
  };

  /// A regular poll does not wait for members that let the last one time out.
  enum class Wait : uint8_t { kForAll, kForThoseWhoAnswer };

  void Ask(std::chrono::nanoseconds patience, std::optional<MemberId> only, Wait wait,
           absl::AnyInvocable<void()> done);
  void Record(const MemberHealth& member, uint64_t poll, uint64_t asked_at_index, Answer answer);
  // On the executor.
  void PollRegularly();
  void OnRegularPollEnded();

  const Ports ports_;
  std::function<void()> listener_;
  std::atomic<bool> running_{false};
  std::atomic<bool> wanted_soon_{false};  // PollSoon was called since the last regular poll began
  std::atomic<uint64_t> answer_count_{0};

  mutable absl::Mutex mutex_;
  uint64_t polls_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<MemberId, Note> notes_ ABSL_GUARDED_BY(mutex_);
  std::map<Topic, std::string> activities_ ABSL_GUARDED_BY(mutex_);

  // Owned by the executor.
  bool polling_ = false;
  Executor::TimerId timer_ = 0;
};

}  // namespace kvorum::health
