#pragma once

#include <string>
#include <variant>

#include "kvorum/call.h"
#include "kvorum/client.h"

/// Queues and barriers that are compatible with those of etcd's Go client (experimental/recipes).
namespace kvorum {

/// A queue for many producers and consumers. Each value is taken once, the oldest first. The keys are
/// NAME/NANOSECONDS, and the queue leaves all other keys under NAME/ alone.
class Queue {
 public:
  /// `client` must outlive this object.
  Queue(Client& client, std::string name) : client_(client), name_(std::move(name)) {}

  Call<std::monostate> Push(std::string value);
  /// Waits until there is a value. After an error for which MayHaveHappened is true, a value may have been
  /// removed without being returned.
  Call<std::string> Pop();

 private:
  Client& client_;
  const std::string name_;
};

/// Blocks all waiters until Release is called.
class Barrier {
 public:
  /// `client` must outlive this object.
  Barrier(Client& client, std::string name) : client_(client), name_(std::move(name)) {}

  /// Fails with FailedPrecondition if the barrier is already held.
  Call<std::monostate> Hold();
  Call<std::monostate> Release();
  /// Returns immediately if nobody holds the barrier.
  Call<std::monostate> Wait();

 private:
  Client& client_;
  const std::string name_;
};

}  // namespace kvorum
