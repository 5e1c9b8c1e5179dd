#include "kvorum/registration.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "api/client/client_impl.h"
#include "api/client/observer.h"
#include "api/client/renewer.h"

namespace kvorum {

/// On the client's thread, except for Begin and End. The lease keeps its ID through expiries and restores, so
/// each step can be repeated, and a key with that lease is always this registration's.
class Registration::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(std::shared_ptr<Client::Impl> client, std::string key, std::string value, RegistrationOptions options)
      : client_(std::move(client)),
        key_(std::move(key)),
        value_(std::move(value)),
        options_(std::move(options)),
        ttl_seconds_(std::max<int64_t>(options_.ttl.count(), 1)) {}

  void Begin() {
    client_->cluster->loop().Post([self = shared_from_this()] { self->Observe(); });
  }

  void End(absl::AnyInvocable<void(const absl::Status&)> done) {
    ended_ = true;
    client_->cluster->loop().Post([self = shared_from_this()] {
      if (self->observer_ != nullptr) self->observer_->End();
      if (self->renewer_ != nullptr) self->renewer_->End();
    });
    client_->Revoke(lease_, std::move(done));
  }

  bool has_ended() const { return ended_; }

 private:
  /// Binds a method for a callback that must neither keep this object alive nor run after End.
  template <typename... Arguments>
  auto Weakly(void (Impl::*method)(Arguments...)) {
    return [weak = weak_from_this(), method](Arguments... arguments) {
      if (const auto self = weak.lock(); self != nullptr && !self->ended_) ((*self).*method)(arguments...);
    };
  }

  client::CallOptions UntilAnswered() {
    return {.timeout = client_->timeout,
            .retry = client::Retry::kUntilAnswered,
            .is_wanted = [self = shared_from_this()] { return !self->ended_; }};
  }

  void Observe() {
    if (ended_) return;
    if (observer_ != nullptr) observer_->End();
    observer_ = std::make_shared<client::Observer>(
        client_->cluster, client_->encoder.Range(key_, {}), client_->timeout,
        client::Observer::Callbacks{.on_state = Weakly(&Impl::OnKey), .on_event = nullptr});
    observer_->Begin();
  }

  void OnKey(const absl::StatusOr<etcdserverpb::RangeResponse>& state) {
    if (!state.ok()) return RetryLater(state.status());
    if (state->kvs().empty()) return Create();
    if (state->kvs(0).lease() != lease_) {
      return Report(absl::AlreadyExistsError(state->kvs(0).lease() == 0
                                                 ? "the key exists, and has no lease"
                                                 : "another registration holds the key"));
    }
    Renew();
    Report(absl::OkStatus());
  }

  void Create() {
    if (std::exchange(is_creating_, true)) return;
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(lease_);
    request.set_ttl(ttl_seconds_);
    client_->cluster->CallMessage<etcdserverpb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", request,
                                                                    UntilAnswered(), Weakly(&Impl::OnLease));
  }

  void OnLease(const absl::StatusOr<etcdserverpb::LeaseGrantResponse>& granted) {
    if (!granted.ok() && !client::IsExistingLease(granted.status())) return OnCreated(granted.status());
    Renew();
    const TxnSpec txn{.when = {CreateRevision(key_) == 0},
                      .then = {Op::Put(key_, value_, {.lease = lease_})},
                      .otherwise = {}};
    client_->cluster->CallMessage<etcdserverpb::TxnResponse>(
        "/etcdserverpb.KV/Txn", client_->encoder.Txn(txn), UntilAnswered(), Weakly(&Impl::OnCreated));
  }

  /// Reads the key again, because a deletion during Create was ignored.
  void OnCreated(const absl::StatusOr<etcdserverpb::TxnResponse>& response) {
    is_creating_ = false;
    response.ok() ? Observe() : RetryLater(response.status());
  }

  void Renew() {
    if (renewer_ != nullptr) return;
    renewer_ = client::Renewer::Start(client_->cluster, lease_,
                                      SystemClock().Now() + client::LeaseTime(ttl_seconds_),
                                      {.on_renewed = nullptr, .on_lost = Weakly(&Impl::OnLeaseLost)});
  }

  void OnLeaseLost(const absl::Status& why) {
    std::exchange(renewer_, nullptr)->End();
    // The cluster does not count the time without a leader, so the lease may well be alive.
    if (absl::IsDeadlineExceeded(why)) return Renew();
    absl::IsNotFound(why) ? Observe() : RetryLater(why);
  }

  void RetryLater(const absl::Status& error) {
    if (absl::IsCancelled(error)) return;
    Report(error);
    client_->cluster->loop().CancelTimer(retry_timer_);
    retry_timer_ = client_->cluster->loop().PostAfter(std::chrono::seconds(1), Weakly(&Impl::Observe));
  }

  void Report(const absl::Status& state) {
    if (std::exchange(state_, state) != state && options_.on_change) options_.on_change(state);
  }

  const std::shared_ptr<Client::Impl> client_;
  const std::string key_;
  const std::string value_;
  const RegistrationOptions options_;
  const int64_t ttl_seconds_;
  const int64_t lease_ = client::NewLeaseId();
  std::atomic<bool> ended_{false};
  std::shared_ptr<client::Observer> observer_;
  std::shared_ptr<client::Renewer> renewer_;
  Executor::TimerId retry_timer_ = 0;
  bool is_creating_ = false;
  std::optional<absl::Status> state_;
};

Registration::Registration(Client& client, const std::string& key, std::string value,
                           RegistrationOptions options)
    : impl_(std::make_shared<Impl>(client.impl(), key, std::move(value), std::move(options))) {
  impl_->Begin();
}

Registration::~Registration() {
  if (impl_ != nullptr && !impl_->has_ended()) impl_->End([](const absl::Status&) {});
}

Registration::Registration(Registration&&) noexcept = default;

Registration& Registration::operator=(Registration&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}

Call<std::monostate> Registration::Remove() {
  return Call<std::monostate>([impl = impl_](Call<std::monostate>::Done done) {
    impl->End([done = std::move(done)](const absl::Status& status) mutable {
      status.ok() ? done(std::monostate()) : done(status);
    });
  });
}

}  // namespace kvorum
