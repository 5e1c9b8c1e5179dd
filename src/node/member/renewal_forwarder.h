#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/round_robin.h"
#include "node/member/leases.h"
#include "node/member/options.h"
#include "node/member/ports.h"

namespace kvorum::member {

/// The pause before the next attempt of a lease request that has been failing for `failing_for`. The pauses
/// double, but stay well below the time that a new leader allows for the renewal of an overdue lease.
std::chrono::nanoseconds LeaseBackoff(std::chrono::nanoseconds failing_for, const MemberOptions& options);

/// Sends a follower's lease renewals to the leader, with a few calls in flight. Renewals that arrive in the
/// meantime form the next batch, in which the clients take turns. A leader that does not know batches gets
/// one renewal per call. After a failed call there is a pause, and then only one call is in flight until a
/// call succeeds. Thread-safe.
class RenewalForwarder {
 public:
  struct Target {
    uint64_t term = 0;
    PeerCalls::Urls urls;  ///< of the leader
  };

  /// Borrows everything.
  RenewalForwarder(PeerCalls* calls, const Clock* clock, const MemberOptions* options)
      : calls_(calls), clock_(*clock), options_(*options) {}

  /// Makes one attempt. `done` gets the TTL, "lease not found", or another error after which the caller may
  /// try again. `done` runs on any thread, or inside the call.
  void Forward(const Target& target, Leases::Client client, LeaseId id, MonotonicTime deadline,
               Leases::Done<int64_t> done);

 private:
  struct Renewal {
    Leases::Client client;
    LeaseId id;
    MonotonicTime deadline;
    Leases::Done<int64_t> done;
  };
  /// What is known of the current leader.
  struct Link {
    Target target;
    uint64_t number = 0;  ///< distinguishes the calls to this leader from those to earlier ones
    bool takes_batches = true;
    size_t in_flight = 0;
    std::optional<MonotonicTime> failing_since = std::nullopt;
    MonotonicTime paused_until = {};
  };
  struct Call {
    Link link;  ///< at the start of the call
    MonotonicTime deadline = {};
    std::vector<Renewal> renewals = {};
  };

  void SendQueued();
  /// Null if no call is due. Moves renewals whose deadline has passed to `overdue`.
  std::optional<Call> TakeCall(std::vector<Renewal>& overdue);
  void Send(Call call);
  void OnAnswer(Call call, const absl::StatusOr<std::vector<int64_t>>& ttls);

  PeerCalls* const calls_;
  const Clock& clock_;
  const MemberOptions& options_;

  absl::Mutex mutex_;
  Link link_ ABSL_GUARDED_BY(mutex_);
  RoundRobin<Leases::Client, Renewal> queue_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
