#pragma once

#include <atomic>
#include <chrono>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "node/member/metrics.h"
#include "node/member/ports.h"
#include "node/member/proposer.h"
#include "store/lease/lessor.h"

namespace kvorum::member {

/// On the leader: has leases that ended revoked, and writes the checkpoints that the lessor asks for
/// (docs/internals/etcd/apply.md, "Request ids and limits"). Revocations go in windows: the next one is
/// proposed when the one before was applied, so that many leases which end at once neither flood the log nor
/// wait for a clock. One entry of checkpoints is under way at a time. Lives on the apply executor; not
/// thread-safe unless a method says so.
class LeaseKeeper {
 public:
  LeaseKeeper(lease::Lessor* lessor, Proposer* proposer, Metrics* metrics, const Ports& ports,
              std::chrono::nanoseconds election_timeout)
      : lessor_(lessor),
        proposer_(proposer),
        metrics_(metrics),
        ports_(ports),
        election_timeout_(election_timeout) {}

  void Start();
  void Stop();
  /// The lessor was promoted.
  void OnLeading();
  /// A renewal waits for the log. Thread-safe.
  void Wake();
  /// Writes down how long each lease has left, for whoever leads next. `done` runs when that is in the log,
  /// or after `patience`; inside the call where there is nothing to write. Thread-safe.
  void HandOver(std::chrono::nanoseconds patience, absl::AnyInvocable<void()> done);

 private:
  void OnPause();
  void OnTick();
  void RevokeExpired();
  void WriteCheckpoints();
  void EndHandOver();

  lease::Lessor* const lessor_;
  Proposer* const proposer_;
  Metrics* const metrics_;
  const Ports ports_;
  const std::chrono::nanoseconds election_timeout_;
  std::atomic<bool> woken_{false};  // a task of Wake is posted

  bool stopped_ = false;
  Executor::TimerId timer_ = 0;
  std::optional<MonotonicTime> reprieved_until_;  // set until a tick after that time has ended leases
  uint64_t promotions_ = 0;                       // what was proposed before the last one is not waited for
  size_t revoking_ = 0;                           // revocations that were proposed and not answered
  bool more_expired_ = false;
  bool writing_ = false;         // checkpoints are under way
  bool countdowns_due_ = false;  // once for each tick, so that many leases do not fill the log
  std::vector<absl::AnyInvocable<void()>> handing_over_;
  Executor::TimerId hand_over_timer_ = 0;
};

}  // namespace kvorum::member
