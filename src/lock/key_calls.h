#pragma once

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
  /// As Txn, to take a key away for a caller who has gone: also where his credentials count no more.
  virtual void Withdraw(const etcdserverpb::TxnRequest& request, Done<etcdserverpb::TxnResponse> done) {
    Txn(request, std::move(done));
  }
  /// `told` runs for each response, "created" included; with an error the watch is over.
  virtual void Watch(const etcdserverpb::WatchCreateRequest& request,
                     Done<etcdserverpb::WatchResponse> told) = 0;
  virtual void Cancel() = 0;
};

}  // namespace kvorum::lock
