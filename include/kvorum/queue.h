#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <variant>

#include "kvorum/call.h"
#include "kvorum/client.h"

/// Queues and barriers that are compatible with those of etcd's Go client (experimental/recipes).
namespace kvorum {

/// A value that a worker has taken from a queue. Without an acknowledgement, the destructor puts the value
/// back at the end of the queue.
class Job {
 public:
  ~Job();
  Job(Job&&) noexcept;
  Job& operator=(Job&&) noexcept;

  const std::string& value() const;
  /// Removes the value for good. Fails with Aborted if the value has returned to the queue, and nobody has
  /// finished it since. After other errors, the call can be repeated.
  Call<std::monostate> Acknowledge();

  /// For internal use by the library.
  class Impl;
  explicit Job(std::unique_ptr<Impl> impl);

 private:
  std::unique_ptr<Impl> impl_;
};

/// A queue for many producers and consumers. Each value is taken once, the oldest first. The keys are
/// NAME/NANOSECONDS, and the queue leaves all other keys under NAME/ alone. Pop and Take keep their state
/// in a hidden folder beside the queue: "app/.jobs/" for the queue "app/jobs".
class Queue {
 public:
  /// `client` must outlive this object.
  Queue(Client& client, std::string name) : client_(client), name_(std::move(name)) {}

  Call<std::monostate> Push(std::string value);
  /// Waits until there is a value, and removes the value. A leader change loses no value, unless the hidden
  /// folder cannot be written, for lack of a permission or of space: an error for which MayHaveHappened is
  /// true can then stand for a lost value.
  Call<std::string> Pop();
  /// Waits until there is a value. If this process dies, or cannot reach the cluster for `ttl`, the next or
  /// a waiting Take of any client puts the value back into the queue. So a value can be taken twice.
  Call<Job> Take(std::chrono::seconds ttl);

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
