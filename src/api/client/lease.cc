#include <algorithm>
#include <utility>

#include "api/client/client_impl.h"
#include "api/client/loss.h"
#include "api/client/renewer.h"

namespace kvorum {

class Lease::Impl {
 public:
  Impl(std::shared_ptr<Client::Impl> client, int64_t id, MonotonicTime until)
      : id(id), loss(std::make_shared<client::Loss>(client->cluster)), client_(std::move(client)) {
    renewer_ = client::Renewer::Start(client_->cluster, id, until,
                                      {.on_lost = [loss = loss](const absl::Status& why) {
                                        if (!absl::IsCancelled(why)) loss->Report();
                                      }});
  }

  bool alive() const { return renewer_->alive(); }

  void End(bool revoke) {
    loss->Dismiss();
    renewer_->End();
    if (revoke) client_->Revoke(id, [](const absl::Status&) {});
  }

  const int64_t id;
  const std::shared_ptr<client::Loss> loss;

 private:
  const std::shared_ptr<Client::Impl> client_;
  std::shared_ptr<client::Renewer> renewer_;
};

Lease::Lease(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lease::~Lease() {
  if (impl_ != nullptr) impl_->End(true);
}
Lease::Lease(Lease&&) noexcept = default;
Lease& Lease::operator=(Lease&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}

int64_t Lease::id() const { return impl_->id; }
bool Lease::alive() const { return impl_->alive(); }
void Lease::OnLost(absl::AnyInvocable<void()> lost) { impl_->loss->OnLost(std::move(lost)); }
void Lease::Release() { std::exchange(impl_, nullptr)->End(false); }

Call<Lease> Client::GrantLease(std::chrono::seconds ttl) {
  const int64_t id = client::NewLeaseId();
  return Call<Lease>([impl = impl_, ttl, id](Call<Lease>::Done done) {
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(std::max<int64_t>(ttl.count(), 1));
    request.set_id(id);
    impl->cluster->CallMessage<etcdserverpb::LeaseGrantResponse>(
        "/etcdserverpb.Lease/LeaseGrant", request, {.timeout = impl->timeout},
        [impl, request, begun = SystemClock().Now(),
         done = std::move(done)](const absl::StatusOr<etcdserverpb::LeaseGrantResponse>& response) mutable {
          const bool exists = client::IsExistingLease(response.status());
          if (!response.ok() && !exists) return done(response.status());
          const MonotonicTime until = begun + client::LeaseTime(exists ? request.ttl() : response->ttl());
          done(Lease(std::make_shared<Lease::Impl>(impl, request.id(), until)));
        });
  });
}

}  // namespace kvorum
