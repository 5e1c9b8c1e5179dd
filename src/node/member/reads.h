#pragma once

#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "base/ids.h"
#include "store/reads/read_view.h"
#include "store/reads/watch_stream.h"

namespace kvorum::member {

/// Confirms reads, and opens views of the keys. Never exposes the store. See Member for threads.
class Reads {
 public:
  virtual ~Reads() = default;

  /// Whether a read on this member is linearizable right now, without contacting other members.
  virtual bool AreConfirmed() const = 0;
  /// Calls `done`, on any thread or inside the call, when a local read would see every write that was
  /// acknowledged before this call. Concurrent reads share one round trip.
  virtual void Confirm(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) = 0;
  /// The same for a caller on `home`: `then(absl::Status)` runs there, or inside the call.
  template <typename Then>
  void ConfirmOn(Executor& home, MonotonicTime deadline, Then then) {
    if (AreConfirmed()) return then(absl::OkStatus());
    // Boxed once, so that both callbacks are small enough to need no memory of their own.
    Confirm(deadline, [&home, boxed = std::make_unique<Then>(std::move(then))](absl::Status status) mutable {
      home.Post(
          [boxed = std::move(boxed), status = std::move(status)]() mutable { (*boxed)(std::move(status)); });
    });
  }

  /// As Confirm, but ignores the ClientHold.
  virtual void ConfirmUnheld(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) {
    Confirm(deadline, std::move(done));
  }

  /// As Confirm, but does not wait for this member's apply backlog. Afterwards, only two things are known to
  /// be current: whether a lease exists, unless IsChanging(lease); and the users and roles, unless
  /// AreUsersChanging(). Call those functions before reading the state.
  virtual void ConfirmAhead(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) {
    Confirm(deadline, std::move(done));
  }
  virtual bool IsChanging(LeaseId /*lease*/) const { return false; }
  virtual bool AreUsersChanging() const { return false; }

  /// `caller` is empty while authentication is off, and must outlive the view.
  reads::ReadView Open(const auth::Caller& caller) const { return {store_, users_, limits_, caller}; }
  /// `ready`: see mvcc::WatchHub::NewStream.
  std::unique_ptr<reads::WatchStream> NewWatchStream(reads::WatchStream::Identify identify,
                                                     absl::AnyInvocable<void()> ready) const {
    return std::make_unique<reads::WatchStream>(store_, users_, std::move(identify), std::move(ready));
  }
  int64_t current_revision() const { return store_->current_revision(); }
  /// Whether the store can be read at all. Errors: those of mvcc::Store::Range.
  absl::Status CheckStore() const {
    return store_->Range({.range = {.key = "", .end = ""}, .limit = 1}).status();
  }

 protected:
  /// Borrows everything.
  Reads(mvcc::Store* store, const auth::Store* users, const reads::Limits* limits)
      : store_(store), users_(users), limits_(limits) {}

 private:
  friend class Inspect;

  mvcc::Store* const store_;
  const auth::Store* const users_;
  const reads::Limits* const limits_;
};

}  // namespace kvorum::member
