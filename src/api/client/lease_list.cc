// Listing and revoking leases. With a key prefix, leases that have keys outside the prefix do not exist.

#include <algorithm>
#include <utility>

#include "api/client/client_impl.h"
#include "kvorum/client.h"

namespace kvorum {
namespace {

using LeaseIds = std::vector<int64_t>;

/// Whether all keys of the lease have the client's prefix.
Call<bool> IsOwnLease(const std::shared_ptr<Client::Impl>& impl, int64_t id) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(true);
  return impl->Make<bool, etcdserverpb::LeaseTimeToLiveResponse>(
      "/etcdserverpb.Lease/LeaseTimeToLive", std::move(request), client::Retry::kYes, [impl](auto& response) {
        return std::ranges::all_of(response.keys(),
                                   [&](const std::string& key) { return impl->encoder.HasPrefix(key); });
      });
}

bool HasKeyPrefix(const Client::Impl& impl) { return !impl.encoder.HasPrefix(""); }

void KeepOwnLeases(const std::shared_ptr<Client::Impl>& impl, LeaseIds unchecked, LeaseIds own,
                   Call<LeaseIds>::Done done) {
  if (unchecked.empty()) return done(LeaseIds(own.rbegin(), own.rend()));
  const int64_t id = unchecked.back();
  unchecked.pop_back();
  IsOwnLease(impl, id).Then([impl, id, unchecked = std::move(unchecked), own = std::move(own),
                             done = std::move(done)](const absl::StatusOr<bool>& is_own) mutable {
    if (!is_own.ok() && !absl::IsPermissionDenied(is_own.status())) return done(is_own.status());
    if (is_own.value_or(false)) own.push_back(id);
    KeepOwnLeases(impl, std::move(unchecked), std::move(own), std::move(done));
  });
}

Call<LeaseIds> ListAll(Client::Impl& impl) {
  return impl.Make<LeaseIds, etcdserverpb::LeaseLeasesResponse>("/etcdserverpb.Lease/LeaseLeases",
                                                                etcdserverpb::LeaseLeasesRequest(),
                                                                client::Retry::kYes, [](auto& response) {
                                                                  LeaseIds leases;
                                                                  for (const auto& lease : response.leases())
                                                                    leases.push_back(lease.id());
                                                                  return leases;
                                                                });
}

Call<std::monostate> RevokeAny(Client::Impl& impl, int64_t id) {
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(id);
  return impl.Make<std::monostate, etcdserverpb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke",
                                                                      std::move(request), client::Retry::kNo,
                                                                      [](auto&) { return std::monostate(); });
}

}  // namespace

Call<LeaseIds> Client::ListLeases() {
  if (!HasKeyPrefix(*impl_)) return ListAll(*impl_);
  return Call<LeaseIds>([impl = impl_](Call<LeaseIds>::Done done) {
    ListAll(*impl).Then([impl, done = std::move(done)](absl::StatusOr<LeaseIds> all) mutable {
      if (!all.ok()) return done(all.status());
      KeepOwnLeases(impl, *std::move(all), {}, std::move(done));
    });
  });
}

Call<std::monostate> Client::RevokeLease(int64_t id) {
  if (!HasKeyPrefix(*impl_)) return RevokeAny(*impl_, id);
  return Call<std::monostate>([impl = impl_, id](Call<std::monostate>::Done done) {
    IsOwnLease(impl, id).Then([impl, id, done = std::move(done)](const absl::StatusOr<bool>& is_own) mutable {
      if (!is_own.ok()) return done(is_own.status());
      if (!*is_own) return done(absl::NotFoundError("etcdserver: requested lease not found"));
      RevokeAny(*impl, id).Then(std::move(done));
    });
  });
}

}  // namespace kvorum
