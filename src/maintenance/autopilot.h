#pragma once

#include <functional>

#include "maintenance/greeter.h"
#include "maintenance/membership_policy.h"
#include "maintenance/task_runner.h"
#include "member/member.h"

namespace kvorum::maintenance {

/// Carries out membership_policy.h, one step after each poll. On the executor.
class Autopilot {
 public:
  /// Borrows everything. `greeter` is null without --join.
  Autopilot(const Options* options, member::Member* member, Greeter* greeter, Executor* executor,
            Logger* logger)
      : options_(*options),
        member_(*member),
        greeter_(greeter),
        executor_(*executor),
        logger_(*logger),
        tracker_(2 * member->options().election_timeout) {}

  /// On every member, four times in an election timeout.
  void Tick();
  /// On the leader, after a poll.
  void Run(TaskRunner::Done done);

 private:
  void Carry(const Step& step, uint64_t decided_at, TaskRunner::Done done);

  const Options& options_;
  member::Member& member_;
  Greeter* const greeter_;
  Executor& executor_;
  Logger& logger_;
  Tracker tracker_;
  uint64_t ticks_ = 0;
};

}  // namespace kvorum::maintenance
