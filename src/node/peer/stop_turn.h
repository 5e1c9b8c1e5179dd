#pragma once

#include <chrono>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "net/http/client/client.h"
#include "node/member/member.h"

namespace kvorum::peer {

inline constexpr std::string_view kStopTurnPath = "/kvorum/stop-turn";
inline constexpr std::string_view kStoppingPath = "/kvorum/stopping";

/// Lets members that are to stop at the same time take turns, so that a quorum keeps running. A member claims
/// the turn before it asks the other voters for their claims, so of two members, at least one sees the
/// other's claim. No leader is involved, and a claim ends with the process. Thread-safe.
class StopTurn {
 public:
  /// A member that gets the turn and keeps running delays the other members no longer than this.
  static constexpr std::chrono::seconds kTurnLength{60};

  /// Borrows the pointers. REQUIRES: `executor` stops before this object is destroyed
  StopTurn(member::Member* member, http::Client* client, Executor* executor)
      : member_(*member), client_(*client), executor_(*executor) {}

  /// Calls `done`, on any thread, with whether this member may stop now.
  void Request(absl::AnyInvocable<void(bool is_granted)> done);
  /// Whether this member has the turn, or is asking for the turn.
  bool IsClaimed() const;

 private:
  void FetchClaim(const cluster::Member& other, absl::AnyInvocable<void(absl::StatusOr<bool>)> answered);
  void Finish(bool is_granted);

  member::Member& member_;
  http::Client& client_;
  Executor& executor_;
  mutable absl::Mutex mutex_;
  int open_requests_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime granted_until_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::min();
};

}  // namespace kvorum::peer
