// The same calls in a coroutine, which waits without a thread.

#include <coroutine>
#include <exception>
#include <iostream>

#include "absl/synchronization/notification.h"
#include "kvorum/client.h"

/// A coroutine that nobody waits for. Yours comes from your framework.
struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

Detached Rename(kvorum::Client& client, std::string from, std::string to, absl::Notification& ended) {
  const auto old = co_await client.Get(from);
  if (old.ok() && old->first() != nullptr) {
    const auto renamed =
        co_await client.Txn({.then = {kvorum::Op::Put(to, old->first()->value), kvorum::Op::Delete(from)}});
    std::cout << (renamed.ok() ? "renamed" : "not renamed") << '\n';
  }
  ended.Notify();
}

int main(int argc, char** argv) {
  const auto client = kvorum::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"}});
  if (!client.ok() || !(*client)->Put("old name", "value").Wait().ok()) return 1;
  absl::Notification ended;
  Rename(**client, "old name", "new name", ended);
  ended.WaitForNotification();
}
