#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "api/lock/key_calls.h"

namespace kvorum::lock {

/// A place in a queue of keys. The owner of the oldest key under "NAME/" holds the lock, or leads. etcd's
/// clients use the same queues (docs/internals/etcd/v3-api.md, "Locks and elections"). Not thread-safe.
///
/// Calls with the same lease share one key, and an abandoned call may be cancelled long after a retry has
/// acquired the lock. A key therefore belongs to the last call that wrote the key. Only that call acquires
/// the lock, or deletes the key in Leave. A call that finds the key already at the head of the queue never
/// deletes the key, because an earlier call may hold the lock.
class QueuePlace : public std::enable_shared_from_this<QueuePlace> {
 public:
  struct Options {
    std::string name;
    int64_t lease = 0;  ///< 0: grants a new lease, which is never renewed
    std::string value;
    const char* lost_error = "";              ///< the error text if the lease expires during the wait
    std::function<void()> on_wait = nullptr;  ///< called whenever an older key is found
  };
  QueuePlace(std::unique_ptr<KeyCalls> calls, Options options)
      : calls_(std::move(calls)), options_(std::move(options)) {}

  /// Enters the queue, or reuses the lease's key, and waits for the lock. `done` runs once, unless Leave is
  /// called first. An error has the form of PlainError, and gives up the place.
  void Enter(absl::AnyInvocable<void(absl::Status)> done);
  /// Gives up the place when the caller stops waiting. Does nothing after `done`.
  void Leave();
  /// Releases the lock. REQUIRES: `done` has run without an error
  void Release();

  // After `done`:

  const std::string& key() const { return key_; }
  int64_t lease() const { return options_.lease; }
  int64_t revision() const { return revision_; }  ///< the key's create revision: a fencing token
  /// The headers of the responses with which the call entered the queue and acquired the lock.
  const etcdserverpb::ResponseHeader& entered() const { return entered_; }
  const etcdserverpb::ResponseHeader& held() const { return held_; }

 private:
  template <typename Response>
  using Next = void (QueuePlace::*)(const Response& response);
  /// Returns a callback that passes a response to `next`, and an error to Fail.
  template <typename Response>
  std::function<void(absl::StatusOr<Response>)> Then(Next<Response> next);

  void OnLease(const etcdserverpb::LeaseGrantResponse& response);
  void TakePlace();
  void OnPlace(const etcdserverpb::TxnResponse& response);
  void Claim();
  void OnClaimed(const etcdserverpb::TxnResponse& response);
  void OnWritten(const etcdserverpb::RangeResponse& oldest);
  void FindPredecessor();
  void OnPredecessor(const etcdserverpb::RangeResponse& response);
  void WaitForDeletion(const std::string& key, int64_t revision);
  void OnEvents(const etcdserverpb::WatchResponse& response);
  void CheckPlace();
  void OnOwnKey(const etcdserverpb::RangeResponse& response);
  void Withdraw();
  void Fail(const absl::Status& status);
  void Complete();

  const std::unique_ptr<KeyCalls> calls_;
  Options options_;
  std::string key_;
  int64_t revision_ = 0;
  int64_t written_ = 0;     // the revision of this call's last write to the key, or 0
  bool writing_ = false;    // a write is in flight, and is awaited even after Leave
  bool removable_ = false;  // no call has acquired the lock with this key, as of `written_`
  absl::Status outcome_;
  etcdserverpb::ResponseHeader entered_;
  etcdserverpb::ResponseHeader held_;
  absl::AnyInvocable<void(absl::Status)> done_;
};

/// Locks and elections return every error as Unknown, with the original text.
absl::Status PlainError(const absl::Status& status);
/// The reason for a cancelled watch, as a PlainError.
absl::Status CancelError(const etcdserverpb::WatchResponse& response);

/// Requests the oldest key under `prefix`, which is that of the lock's holder or the leader.
etcdserverpb::RangeRequest OldestUnder(const std::string& prefix);
/// A transaction that succeeds if `key` has this create revision (0: if the key does not exist).
etcdserverpb::TxnRequest IfCreatedAt(const std::string& key, int64_t revision);

}  // namespace kvorum::lock
