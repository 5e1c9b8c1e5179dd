#include "node/member/lease_keeper.h"

#include <string>
#include <utility>

#include "base/wire.h"

namespace kvorum::member {
namespace {

constexpr std::chrono::milliseconds kScanInterval(500);
constexpr size_t kRevokeWindow = 500;
/// Of each kind in one entry.
constexpr size_t kMaxCheckpoints = 5000;

}  // namespace

void LeaseKeeper::Start() {
  timer_ = ports_.apply_executor->PostAfter(kScanInterval, [this, due = ports_.clock->Now() + kScanInterval] {
    if (stopped_) return;
    Start();
    const MonotonicTime now = ports_.clock->Now();
    if (now > due + election_timeout_) OnPause();
    OnTick();
    if (reprieved_until_ && now > *reprieved_until_) reprieved_until_.reset();
  });
}

/// The process stood still, and renewals lie in its sockets. Not twice in a row: a member that is slow all
/// the time must still end leases.
void LeaseKeeper::OnPause() {
  if (reprieved_until_) return;
  reprieved_until_ = ports_.clock->Now() + 2 * election_timeout_;
  lessor_->Reprieve(2 * election_timeout_);
}

void LeaseKeeper::Stop() {
  stopped_ = true;
  ports_.apply_executor->CancelTimer(timer_);
  EndHandOver();
}

void LeaseKeeper::OnLeading() {
  ++promotions_;
  revoking_ = 0;
  writing_ = false;
  // At once: this leader may not last until the next tick.
  if (!stopped_) OnTick();
}

void LeaseKeeper::Wake() {
  if (woken_.exchange(true)) return;
  ports_.apply_executor->Post([this] {
    woken_.store(false);
    WriteCheckpoints();
  });
}

void LeaseKeeper::HandOver(std::chrono::nanoseconds patience, absl::AnyInvocable<void()> done) {
  if (!lessor_->primary() || lessor_->size() == 0) return done();
  ports_.apply_executor->Post([this, patience, done = std::move(done)]() mutable {
    if (stopped_) return done();
    if (handing_over_.empty()) {
      hand_over_timer_ = ports_.apply_executor->PostAfter(patience, [this] { EndHandOver(); });
    }
    handing_over_.push_back(std::move(done));
    lessor_->CountDownAll();
    WriteCheckpoints();
  });
}

void LeaseKeeper::EndHandOver() {
  if (handing_over_.empty()) return;
  ports_.apply_executor->CancelTimer(hand_over_timer_);
  for (auto& done : std::exchange(handing_over_, {})) done();
}

void LeaseKeeper::OnTick() {
  if (!lessor_->primary()) return;
  RevokeExpired();
  countdowns_due_ = true;
  WriteCheckpoints();
}

void LeaseKeeper::RevokeExpired() {
  if (revoking_ != 0) return;
  const std::vector<LeaseId> expired = lessor_->TakeExpired(kRevokeWindow);
  more_expired_ = expired.size() == kRevokeWindow;
  revoking_ = expired.size();
  metrics_->leases_expired.Add(expired.size());
  const auto revoked = [this, promotions = promotions_](const apply::Result&) {
    // A revocation that failed is given out again by the lessor after a while.
    if (promotions == promotions_ && --revoking_ == 0 && more_expired_ && !stopped_) RevokeExpired();
  };
  for (LeaseId id : expired) {
    std::string request;
    wire::AppendUint(request, 1, static_cast<uint64_t>(id.value()));
    // One that was deposed without knowing may count a lease out that its successor has renewed.
    proposer_->ProposeOwn({apply::RequestKind::kLeaseRevoke, request}, Leader::kThisMember, revoked);
  }
}

void LeaseKeeper::WriteCheckpoints() {
  if (writing_ || stopped_) return;
  // Countdowns are taken first, so that no reset is followed by one that was taken after it.
  std::vector<lease::Checkpoint> checkpoints;
  if (std::exchange(countdowns_due_, false) || !handing_over_.empty()) {
    checkpoints = lessor_->TakeCountdowns(kMaxCheckpoints);
    if (checkpoints.empty()) EndHandOver();
  }
  std::vector<lease::Checkpoint> resets = lessor_->TakeResets(kMaxCheckpoints);
  checkpoints.insert(checkpoints.end(), resets.begin(), resets.end());
  if (checkpoints.empty()) return;
  writing_ = true;
  proposer_->ProposeOwn(
      {apply::RequestKind::kLeaseCheckpoint, lease::EncodeCheckpoints(checkpoints)}, Leader::kThisMember,
      [this, promotions = promotions_, resets = std::move(resets)](const apply::Result& result) {
        if (promotions != promotions_) return;
        writing_ = false;
        // After a failure, renewals that still wait ask again.
        if (!result.status.ok()) return EndHandOver();
        lessor_->OnReset(resets);
        WriteCheckpoints();
      });
}

}  // namespace kvorum::member
