#include "kvorum/lock.h"

#include <optional>
#include <utility>

#include "api/client/client_impl.h"
#include "api/client/loss.h"
#include "api/client/observer.h"
#include "api/lock/queue_place.h"
#include "base/alive.h"

namespace kvorum {
namespace {

/// Sends the requests of a lock::QueuePlace, and retries them until they are cancelled.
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
  /// A queue's transactions are idempotent, because each compares the key's create revision.
  void Txn(const etcdserverpb::TxnRequest& request, Done<etcdserverpb::TxnResponse> done) override {
    Start("/etcdserverpb.KV/Txn", request, std::move(done));
  }
  void Watch(const etcdserverpb::WatchCreateRequest& request,
             Done<etcdserverpb::WatchResponse> callback) override {
    Cancel();
    const auto shared = std::make_shared<Done<etcdserverpb::WatchResponse>>(std::move(callback));
    client::Watcher::Callbacks callbacks;
    callbacks.on_response = [shared](etcdserverpb::WatchResponse& response) {
      (*shared)(std::move(response));
    };
    callbacks.on_error = [shared](const absl::Status& status) {
      if (!absl::IsOutOfRange(status)) return (*shared)(status);
      // After a restore, as after a compaction, the queue is read again.
      etcdserverpb::WatchResponse compacted;
      compacted.set_canceled(true);
      compacted.set_compact_revision(1);
      (*shared)(std::move(compacted));
    };
    watch_ = client::Watcher::Start(client_->cluster, request, std::move(callbacks));
  }
  void Cancel() override {
    ++call_;
    if (watch_ != nullptr) std::exchange(watch_, nullptr)->End();
  }

 private:
  template <typename Request, typename Response>
  void Start(std::string method, const Request& request, Done<Response> done) {
    Cancel();
    const auto is_wanted = [this, call = call_, alive = alive_.handle()] { return alive && call == call_; };
    client_->cluster->CallMessage<Response>(
        std::move(method), request,
        {.timeout = client_->timeout, .retry = client::Retry::kUntilAnswered, .is_wanted = is_wanted},
        [is_wanted, done = std::move(done)](absl::StatusOr<Response> response) mutable {
          if (is_wanted()) done(std::move(response));
        });
  }

  const std::shared_ptr<Client::Impl> client_;
  uint64_t call_ = 0;
  std::shared_ptr<client::Watcher> watch_;
  Alive alive_;
};

/// Waits for a lock once the lease is granted. On the client's thread. The place's callback owns this object.
class Waiter : public std::enable_shared_from_this<Waiter> {
 public:
  struct Turn {
    Lease lease;
    std::shared_ptr<lock::QueuePlace> place;
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<Turn>)>;

  Waiter(std::shared_ptr<Client::Impl> client, Lease lease, Done done)
      : client_(std::move(client)), lease_(std::move(lease)), done_(std::move(done)) {}

  void Enter(std::string name, std::string value, MonotonicTime deadline, const std::stop_token& stop) {
    const auto on_wait = [weak = weak_from_this(), deadline] {
      if (const auto self = weak.lock()) self->GiveUpAt(deadline);
    };
    place_ = std::make_shared<lock::QueuePlace>(std::make_unique<ClientKeyCalls>(client_),
                                                lock::QueuePlace::Options{.name = std::move(name),
                                                                          .lease = lease_.id(),
                                                                          .value = std::move(value),
                                                                          .lost_error = kLost,
                                                                          .on_wait = on_wait});
    lease_.OnLost([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Finish(absl::UnknownError(kLost));
    });
    on_stop_.emplace(stop, [cluster = client_->cluster, weak = weak_from_this()] {
      cluster->loop().Post([weak] {
        if (const auto self = weak.lock()) self->Stop(absl::CancelledError("context canceled"));
      });
    });
    place_->Enter([self = shared_from_this()](const absl::Status& status) { self->Finish(status); });
  }

 private:
  static constexpr char kLost[] = "the lease ended";

  void Finish(const absl::Status& status) {
    if (!done_) return;
    Done done = std::exchange(done_, nullptr);
    if (status.ok()) return done(Turn{std::move(lease_), place_});
    place_->Leave();
    done(status);
  }

  void GiveUpAt(MonotonicTime deadline) {
    if (deadline == MonotonicTime::max()) return;
    client_->cluster->loop().PostAt(deadline, [weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->Stop(absl::AlreadyExistsError("another client holds the lock"));
    });
  }

  /// Completes the call only after revoking the lease, which deletes the key. Without a response, nobody
  /// knows whether the lock is still held.
  void Stop(const absl::Status& why) {
    if (!done_) return;
    place_->Leave();
    client_->Revoke(lease_.id(),
                    [why, done = std::exchange(done_, nullptr)](const absl::Status& revoked) mutable {
                      done(revoked.ok() || absl::IsCancelled(why) ? why : revoked);
                    });
    lease_.Release();
  }

