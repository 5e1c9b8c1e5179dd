#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <deque>
#include <functional>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "base/periodic.h"

namespace kvorum::maintenance {

/// Tasks of one lane run one at a time, in the order in which they became due. No lane waits for another.
enum class Lane : uint8_t {
  // On the leader only.
  kGeneral,  ///< versions, capabilities, retention, alarms of removed members
  kMembers,
  kStalledLeader,  ///< has its own lane, because other tasks do not finish on a stalled leader
  kMeasuring,
  kUncompressedSize,
  kCompacting,
  kDefragmenting,
  kDisarming,
  // On every member.
  kScrub,
  kEtcdQuota,
  kFileLimit,
  kOwnAlarm,
  kHashes,
  kFileNames,
  kRepair,
  kFreeDisk,
};

/// Owns the timers and lanes of all of a member's background tasks, and stops them together. Call methods on
/// the executor unless they say otherwise.
class Scheduler {
 public:
  /// To be called once, on any thread, when a task has ended.
  using Done = absl::AnyInvocable<void()>;
  using Task = std::function<void(Done)>;

  /// Borrows the executor, which must have stopped before the scheduler is destroyed.
  Scheduler(Executor* executor, std::function<bool()> is_leader)
      : executor_(*executor), is_leader_(std::move(is_leader)) {}

  // Call Add and Every before Start, on any thread.

  /// Returns a function that makes `task` due. Further calls while the task is due have no effect.
  std::function<void()> Add(Lane lane, Task task);
  /// Calls `tick` on every member, also while a task runs. An interval of 0 means never.
  void Every(std::chrono::nanoseconds interval, std::function<void()> tick);

  void Start();
  /// Starts no more tasks. Running tasks continue.
  void Stop();
  /// Thread-safe.
  bool is_running() const { return is_running_.load(); }

  /// Whether a task that became due in `lane` would start immediately.
  bool IsFree(Lane lane) const;
  /// Marks `lane` as busy until the returned function is called. REQUIRES: IsFree(lane)
  Done Begin(Lane lane);
  /// Starts no task in `lane` for the next `time`.
  void Pause(Lane lane, std::chrono::nanoseconds time);

  /// REQUIRES: between two tasks of the executor
  void CheckInvariants() const;

 private:
  struct State {
    std::deque<const Task*> due;
    bool is_busy = false;
    Executor::TimerId pause_timer = 0;
  };
  State& StateOf(Lane lane) { return lanes_[static_cast<size_t>(lane)]; }
  bool MayRun(Lane lane) const { return is_running() && (lane >= Lane::kScrub || is_leader_()); }
  void RunNext(Lane lane);

  Executor& executor_;
  const std::function<bool()> is_leader_;
  std::deque<Periodic> timers_;
  std::deque<Task> tasks_;
  std::array<State, static_cast<size_t>(Lane::kFreeDisk) + 1> lanes_;
  std::atomic<bool> is_running_{false};
};

}  // namespace kvorum::maintenance
