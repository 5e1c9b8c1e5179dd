#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "store/lease/lessor.h"

namespace kvorum::member {

/// Lease requests that need the leader's memory, and that followers forward. Grants and revocations are
/// Writes. See Member for threads. `done` may also run inside the call.
class Leases {
 public:
  template <typename T>
  using Done = absl::AnyInvocable<void(absl::StatusOr<T>)>;

  /// Identifies a client for fair queueing. Any number, the same for all renewals of one client.
  using Client = uint64_t;

  // In place of a TTL, in the result of RenewAsLeader.
  static constexpr int64_t kNotFound = 0;
  static constexpr int64_t kTryAgain = -1;

  virtual ~Leases() = default;

  /// Returns the granted TTL, or "lease not found". A renewal goes through the Raft log only if the lease has
  /// a countdown, and does not wait for entries that concern other leases or keys.
  virtual void RenewFor(Client client, LeaseId id, Done<int64_t> done) = 0;
  void Renew(LeaseId id, Done<int64_t> done) { RenewFor(0, id, std::move(done)); }
  /// One attempt at the renewals that a follower has forwarded, with one result for each. A renewal that
  /// would have to wait gets kTryAgain, and so delays none of the others.
  virtual void RenewAsLeader(std::vector<LeaseId> ids, Done<std::vector<int64_t>> done) = 0;
  virtual void TimeToLive(LeaseId id, bool with_keys, Done<lease::LeaseView> done) = 0;
  /// A linearizable read.
  virtual void List(MonotonicTime deadline, Done<std::vector<LeaseId>> done) = 0;
};

}  // namespace kvorum::member
