#pragma once

#include <optional>

#include "node/member/member.h"
#include "operations/maintenance/join_handshakes.h"
#include "operations/maintenance/membership_policy.h"
#include "operations/maintenance/scheduler.h"

namespace kvorum::maintenance {

/// Executes the steps of membership_policy.h, one at a time. Before changing the voters, Autopilot writes a
/// no-op entry and waits until the members that the step relies on have replicated it, because one of them
/// may have just failed. All methods run on the executor.
class Autopilot {
 public:
  /// Borrows everything. `handshakes` is null without --join.
  Autopilot(const Options* options, member::Member* member, JoinHandshakes* handshakes, Scheduler* scheduler,
            Executor* executor, Logger* logger)
      : options_(*options),
        member_(*member),
        handshakes_(handshakes),
        scheduler_(*scheduler),
        executor_(*executor),
        logger_(*logger),
        tracker_(2 * member->options().election_timeout, options->promote_after) {}

  /// Call this on the leader, several times per election timeout.
  void Run(Scheduler::Done done);

 private:
  /// A pending change of the voters, and the time at which its no-op entry was applied.
  struct Intent {
    Step::Kind kind = Step::Kind::kPromote;
    MemberId id{};
    uint64_t term = 0;
    MonotonicTime written_at{};
  };
  void Announce(const Step& step, uint64_t term, Scheduler::Done done);
  void Execute(const Step& step, uint64_t decided_at, Scheduler::Done done);

  const Options& options_;
  member::Member& member_;
  JoinHandshakes* const handshakes_;
  Scheduler& scheduler_;
  Executor& executor_;
  Logger& logger_;
  Tracker tracker_;
  std::optional<Intent> intent_;
};

}  // namespace kvorum::maintenance
