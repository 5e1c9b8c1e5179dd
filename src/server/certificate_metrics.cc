#include "server/certificate_metrics.h"

#include <string>
#include <utility>

#include "net/http/tls/expiry.h"

namespace kvorum::server {

void PublishCertificateExpiry(const ProcessTls* tls, metrics::Registry* metrics, Executor* executor) {
  constexpr std::chrono::seconds kInterval(5);
  metrics::Family<metrics::Gauge>& family = metrics->NewGaugeFamily(
      "kvorum_certificate_expiry_timestamp_seconds",
      "Earliest expiry time among the certificates of a chain, or among the trusted CAs.", {"certificate"});
  metrics::Family<metrics::Gauge>& lifetimes = metrics->NewGaugeFamily(
      "kvorum_certificate_lifetime_seconds",
      "The whole validity period of the certificate that expires first.", {"certificate"});
  bool has_any = false;
  const auto publish = [&](const std::string& name, http::ExpiryTime end) {
    if (end) lifetimes.With({name}).Set(end->lifetime.count());
    if (end) family.With({name}).Set(end->end.time_since_epoch().count());
    has_any = has_any || end;
  };
  for (const auto& [name, side] : {std::pair("server", &tls->clients), std::pair("peer", &tls->peers)}) {
    const http::Expiry listening = side->server == nullptr ? http::Expiry() : http::ExpiryOf(*side->server);
    const http::Expiry dialling = side->client == nullptr ? http::Expiry() : http::ExpiryOf(*side->client);
    publish(name, http::Earlier(listening.certificate, dialling.certificate));
    publish(std::string(name) + "-ca", http::Earlier(listening.authority, dialling.authority));
  }
  if (has_any) executor->PostAfter(kInterval, [=] { PublishCertificateExpiry(tls, metrics, executor); });
}

bool IsPeerIssuerValid(const ProcessTls& tls, WallTime now) {
  const auto is_valid = [now](const auto& context) {
    const http::ExpiryTime issuer = context == nullptr ? std::nullopt : http::ExpiryOf(*context).issuer;
    return issuer &&
           issuer->end.time_since_epoch() > std::chrono::floor<std::chrono::seconds>(now.time_since_epoch());
  };
  return is_valid(tls.peers.server) && is_valid(tls.peers.client);
}

}  // namespace kvorum::server
