#include "api/v3/turns.h"

#include <memory>

#include "member/errors.h"

namespace kvorum::api_v3 {
namespace {

/// Owned by its call's OnCancel callback.
class WaitingCall {
 public:
  WaitingCall(Call call, absl::AnyInvocable<void(Call, Ticket)> then)
      : loop_(call.loop()), call_(std::move(call)), then_(std::move(then)) {}
  WaitingCall(const WaitingCall&) = delete;
  WaitingCall& operator=(const WaitingCall&) = delete;
  ~WaitingCall() {
    if (timer_ != 0) loop_.CancelTimer(timer_);
  }

  static void Start(std::unique_ptr<WaitingCall> owned, admission::Turnstile& turnstile, admission::Cost cost,
                    std::optional<MonotonicTime> deadline) {
    WaitingCall* const self = owned.get();
    self->place_.emplace(turnstile.Wait(self->call_.client()->owner(), cost, self->loop_,
                                        [self](Ticket ticket) { self->Enter(std::move(ticket)); }));
    if (deadline) self->timer_ = self->loop_.PostAt(*deadline, [self] { self->TimeOut(); });
    self->call_.OnCancel(
        [owned = std::move(owned)] { owned->call_.FailWith(absl::CancelledError("context canceled")); });
  }

 private:
  /// Destroys this.
  Call TakeCall() {
    Call call = std::move(call_);
    call.OnCancel(nullptr);
    return call;
  }

  void Enter(Ticket ticket) {
    absl::AnyInvocable<void(Call, Ticket)> then = std::move(then_);
    Call call = TakeCall();
    call.SetAdmitted();
    then(std::move(call), std::move(ticket));
  }

  void TimeOut() {
    timer_ = 0;
    Call call = TakeCall();
    if (call.member().status().leader == MemberId(0)) return call.Fail(member::TimeoutError());
    call.Refuse();
  }

  http::Loop& loop_;
  Call call_;
  absl::AnyInvocable<void(Call, Ticket)> then_;
  std::optional<admission::Turnstile::Place> place_;
  Executor::TimerId timer_ = 0;
};

}  // namespace

void AwaitTurn(Call call, admission::Turnstile& turnstile, admission::Cost cost,
               std::optional<MonotonicTime> deadline, absl::AnyInvocable<void(Call, Ticket)> then) {
  if (call.cancelled()) return call.FailWith(absl::CancelledError("context canceled"));
  call.client()->CountDelay();
  // At the caller's own deadline, the call is cancelled.
  if (deadline == call.info().deadline) deadline.reset();
  WaitingCall::Start(std::make_unique<WaitingCall>(std::move(call), std::move(then)), turnstile, cost,
                     deadline);
}

void ChargeShortRead(Call& call, admission::Cost cost) {
  constexpr admission::Cost kLeastCost = 10;
  call.AddCost(cost);
  if (cost < kLeastCost || call.client() == nullptr) return;
  call.loop().PutOff([ticket = call.client()->admission().short_reads().Charge(cost, call.ready())] {});
}

}  // namespace kvorum::api_v3
