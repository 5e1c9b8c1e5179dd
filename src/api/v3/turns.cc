#include "api/v3/turns.h"

#include <memory>

#include "node/member/errors.h"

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
    Park(std::move(owned));
  }

  static void StartForMemory(std::unique_ptr<WaitingCall> owned, int64_t bytes) {
    WaitingCall* const self = owned.get();
    const admission::Client& client = *self->call_.client();
    auto done = [self, began = self->loop_.clock().Now()](absl::StatusOr<admission::Reservation> reserved) {
      if (!reserved.ok()) {
        self->call_.client()->CountRefusal();
        return self->TakeCall().FailWith(reserved.status());
      }
      self->call_.Keep(*std::move(reserved), self->loop_.clock().Now() - began);
      self->Enter(Ticket());
    };
    self->memory_.emplace(client.admission().responses(), client.owner(), bytes, self->loop_, done);
    Park(std::move(owned));
  }

 private:
  static void Park(std::unique_ptr<WaitingCall> owned) {
    Call& call = owned->call_;
    call.OnCancel(
        [owned = std::move(owned)] { owned->call_.FailWith(absl::CancelledError("context canceled")); });
  }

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
  std::optional<admission::MemoryWait> memory_;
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

bool TryReserve(Call& call, int64_t bytes) {
  if (bytes <= admission::ResponseMemory::kUnreservedBytes || call.client() == nullptr ||
      call.has_reservation())
    return true;
  call.Keep(call.client()->admission().responses().TryReserve(bytes).value_or(nullptr));
  return call.has_reservation();
}

void AwaitMemory(Call call, int64_t bytes, absl::AnyInvocable<void(Call)> then) {
  if (call.cancelled()) return call.FailWith(absl::CancelledError("context canceled"));
  call.client()->CountDelay();
  auto resume = [then = std::move(then)](Call admitted, Ticket) mutable { then(std::move(admitted)); };
  WaitingCall::StartForMemory(std::make_unique<WaitingCall>(std::move(call), std::move(resume)), bytes);
}

void ChargeShortRead(Call& call, admission::Cost cost) {
  constexpr admission::Cost kMinCost = 10;
  call.AddCost(cost);
  if (cost < kMinCost || call.client() == nullptr) return;
  call.loop().PutOff([ticket = call.client()->admission().short_reads().Charge(cost, call.ready())] {});
}

}  // namespace kvorum::api_v3
