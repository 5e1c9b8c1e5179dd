#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "lock/key_calls.h"

namespace kvorum::lock {

/// A place in a queue of keys: whoever has the oldest key under "NAME/" holds the lock, or leads. The keys
/// are those of etcd's clients, which stand in the same queues (docs/reference/v3-api.md, "Locks and
/// elections"). One thread.
///
/// Calls with one lease share one key, and a call that was abandoned may learn of it long after its retry has
/// the lock. So a key belongs to the call that wrote it last: only that one is told that it holds the lock,
/// and only that one deletes the key when it leaves. A call that finds the key at the head of the queue never
/// deletes it, for an earlier call may have been told.
class QueuePlace : public std::enable_shared_from_this<QueuePlace> {
 public:
  struct Wanted {
    std::string name;
    int64_t lease = 0;  ///< 0: gets one of its own, which nobody keeps alive
    std::string value;
    const char* lost_error = "";  ///< what is said where the lease ended while it waited
  };
  QueuePlace(std::unique_ptr<KeyCalls> calls, Wanted wanted)
      : calls_(std::move(calls)), wanted_(std::move(wanted)) {}

  /// Takes a place, or finds the one that the lease has, and waits for its turn: `done` runs once, unless
  /// Leave was called. Errors are the text alone, as Unknown; the place is given up then.
  void Enter(absl::AnyInvocable<void(absl::Status)> done);
  /// Gives the place up, for somebody who waits no longer. Does nothing after `done`.
  void Leave();
  /// Gives the lock back. REQUIRES: `done` has run without an error
  void Release();

  // After `done`:

  const std::string& key() const { return key_; }
  int64_t lease() const { return wanted_.lease; }
  int64_t revision() const { return revision_; }  ///< at which the key was made: a fencing token
  /// Of the answer that gave the place, and of the one that said that it was its turn.
  const etcdserverpb::ResponseHeader& entered() const { return entered_; }
  const etcdserverpb::ResponseHeader& held() const { return held_; }

 private:
  template <typename Response>
  using Next = void (QueuePlace::*)(const Response& response);
  /// Goes on with a call's response; an error ends everything.
  template <typename Response>
  std::function<void(absl::StatusOr<Response>)> Then(Next<Response> next);

  void OnLease(const etcdserverpb::LeaseGrantResponse& response);
  void TakePlace();
  void OnPlace(const etcdserverpb::TxnResponse& response);
  void Claim();
  void OnClaimed(const etcdserverpb::TxnResponse& response);
  void OnWritten(const etcdserverpb::RangeResponse& oldest);
  void FindElder();
  void OnElder(const etcdserverpb::RangeResponse& response);
  void WaitForEndOf(const std::string& key, int64_t revision);
  void OnEvents(const etcdserverpb::WatchResponse& response);
  void CheckPlace();
  void OnOwnKey(const etcdserverpb::RangeResponse& response);
  void Withdraw();
  void Fail(const absl::Status& status);
  void Tell();

  const std::unique_ptr<KeyCalls> calls_;
  Wanted wanted_;
  std::string key_;
  int64_t revision_ = 0;
  int64_t written_ = 0;     // the revision at which this call wrote the key last; 0: it has not
  bool writing_ = false;    // what comes of it is waited for, also after Leave
  bool removable_ = false;  // nobody was told that the key holds the lock, unless it was written since
  absl::Status outcome_;
  etcdserverpb::ResponseHeader entered_;
  etcdserverpb::ResponseHeader held_;
  absl::AnyInvocable<void(absl::Status)> done_;
};

/// An error in the form in which locks and elections give it: its text, as Unknown.
absl::Status PlainError(const absl::Status& status);
/// Why the server cancelled a watch, in that form.
absl::Status CancelError(const etcdserverpb::WatchResponse& response);

/// The range of the first key, by age, under a prefix: who holds the lock, or leads.
etcdserverpb::RangeRequest OldestUnder(const std::string& prefix);
/// A transaction that goes on where `key` was made at `revision` (0: there is none).
etcdserverpb::TxnRequest IfMadeAt(const std::string& key, int64_t revision);

}  // namespace kvorum::lock
