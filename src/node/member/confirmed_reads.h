#pragma once

#include <algorithm>
#include <utility>

#include "consensus/replication/raft_loop.h"
#include "node/member/options.h"
#include "node/member/reads.h"
#include "node/member/unapplied_changes.h"
#include "store/apply/state.h"

namespace kvorum::member {

/// Implements Reads with the replicated log.
class ConfirmedReads final : public Reads {
 public:
  /// Borrows everything.
  ConfirmedReads(apply::State* state, replication::RaftLoop* loop, const replication::SharedState* shared,
                 const MemberOptions* options, const Clock* clock)
      : Reads(&state->store(), &state->auth(), &options->read_limits),
        loop_(*loop),
        shared_(*shared),
        timeout_(options->request_timeout()),
        clock_(*clock),
        unapplied_(&shared->applied) {
    loop_.SetPreview([this](const raft::Entry& entry) { unapplied_.Note(entry); });
  }

  bool AreConfirmed() const override { return shared_.ReadsAreConfirmed(); }
  void Confirm(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) override {
    if (AreConfirmed()) return done(absl::OkStatus());
    loop_.ConfirmRead(std::min(deadline, clock_.Now() + timeout_), std::move(done));
  }
  void ConfirmAhead(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) override {
    if (AreConfirmed()) return done(absl::OkStatus());
    loop_.ConfirmReadAhead(std::min(deadline, clock_.Now() + timeout_), std::move(done));
  }
  bool IsChanging(LeaseId lease) const override { return unapplied_.AffectLease(lease); }
  bool AreUsersChanging() const override { return unapplied_.AffectUsers(); }

 private:
  replication::RaftLoop& loop_;
  const replication::SharedState& shared_;
  const std::chrono::nanoseconds timeout_;
  const Clock& clock_;
  UnappliedChanges unapplied_;
};

}  // namespace kvorum::member
