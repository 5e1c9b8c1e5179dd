#pragma once

#include <functional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "proto/rpc.pb.h"

namespace kvorum::lock {

/// The requests that a lock or an election makes of a cluster, one after another: a new one takes the place
/// of the one before. `done` runs once, never inside the call, and not at all after Cancel or another
/// request; errors are as clients get them. One thread.
class KeyCalls {
 public:
  template <typename Response>
  using Done = absl::AnyInvocable<void(absl::StatusOr<Response>)>;
  virtual ~KeyCalls() = default;

  virtual void Grant(const etcdserverpb::LeaseGrantRequest& request,
                     Done<etcdserverpb::LeaseGrantResponse> done) = 0;
  virtual void Range(const etcdserverpb::RangeRequest& request, Done<etcdserverpb::RangeResponse> done) = 0;
  virtual void Txn(const etcdserverpb::TxnRequest& request, Done<etcdserverpb::TxnResponse> done) = 0;
  /// As Txn. If it times out but is applied afterwards, `done` runs a second time, where that can be known.
  virtual void Write(const etcdserverpb::TxnRequest& request,
                     std::function<void(absl::StatusOr<etcdserverpb::TxnResponse>)> done) {
    Txn(request, std::move(done));
  }
  /// As Txn, to take a key away for a caller who has gone: also where his credentials count no more. It is
  /// tried more than once, and `done` may run before the last try.
  virtual void Withdraw(const etcdserverpb::TxnRequest& request, absl::AnyInvocable<void()> done) {
    TryTxn(request, kWithdrawTries, std::move(done));
  }
  /// `told` runs for each response, "created" included; with an error the watch is over.
  virtual void Watch(const etcdserverpb::WatchCreateRequest& request,
                     Done<etcdserverpb::WatchResponse> told) = 0;
  virtual void Cancel() = 0;

 private:
  /// After these the key is left to its lease.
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
