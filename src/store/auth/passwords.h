#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"

namespace kvorum::auth {

enum class Verdict : uint8_t {
  kAllowed,
  kDenied,
  kBusy,  ///< too many passwords wait to be checked
};

/// Checks and hashes passwords on a separate executor, because bcrypt takes about 50 ms. Identical concurrent
/// checks are merged. Correct passwords are kept in a bounded cache, as digests under a key that only this
/// object has. The queue is bounded per user and in total. Thread-safe.
class Passwords {
 public:
  /// `executor` is borrowed, and may still run tasks after this object is destroyed. `cost` is the bcrypt
  /// cost of new hashes, from 4 to 31.
  explicit Passwords(Executor* executor, int cost = 10);
  ~Passwords();

  /// A check in progress. The destructor cancels the check, and must run on the caller's executor.
  class Ticket {
   public:
    virtual ~Ticket() = default;
  };
  /// Runs once: synchronously if bcrypt is not needed, and otherwise later on the caller's executor, unless
  /// the ticket was destroyed. May destroy the ticket.
  using Done = absl::AnyInvocable<void(Verdict)>;

  /// Checks `password` against the `hash` of `user`. `asker` is the calling executor. Returns null if `done`
  /// has already run. An empty password is always wrong.
  std::unique_ptr<Ticket> Check(std::string_view user, const std::string& hash, const std::string& password,
                                Executor& asker, Done done);

  /// Runs `done` on `asker` with a freshly salted hash, or with nullopt if the password contains NUL. If the
  /// queue is full, returns false and never calls `done`.
  bool Hash(std::string password, Executor& asker, absl::AnyInvocable<void(std::optional<std::string>)> done);

 private:
  class State;
  const std::shared_ptr<State> state_;  // shared with the tasks on the executor
};

}  // namespace kvorum::auth
