#include "net/admission/turnstile.h"

#include <algorithm>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "net/admission/fair_queue.h"

namespace kvorum::admission {

struct Turnstile::Waiter {
  std::shared_ptr<State> state;
  FairQueue::Request request;
  Executor* home = nullptr;
  absl::AnyInvocable<void(Ticket)> enter;  // on `home` only; null once called or left
};

class Turnstile::State : public std::enable_shared_from_this<State> {
 public:
  State(DynamicLimit window, Cost max_charge) : window_(std::move(window)), max_charge_(max_charge) {}

  std::optional<Ticket> Enter(Cost cost, MonotonicTime now, bool force) {
    const absl::MutexLock lock(&mutex_);
    Lapse(now);
    if (!force && (IsFull() || !queue_.empty())) return std::nullopt;
    return NewTicket(cost);
  }

  void Add(const std::shared_ptr<Waiter>& waiter) {
    {
      const absl::MutexLock lock(&mutex_);
      waiter->request.id = ++last_id_;
      queue_.Push(waiter->request);
      waiters_.emplace(waiter->request.id, waiter);
      if (std::exchange(ticking_, true)) {
        if (IsFull()) return;
      } else {
        TickLater(*waiter->home);
      }
    }
    AdmitWaiters();
  }

  void Remove(const FairQueue::Request& request) {
    const absl::MutexLock lock(&mutex_);
    if (waiters_.erase(request.id) > 0) queue_.Remove(request);
  }

  void Release(Cost charge, uint64_t period) {
    {
      const absl::MutexLock lock(&mutex_);
      if (period == period_) charged_ -= charge;
      if (period + 1 == period_) charged_before_ -= charge;
      if (queue_.empty() || IsFull()) return;
    }
    AdmitWaiters();
  }

  size_t waiting() const {
    const absl::MutexLock lock(&mutex_);
    return waiters_.size();
  }

 private:
  bool IsFull() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return charged_ + charged_before_ >= window_.signed_value();
  }

  Ticket NewTicket(Cost cost) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Ticket ticket;
    if (cost == 0) return ticket;
    ticket.state_ = shared_from_this();
    ticket.charge_ = std::min(cost, max_charge_);
    ticket.period_ = period_;
    charged_ += ticket.charge_;
    return ticket;
  }

  void Lapse(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (now < period_end_) return;
    const bool both = now >= period_end_ + kLapse;
    charged_before_ = both ? 0 : charged_;
    charged_ = 0;
    period_ += both ? 2 : 1;
    period_end_ = now + kLapse;
  }

  /// Lets charges lapse while requests wait and nothing else happens.
  void TickLater(Executor& executor) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    executor.PostAt(period_end_, [weak = weak_from_this(), &executor] {
      if (const std::shared_ptr<State> self = weak.lock()) self->Tick(executor);
    });
  }

  void Tick(Executor& executor) {
    {
      const absl::MutexLock lock(&mutex_);
      Lapse(executor.clock().Now());
      ticking_ = !queue_.empty();
      if (ticking_) TickLater(executor);
    }
    AdmitWaiters();
  }

  void AdmitWaiters() {
    std::vector<std::pair<std::shared_ptr<Waiter>, Ticket>> admitted;
    {
      const absl::MutexLock lock(&mutex_);
      while (!queue_.empty() && !IsFull()) {
        const FairQueue::Request request = queue_.Pop();
        const auto waiter = waiters_.extract(request.id);
        KVORUM_CHECK(!waiter.empty(), "a queued request has no waiter");
        admitted.emplace_back(std::move(waiter.mapped()), NewTicket(request.cost));
      }
    }
    for (auto& turn : admitted) {
      Executor& home = *turn.first->home;
      home.Post([turn = std::move(turn)]() mutable {
        if (auto enter = std::exchange(turn.first->enter, nullptr)) enter(std::move(turn.second));
      });
    }
  }

  const DynamicLimit window_;
  const Cost max_charge_;

  mutable absl::Mutex mutex_;
  Cost charged_ ABSL_GUARDED_BY(mutex_) = 0;         // in this period
  Cost charged_before_ ABSL_GUARDED_BY(mutex_) = 0;  // in the period before
  uint64_t period_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime period_end_ ABSL_GUARDED_BY(mutex_);
  bool ticking_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  FairQueue queue_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<uint64_t, std::shared_ptr<Waiter>> waiters_ ABSL_GUARDED_BY(mutex_);
};

void Turnstile::Ticket::Release() { state_->Release(charge_, period_); }

Turnstile::Place::~Place() {
  if (waiter_ == nullptr || waiter_->enter == nullptr) return;
  waiter_->state->Remove(waiter_->request);
  waiter_->enter = nullptr;
}

Turnstile::Turnstile(DynamicLimit window, Cost max_charge)
    : state_(std::make_shared<State>(std::move(window), max_charge)) {}

std::optional<Turnstile::Ticket> Turnstile::TryEnter(Cost cost, MonotonicTime now) {
  return state_->Enter(cost, now, /*force=*/false);
}

Turnstile::Ticket Turnstile::Charge(Cost cost, MonotonicTime now) {
  return state_->Enter(cost, now, /*force=*/true).value_or(Ticket());
}

Turnstile::Place Turnstile::Wait(Owner owner, Cost cost, Executor& home,
                                 absl::AnyInvocable<void(Ticket)> enter) {
  auto waiter = std::make_shared<Waiter>(
      Waiter{.state = state_,
             .request = {.account = owner.account, .connection = owner.connection, .cost = cost},
             .home = &home,
             .enter = std::move(enter)});
  state_->Add(waiter);
  return Place(std::move(waiter));
}

size_t Turnstile::waiting() const { return state_->waiting(); }

}  // namespace kvorum::admission