  const std::shared_ptr<Client::Impl> client_;
  Lease lease_;
  Done done_;
  std::shared_ptr<lock::QueuePlace> place_;
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
};

/// Most locks are given back sooner, and need no watch.
constexpr std::chrono::milliseconds kUnobservedTime(100);

}  // namespace

class Lock::Impl {
 public:
  Impl(std::shared_ptr<Client::Impl> client, Lease lease, std::shared_ptr<lock::QueuePlace> place)
      : client_(std::move(client)),
        lease_(std::move(lease)),
        place_(std::move(place)),
        key_(place_->key()),
        loss_(std::make_shared<client::Loss>(client_->cluster)) {
    lease_.OnLost([loss = loss_] { loss->Report(); });
    ObserveKey();
  }
  ~Impl() {
    loss_->Dismiss();
    observer_->End();
    // Revoking the lease would also delete the key, but this wakes the next waiter sooner.
    client_->cluster->loop().Post([place = std::move(place_)] { place->Release(); });
  }

  const std::string& key() const { return key_; }
  int64_t revision() const { return place_->revision(); }
  const Encoder& encoder() const { return client_->encoder; }
  const Lease& lease() const { return lease_; }
  client::Loss& loss() const { return *loss_; }

 private:
  /// Another client may delete the key while the lease is alive.
  void ObserveKey() {
    etcdserverpb::RangeRequest request;
    request.set_key(key_);
    client::Observer::Callbacks callbacks;
    callbacks.on_state = [loss = loss_,
                          created = revision()](const absl::StatusOr<etcdserverpb::RangeResponse>& state) {
      const bool exists = state.ok() && !state->kvs().empty() && state->kvs(0).create_revision() == created;
      if (!exists && !absl::IsCancelled(state.status())) loss->Report();
    };
    observer_ =
        std::make_shared<client::Observer>(client_->cluster, request, client_->timeout, std::move(callbacks));
    client_->cluster->loop().PostAfter(kUnobservedTime, [weak = std::weak_ptr(observer_)] {
      if (const auto observer = weak.lock()) observer->Begin();
    });
  }

  const std::shared_ptr<Client::Impl> client_;
  Lease lease_;
  std::shared_ptr<lock::QueuePlace> place_;
  const std::string key_;
  const std::shared_ptr<client::Loss> loss_;
  std::shared_ptr<client::Observer> observer_;
};

Lock::Lock(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lock::~Lock() = default;
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;

const std::string& Lock::key() const { return impl_->key(); }
int64_t Lock::lease() const { return impl_->lease().id(); }
int64_t Lock::fencing_token() const { return impl_->revision(); }
bool Lock::held() const { return impl_->lease().alive() && !impl_->loss().has_happened(); }
void Lock::OnLost(absl::AnyInvocable<void()> lost) { impl_->loss().OnLost(std::move(lost)); }
Condition Lock::IsHeld() const {
  return CreateRevision(impl_->encoder().StripPrefix(key())) == fencing_token();
}

Call<Lock> Lock::Acquire(Client& client, const std::string& name, std::chrono::seconds ttl, std::string value,
                         std::stop_token stop) {
  return TryAcquire(client, name, ttl, std::chrono::nanoseconds::max(), std::move(value), std::move(stop));
}

Call<Lock> Lock::TryAcquire(Client& client, const std::string& name, std::chrono::seconds ttl,
                            std::chrono::nanoseconds timeout, std::string value, std::stop_token stop) {
  return Call<Lock>([impl = client.impl(), name = client.impl()->encoder.Key(name), value = std::move(value),
                     timeout, stop = std::move(stop),
                     grant = client.GrantLease(ttl)](Call<Lock>::Done done) mutable {
    const MonotonicTime now = SystemClock().Now();
    const MonotonicTime deadline =
        timeout < MonotonicTime::max() - now ? now + timeout : MonotonicTime::max();
    std::move(grant).Then([impl, name = std::move(name), value = std::move(value), deadline,
                           stop = std::move(stop),
                           done = std::move(done)](absl::StatusOr<Lease> lease) mutable {
      if (!lease.ok()) return done(lease.status());
      auto on_turn = [impl, done = std::move(done)](absl::StatusOr<Waiter::Turn> turn) mutable {
        if (!turn.ok()) return done(turn.status());
        done(Lock(std::make_unique<Impl>(impl, std::move(turn->lease), std::move(turn->place))));
      };
      std::make_shared<Waiter>(impl, *std::move(lease), std::move(on_turn))
          ->Enter(std::move(name), std::move(value), deadline, stop);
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
