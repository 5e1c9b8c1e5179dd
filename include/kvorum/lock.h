#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>

#include "absl/functional/any_invocable.h"
#include "kvorum/call.h"
#include "kvorum/client.h"

/// Locks and elections. They work together with those of etcd's clients and of `etcdctl lock` and `elect`.
///
///     auto lock = kvorum::Lock::Acquire(*client, "jobs/nightly", std::chrono::seconds(10)).Wait();
///     if (!lock.ok()) …
///     Write(lock->fencing_token(), …);
///
/// In a distributed system, a process may pause, lose its lock, and then go on writing. Therefore each holder
/// has a fencing token, which is higher than that of all holders before. A storage system that you write to
/// should reject a token that is lower than one it has already seen. To protect keys in the cluster itself,
/// use a condition: Txn({.when = {lock->IsHeld()}, …}).
namespace kvorum {

/// A lock or leadership that this process holds. The destructor releases it.
class Lock {
 public:
  /// Waits until the lock is free, without a timeout. If this process dies, the lock is released after `ttl`.
  /// Others can read `value`, which is the proposal in an election. The call fails if the lease is lost
  /// meanwhile. On `stop`, the call leaves the queue and then fails with Cancelled.
  static Call<Lock> Acquire(Client& client, const std::string& name, std::chrono::seconds ttl,
                            std::string value = "", std::stop_token stop = {});
  /// The same, but fails with AlreadyExists if another client still holds the lock after `timeout`, which may
  /// be 0. A cluster that does not answer causes other errors.
  static Call<Lock> TryAcquire(Client& client, const std::string& name, std::chrono::seconds ttl,
                               std::chrono::nanoseconds timeout, std::string value = "",
                               std::stop_token stop = {});

  ~Lock();
  Lock(Lock&&) noexcept;
  Lock& operator=(Lock&&) noexcept;

  const std::string& key() const;
  int64_t lease() const;          ///< the lease of key(), which other keys may share
  int64_t fencing_token() const;  ///< the revision at which this holder joined the queue
  /// A condition for transactions: the lock is still held.
  Condition IsHeld() const;
  /// Like alive() and OnLost() of Lease. A lock is also lost if somebody deletes its key.
  bool held() const;
  void OnLost(absl::AnyInvocable<void()> lost);

 private:
  class Impl;
  explicit Lock(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// The current leader of an election or holder of a lock, from a linearizable read. NotFound if there is
/// none.
Call<KeyValue> LeaderOf(Client& client, std::string name);

}  // namespace kvorum
