#pragma once

#include <coroutine>
#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"

namespace kvorum {

namespace internal {
/// Whether this thread runs the callbacks of a Client. Waiting for a client on such a thread would never end.
bool IsClientThread();
}  // namespace internal

/// A call that has not been made yet. Make it once, in one of these ways:
///
///     absl::StatusOr<PutResult> result = client.Put("key", "value").Wait();      // this thread waits
///     client.Put("key", "value").Then([](absl::StatusOr<PutResult> result) {});  // a callback
///     absl::StatusOr<PutResult> result = co_await client.Put("key", "value");    // a coroutine
///
/// Callbacks and coroutines run on the client's own thread, one at a time, and must not block it. A call that
/// is never made does nothing.
template <typename T>
class [[nodiscard]] Call {
 public:
  using Result = absl::StatusOr<T>;
  using Done = absl::AnyInvocable<void(Result)>;
  using Start = absl::AnyInvocable<void(Done)>;

  explicit Call(Start start) : start_(std::move(start)) {}

  /// Makes the call and waits for the result. Fails with FailedPrecondition on the client's own thread.
  Result Wait() && {
    if (internal::IsClientThread()) {
      return absl::FailedPreconditionError("a callback of the client may not wait for the client: use Then");
    }
    absl::Notification ended;
    std::optional<Result> result;
    std::move(*this).Then([&](Result got) {
      result = std::move(got);
      ended.Notify();
    });
    ended.WaitForNotification();
    return *std::move(result);
  }

  /// Makes the call. `done` runs exactly once, with Cancelled if the client is closed in the meantime.
  void Then(Done done) && { std::exchange(start_, nullptr)(std::move(done)); }

  auto operator co_await() && {
    struct Awaiter {
      Call call;
      std::optional<Result> result;

      bool await_ready() const { return false; }
      void await_suspend(std::coroutine_handle<> waiting) {
        std::move(call).Then([this, waiting](Result got) {
          result = std::move(got);
          waiting.resume();
        });
      }
      Result await_resume() { return *std::move(result); }
    };
    return Awaiter{std::move(*this), std::nullopt};
  }

 private:
  Start start_;
};

}  // namespace kvorum
