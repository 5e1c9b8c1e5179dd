#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "lease/lessor.h"

namespace kvorum::member {

/// What only the leader knows of leases; other members ask it. Grants and revocations are Writes. See Member
/// for threads. `done` may also run inside the call.
class Leases {
 public:
  template <typename T>
  using Done = absl::AnyInvocable<void(absl::StatusOr<T>)>;

  virtual ~Leases() = default;

  /// Gives the granted TTL, or "lease not found". It does not go through the log, unless the lease has a
  /// countdown.
  virtual void Renew(LeaseId id, Done<int64_t> done) = 0;
  virtual void TimeToLive(LeaseId id, bool with_keys, Done<lease::LeaseView> done) = 0;
  /// A linearizable read.
  virtual void List(MonotonicTime deadline, Done<std::vector<LeaseId>> done) = 0;
};

}  // namespace kvorum::member
