#pragma once

#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "node/member/member.h"
#include "operations/maintenance/options.h"
#include "operations/maintenance/policies.h"

namespace kvorum::maintenance {

/// Executes and logs the decisions of the policies. Thread-safe; `done` may run on any thread.
class Actions {
 public:
  using Done = absl::AnyInvocable<void()>;

  /// Borrows everything.
  Actions(member::Member* member, const Clock* clock, Logger* logger)
      : member_(*member), clock_(*clock), logger_(*logger) {}

  void SetVersion(const VersionChange& change, Done done);
  void EndDowngrade(const cluster::Version& target, Done done);
  /// Has no effect if this member is no longer the leader.
  void Command(const apply::Control& control, Done done);
  /// `compacted` is also true if the revision had already been compacted by another request.
  void Compact(int64_t revision, const Retention& retention, absl::AnyInvocable<void(bool compacted)> done);
  /// Like the overload above, but logs nothing.
  void Compact(int64_t revision, absl::AnyInvocable<void(absl::Status)> done);
  void Disarm(const health::Alarm& alarm, std::string_view why, Done done);
  void StepDownFor(MemberId to, const health::Stall& stall);
  void Resign();
  void MoveLeader(MemberId to, Done done);

 private:
  member::Member& member_;
  const Clock& clock_;
  Logger& logger_;
};

}  // namespace kvorum::maintenance
