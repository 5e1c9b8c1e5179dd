#include "kvorum/lock.h"

#include <utility>

#include "base/alive.h"
#include "client/client_impl.h"
#include "client/reopened_stream.h"
#include "lock/queue_place.h"

namespace kvorum {
namespace {

/// The requests of one place in a queue. They wait for as long as the place does; so each may take its time.
class ClientKeyCalls final : public lock::KeyCalls {
 public:
  explicit ClientKeyCalls(std::shared_ptr<Client::Impl> client) : client_(std::move(client)) {}
  ~ClientKeyCalls() override { Cancel(); }

  void Grant(const etcdserverpb::LeaseGrantRequest& request,
             Done<etcdserverpb::LeaseGrantResponse> done) override {
    Start("/etcdserverpb.Lease/LeaseGrant", request, std::move(done));
  }
  void Range(const etcdserverpb::RangeRequest& request, Done<etcdserverpb::RangeResponse> done) override {
    Start("/etcdserverpb.KV/Range", request, std::move(done));
  }
  /// Each of a queue's transactions may be repeated: it says at which revision the key has to have been made.
  void Txn(const etcdserverpb::TxnRequest& request, Done<etcdserverpb::TxnResponse> done) override {
    Start("/etcdserverpb.KV/Txn", request, std::move(done));
  }
  void Watch(const etcdserverpb::WatchCreateRequest& request,
             Done<etcdserverpb::WatchResponse> told) override {
    Cancel();
    etcdserverpb::WatchRequest wanted;
    *wanted.mutable_create_request() = request;
    auto shared = std::make_shared<Done<etcdserverpb::WatchResponse>>(std::move(told));
    client::ReopenedStream::Callbacks callbacks;
    callbacks.on_open = [wanted] { return wanted.SerializeAsString(); };
    callbacks.on_message = [shared](std::string_view message) {
      etcdserverpb::WatchResponse response;
      if (response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
        (*shared)(std::move(response));
      }
    };
    callbacks.on_break = [](const absl::Status&) { return true; };
    callbacks.on_stop = [shared](const absl::Status& status) { (*shared)(status); };
    watch_ = std::make_shared<client::ReopenedStream>(client_->cluster, "/etcdserverpb.Watch/Watch",
                                                      std::move(callbacks));
    watch_->Open();
  }
  void Cancel() override {
    ++call_;
    if (watch_ != nullptr) std::exchange(watch_, nullptr)->End();
  }

 private:
  template <typename Request, typename Response>
  void Start(std::string_view method, const Request& request, Done<Response> done) {
    Cancel();
    client_->cluster->Call(std::string(method), request.SerializeAsString(), client_->Deadline(),
                           client::Repeat::kYes,
                           [call = call_, alive = alive_.handle(), current = &call_,
                            done = std::move(done)](const absl::StatusOr<std::string>& encoded) mutable {
                             if (!alive || call != *current) return;
                             if (!encoded.ok()) return done(encoded.status());
                             Response response;
                             if (!response.ParseFromString(*encoded)) {
                               return done(absl::InternalError("the server's response cannot be read"));
                             }
                             done(std::move(response));
                           });
  }

  const std::shared_ptr<Client::Impl> client_;
  uint64_t call_ = 0;
  std::shared_ptr<client::ReopenedStream> watch_;
  Alive alive_;
};

}  // namespace

class Lock::Impl {
 public:
  Impl(std::shared_ptr<Client::Impl> client, Lease lease, std::shared_ptr<lock::QueuePlace> place)
      : client_(std::move(client)), lease_(std::move(lease)), place_(std::move(place)), key_(place_->key()) {}
  ~Impl() {
    // The lease's end would do it too; this is one step less for who waits.
    client_->cluster->loop().Post([place = std::move(place_)] { place->Release(); });
  }

  const std::string& key() const { return key_; }
  int64_t revision() const { return place_->revision(); }
  const Encoder& encoder() const { return client_->encoder; }
  Lease& lease() { return lease_; }

 private:
  const std::shared_ptr<Client::Impl> client_;
  Lease lease_;
  std::shared_ptr<lock::QueuePlace> place_;
  const std::string key_;
};

Lock::Lock(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lock::~Lock() = default;
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;

const std::string& Lock::key() const { return impl_->key(); }
int64_t Lock::lease() const { return impl_->lease().id(); }
int64_t Lock::fencing_token() const { return impl_->revision(); }
bool Lock::held() const { return impl_->lease().alive(); }
void Lock::OnLost(absl::AnyInvocable<void()> lost) { impl_->lease().OnLost(std::move(lost)); }
Condition Lock::IsHeld() const { return CreateRevision(impl_->encoder().Bare(key())) == fencing_token(); }

Call<Lock> Lock::Acquire(Client& client, const std::string& name, std::chrono::seconds ttl,
                         std::string value) {
  auto grant = std::make_shared<Call<Lease>>(client.GrantLease(ttl));
  return Call<Lock>([impl = client.impl(), name = client.impl()->encoder.Key(name), value = std::move(value),
                     grant](Call<Lock>::Done done) mutable {
    std::move(*grant).Then([impl, name = std::move(name), value = std::move(value),
                            done = std::move(done)](absl::StatusOr<Lease> lease) mutable {
      if (!lease.ok()) return done(lease.status());
      auto place = std::make_shared<lock::QueuePlace>(
          std::make_unique<ClientKeyCalls>(impl), lock::QueuePlace::Wanted{.name = std::move(name),
                                                                           .lease = lease->id(),
                                                                           .value = std::move(value),
                                                                           .lost_error = "the lease ended"});
      lock::QueuePlace& entering = *place;
      entering.Enter([impl, place = std::move(place), lease = *std::move(lease),
                      done = std::move(done)](const absl::Status& status) mutable {
        if (!status.ok()) return done(status);
        done(Lock(std::make_unique<Impl>(impl, std::move(lease), std::move(place))));
      });
    });
  });
}

Call<KeyValue> LeaderOf(Client& client, std::string name) {
  GetOptions options{.limit = 1, .sort_by = SortBy::kCreateRevision};
  auto get = std::make_shared<Call<GetResult>>(client.Get(KeyRange::Prefix(std::move(name) + "/"), options));
  return Call<KeyValue>([get](Call<KeyValue>::Done done) {
    std::move(*get).Then([done = std::move(done)](absl::StatusOr<GetResult> result) mutable {
      if (!result.ok()) return done(result.status());
      if (result->pairs.empty()) return done(absl::NotFoundError("election: no leader"));
      done(std::move(result->pairs[0]));
    });
  });
}

}  // namespace kvorum
