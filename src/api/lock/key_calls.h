#pragma once

#include <functional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "proto/rpc.pb.h"

namespace kvorum::lock {

/// The requests that a lock or an election sends to a cluster. Each request cancels the previous one. `done`
/// runs once, never inside the call, and never for a cancelled request. Errors are those that clients see.
/// Not thread-safe.
class KeyCalls {
 public:
  template <typename Response>
  using Done = absl::AnyInvocable<void(absl::StatusOr<Response>)>;
  virtual ~KeyCalls() = default;

  virtual void Grant(const etcdserverpb::LeaseGrantRequest& request,
                     Done<etcdserverpb::LeaseGrantResponse> done) = 0;
  virtual void Range(const etcdserverpb::RangeRequest& request, Done<etcdserverpb::RangeResponse> done) = 0;
  virtual void Txn(const etcdserverpb::TxnRequest& request, Done<etcdserverpb::TxnResponse> done) = 0;
  /// As Txn, but `done` runs a second time if the request is known to have been applied after a timeout.
  virtual void Write(const etcdserverpb::TxnRequest& request,
                     std::function<void(absl::StatusOr<etcdserverpb::TxnResponse>)> done) {
    Txn(request, std::move(done));
  }
  /// As Txn, to delete the key of a disconnected caller, even if the caller's credentials have expired.
  /// Retries on errors; `done` may run before the last attempt.
  virtual void Withdraw(const etcdserverpb::TxnRequest& request, absl::AnyInvocable<void()> done) {
    TryTxn(request, kWithdrawTries, std::move(done));
  }
  /// `on_response` runs for each response, including "created". An error ends the watch.
  virtual void Watch(const etcdserverpb::WatchCreateRequest& request,
                     Done<etcdserverpb::WatchResponse> on_response) = 0;
  virtual void Cancel() = 0;

 private:
  /// After this many attempts, the key stays until the lease expires.
  static constexpr int kWithdrawTries = 5;

  void TryTxn(const etcdserverpb::TxnRequest& request, int tries, absl::AnyInvocable<void()> done) {
    Txn(request, [this, request, tries,
                  done = std::move(done)](const absl::StatusOr<etcdserverpb::TxnResponse>& response) mutable {
      if (!response.ok() && tries > 1) return TryTxn(request, tries - 1, std::move(done));
      done();
    });
  }
};

}  // namespace kvorum::lock
