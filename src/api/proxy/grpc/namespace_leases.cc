#include "api/proxy/grpc/namespace_leases.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "api/proxy/grpc/cluster_calls.h"
#include "proto/rpc.pb.h"

namespace kvorum::proxy_grpc {
namespace {

constexpr int kMaxConcurrentLookups = 32;

/// One call of a client. Runs on the upstream's loop, and is shared with the pending callbacks.
class NamespacedLeaseCall : public std::enable_shared_from_this<NamespacedLeaseCall> {
 public:
  NamespacedLeaseCall(const Upstream& upstream, std::unique_ptr<grpc::UnaryCall> call)
      : upstream_(upstream),
        client_loop_(call->loop()),
        request_(call->request()),
        metadata_(ForwardedMetadata(call->info().metadata)),
        deadline_(call->info().deadline.value_or(MonotonicTime::max())),
        call_(std::move(call)) {}

  /// On the client's loop.
  void Begin(void (NamespacedLeaseCall::*step)()) {
    call_->OnCancel([self = shared_from_this()] {
      self->upstream_.loop->Post([self] { self->Finish(absl::CancelledError(""), ""); });
    });
    upstream_.loop->Post([self = shared_from_this(), step] { ((*self).*step)(); });
  }

  void Revoke() {
    etcdserverpb::LeaseRevokeRequest request;
    if (!request.ParseFromString(request_)) return Finish(MalformedRequestError(), "");
    LookUp(request.id(), [this](const absl::StatusOr<bool>& is_inside) {
      if (!is_inside.ok()) return Finish(is_inside.status(), "");
      if (!*is_inside) return Finish(absl::NotFoundError("etcdserver: requested lease not found"), "");
      Send("LeaseRevoke", request_, std::bind_front(&NamespacedLeaseCall::Finish, this));
    });
  }

  void List() {
    Send("LeaseLeases", request_, [this](const absl::Status& status, const std::string& response) {
      if (!status.ok()) return Finish(status, "");
      if (!leases_.ParseFromString(response)) return Finish(UnreadableError(), "");
      CheckMoreLeases();
    });
  }

 private:
  static absl::Status UnreadableError() {
    return absl::InternalError("the cluster's response cannot be read");
  }

  /// `done` does not run after Finish.
  void Send(const std::string& method, const std::string& request,
            std::function<void(const absl::Status&, const std::string&)> done) {
    if (is_finished_) return;
    const auto id = std::make_shared<grpc::Channel::CallId>();
    *id = upstream_.channel->Unary(
        "/etcdserverpb.Lease/" + method, request, deadline_,
        [self = shared_from_this(), id, done = std::move(done)](const absl::Status& status,
                                                                std::string_view response) {
          self->pending_.erase(*id);
          if (!self->is_finished_) done(status, std::string(response));
        },
        metadata_);
    pending_.insert(*id);
  }

  /// Finds out whether all keys of the lease are inside the namespace.
  void LookUp(int64_t lease, std::function<void(const absl::StatusOr<bool>&)> done) {
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(lease);
    request.set_keys(true);
    Send("LeaseTimeToLive", request.SerializeAsString(),
         [prefix = upstream_.prefix->Key(""), done = std::move(done)](const absl::Status& status,
                                                                      const std::string& encoded) {
           etcdserverpb::LeaseTimeToLiveResponse response;
           if (!status.ok()) return done(status);
           if (!response.ParseFromString(encoded)) return done(UnreadableError());
           done(std::ranges::all_of(response.keys(),
                                    [&](const std::string& key) { return key.starts_with(prefix); }));
         });
  }

  void CheckMoreLeases() {
    while (next_lease_ < leases_.leases_size() && std::ssize(pending_) < kMaxConcurrentLookups) {
      const int64_t lease = leases_.leases(next_lease_++).id();
      LookUp(lease, [this, lease](const absl::StatusOr<bool>& is_inside) {
        // A lease with keys that the client may not read is hidden too.
        if (!is_inside.ok() && !absl::IsPermissionDenied(is_inside.status()))
          return Finish(is_inside.status(), "");
        if (!is_inside.value_or(false)) hidden_.insert(lease);
        CheckMoreLeases();
      });
    }
    if (!pending_.empty()) return;
    etcdserverpb::LeaseLeasesResponse response;
    *response.mutable_header() = leases_.header();
    for (const etcdserverpb::LeaseStatus& lease : leases_.leases()) {
      if (!hidden_.contains(lease.id())) *response.add_leases() = lease;
    }
    Finish(absl::OkStatus(), response.SerializeAsString());
  }

  void Finish(const absl::Status& status, const std::string& response) {
    if (std::exchange(is_finished_, true)) return;
    for (const grpc::Channel::CallId id : std::exchange(pending_, {})) upstream_.channel->Cancel(id);
    client_loop_.Post([self = shared_from_this(), status, response] {
      const std::unique_ptr<grpc::UnaryCall> call = std::move(self->call_);
      if (call->cancelled()) return;
      status.ok() ? call->Reply(grpc::Payload{.head = response, .shared = {}}) : call->Fail(status);
    });
  }

  const Upstream upstream_;
  http::Loop& client_loop_;
  const std::string request_;
  const http::Headers metadata_;
  const MonotonicTime deadline_;
  std::unique_ptr<grpc::UnaryCall> call_;  // only used on the client's loop
  bool is_finished_ = false;
  std::set<grpc::Channel::CallId> pending_;
  etcdserverpb::LeaseLeasesResponse leases_;
  int next_lease_ = 0;
  std::set<int64_t> hidden_;
};

}  // namespace

void ListLeasesOfNamespace(const Upstream& upstream, std::unique_ptr<grpc::UnaryCall> call) {
  std::make_shared<NamespacedLeaseCall>(upstream, std::move(call))->Begin(&NamespacedLeaseCall::List);
}

void RevokeLeaseOfNamespace(const Upstream& upstream, std::unique_ptr<grpc::UnaryCall> call) {
  std::make_shared<NamespacedLeaseCall>(upstream, std::move(call))->Begin(&NamespacedLeaseCall::Revoke);
}

}  // namespace kvorum::proxy_grpc
