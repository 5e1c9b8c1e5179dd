#pragma once

#include <memory>
#include <string>
#include <utility>

#include "api/client/cluster.h"
#include "api/client/encoder.h"
#include "kvorum/client.h"

namespace kvorum {

/// The state that a client shares with calls, watches and leases. Thread-safe.
class Client::Impl : public std::enable_shared_from_this<Impl> {
 public:
  /// Whether destroying the client stops the cluster connection.
  enum class Cluster : uint8_t { kOwn, kShared };

  Impl(std::shared_ptr<client::Cluster> to, const ClientOptions& options, Cluster ownership = Cluster::kOwn)
      : cluster(std::move(to)),
        encoder(options.key_prefix),
        timeout(options.timeout),
        owns_cluster(ownership == Cluster::kOwn) {}

  /// Creates a client on a shared connection.
  static std::unique_ptr<Client> On(std::shared_ptr<client::Cluster> cluster, const ClientOptions& options) {
    return std::unique_ptr<Client>(
        new Client(std::make_shared<Impl>(std::move(cluster), options, Cluster::kShared)));
  }

  /// Retries until the timeout. A lease that has already ended is no error.
  void Revoke(int64_t lease, absl::AnyInvocable<void(const absl::Status&)> done) const {
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(lease);
    cluster->Call("/etcdserverpb.Lease/LeaseRevoke", request.SerializeAsString(), {.timeout = timeout},
                  [done = std::move(done)](const absl::StatusOr<std::string>& response) mutable {
                    done(absl::IsNotFound(response.status()) ? absl::OkStatus() : response.status());
                  });
  }

  /// Builds a call of `method`. `decode(Response&)` produces the result.
  template <typename Result, typename Response, typename Request, typename Decode>
  kvorum::Call<Result> Make(std::string method, Request request, client::Retry retry, Decode decode) {
    return kvorum::Call<Result>([self = shared_from_this(), method = std::move(method),
                                 request = std::move(request), retry, decode = std::move(decode)](
                                    typename kvorum::Call<Result>::Done done) mutable {
      self->cluster->template CallMessage<Response>(
          std::move(method), request, {.timeout = self->timeout, .retry = retry},
          [decode = std::move(decode), done = std::move(done)](absl::StatusOr<Response> response) mutable {
            if (!response.ok()) return done(response.status());
            done(decode(*response));
          });
    });
  }

  const std::shared_ptr<client::Cluster> cluster;
  const Encoder encoder;
  const std::chrono::nanoseconds timeout;
  const bool owns_cluster;
};

}  // namespace kvorum
