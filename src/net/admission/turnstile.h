#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "base/clock.h"
#include "base/dynamic_limit.h"
#include "base/executor.h"
#include "net/admission/cost.h"

namespace kvorum::admission {

/// Limits the cost of the work in progress to a window. While the window is full, requests wait in a
/// FairQueue; otherwise nobody waits. The last request may exceed the window, so any request can enter.
///
/// A charge lapses after one to two kLapse, even if its work has not ended. Work that never ends, such as a
/// lost proposal or a stalled upload, therefore cannot block the others. Thread-safe.
class Turnstile {
  class State;
  struct Waiter;

 public:
  static constexpr std::chrono::seconds kLapse{1};

  /// Work in progress, charged until the ticket is destroyed, on any thread. May be empty.
  class Ticket {
   public:
    Ticket() = default;
    Ticket(Ticket&&) noexcept = default;
    Ticket& operator=(Ticket&& other) noexcept {
      std::swap(state_, other.state_);
      std::swap(charge_, other.charge_);
      std::swap(period_, other.period_);
      return *this;
    }
    ~Ticket() {
      if (state_ != nullptr) Release();
    }
    /// Lets the charge lapse instead of being released, for work that continues after the caller has left.
    void Abandon() { state_.reset(); }

   private:
    friend class State;
    void Release();

    std::shared_ptr<State> state_;  // shared with the turnstile
    Cost charge_ = 0;
    uint64_t period_ = 0;
  };

  /// A position in the queue. The destructor leaves the queue, and must run on the executor passed to Wait.
  class Place {
   public:
    Place(Place&&) noexcept = default;
    Place& operator=(Place&&) = delete;
    ~Place();

   private:
    friend class Turnstile;
    explicit Place(std::shared_ptr<Waiter> waiter) : waiter_(std::move(waiter)) {}

    std::shared_ptr<Waiter> waiter_;  // shared with the queue, and then with the admitting task
  };

  /// Identifies the flow that a request belongs to.
  struct Owner {
    uint64_t account = 0;
    uint64_t connection = 0;
  };

  /// A request takes at most `max_charge` of the window, although its whole cost counts for fairness.
  explicit Turnstile(DynamicLimit window, Cost max_charge = INT64_MAX);

  /// Returns nothing if the request has to Wait.
  std::optional<Ticket> TryEnter(Cost cost, MonotonicTime now);
  /// Charges for work that is already done, whether or not the window is full.
  Ticket Charge(Cost cost, MonotonicTime now);
  /// Calls `enter` on `home` when the request is admitted, never inside this call.
  Place Wait(Owner owner, Cost cost, Executor& home, absl::AnyInvocable<void(Ticket)> enter);

  size_t waiting() const;

 private:
  const std::shared_ptr<State> state_;  // shared with tickets and places
};

}  // namespace kvorum::admission
