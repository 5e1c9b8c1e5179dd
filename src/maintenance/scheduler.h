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
  kUpkeep,  ///< versions, abilities, retention, alarms of removed members
  kMembers,
  kRelief,  ///< a stalled leader finishes no other task
  kMeasuring,
  kCompacting,
  kDefragmenting,
  kDisarming,
  // On every member.
  kScrub,
  kHashes,
  kFileNames,
  kRepair,
  kFreeDisk,
};

/// Has the timers, the lanes and the stop for all that a member does on its own initiative. On its executor
/// only, unless a method says otherwise.
class Scheduler {
 public:
  /// To be called once, on any thread, when a task has ended.
  using Done = absl::AnyInvocable<void()>;
  using Task = std::function<void(Done)>;

  /// Borrows the executor, which must have stopped before the scheduler is destroyed.
  Scheduler(Executor* executor, std::function<bool()> is_leader)
      : executor_(*executor), is_leader_(std::move(is_leader)) {}

  // Before Start, on any thread.

  /// Returns a function that makes `task` due. However often it is called meanwhile, the task runs once.
  std::function<void()> Add(Lane lane, Task task);
  /// Calls `tick` on every member, also while a task runs. An interval of 0 means never.
  void Every(std::chrono::nanoseconds interval, std::function<void()> tick);

  void Start();
  /// No task begins any more. One that runs goes on.
  void Stop();
  /// Thread-safe.
  bool is_running() const { return is_running_.load(); }

  /// Whether a task that became due there would begin at once.
  bool IsFree(Lane lane) const;
  /// Begins a task that has just been decided on. REQUIRES: IsFree
  Done Begin(Lane lane);
  /// No task begins there for so long from now.
  void Rest(Lane lane, std::chrono::nanoseconds time);

  /// REQUIRES: between two tasks of the executor
  void CheckInvariants() const;

 private:
  struct State {
    std::deque<const Task*> due;
    bool is_busy = false;
    Executor::TimerId resting = 0;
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
