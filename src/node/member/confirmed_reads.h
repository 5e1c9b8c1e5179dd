#pragma once

#include <algorithm>
#include <utility>

#include "consensus/replication/raft_loop.h"
#include "node/member/errors.h"
#include "node/member/options.h"
#include "node/member/reads.h"
#include "node/member/shared_state.h"
#include "node/member/unapplied_changes.h"
#include "store/apply/state.h"

namespace kvorum::member {

/// Implements Reads with the replicated log.
class ConfirmedReads final : public Reads {
 public:
  /// Borrows everything.
  ConfirmedReads(apply::State* state, replication::RaftLoop* loop, SharedState* shared,
                 const MemberOptions* options, const Clock* clock)
      : Reads(&state->store(), &state->auth(), &options->read_limits),
        loop_(*loop),
        shared_(*shared),
        hold_(shared->beside_etcd.hold),
        timeout_(options->request_timeout()),
        clock_(*clock),
        unapplied_(&shared->applied) {
    loop_.SetPreview([this](const raft::Entry& entry) { unapplied_.Note(entry); });
  }

  bool AreConfirmed() const override { return shared_.ReadsAreConfirmed() && hold_.is_open(); }
  void Confirm(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) override {
    if (hold_.is_refusing()) return done(OutvotedError());
    if (!shared_.beside_etcd.is_active.load(std::memory_order_relaxed))
      return ConfirmUnheld(deadline, std::move(done));
    ConfirmUnheld(deadline, [this, done = std::move(done)](absl::Status status) mutable {
      status.ok() && !hold_.is_open() ? hold_.Wait(std::move(done)) : done(std::move(status));
    });
  }
  void ConfirmUnheld(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) override {
    if (shared_.ReadsAreConfirmed()) return done(absl::OkStatus());
    loop_.ConfirmRead(std::min(deadline, clock_.Now() + timeout_), std::move(done));
  }
  void ConfirmAhead(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) override {
    if (!hold_.is_open()) return Confirm(deadline, std::move(done));
    if (AreConfirmed()) return done(absl::OkStatus());
    loop_.ConfirmReadAhead(std::min(deadline, clock_.Now() + timeout_), std::move(done));
  }
  bool IsChanging(LeaseId lease) const override { return unapplied_.AffectLease(lease); }
  bool AreUsersChanging() const override { return unapplied_.AffectUsers(); }

 private:
  replication::RaftLoop& loop_;
  const SharedState& shared_;
  ClientHold& hold_;
  const std::chrono::nanoseconds timeout_;
  const Clock& clock_;
  UnappliedChanges unapplied_;
};

}  // namespace kvorum::member
