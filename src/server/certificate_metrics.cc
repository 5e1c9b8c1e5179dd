#include "server/certificate_metrics.h"

#include <set>
#include <string>
#include <utility>

#include "base/vital_metrics.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kInterval(5);

std::map<std::string, const SideTls*> SidesOf(const ProcessTls& tls) {
  return {{"server", &tls.clients}, {"peer", &tls.peers}};
}

/// `suspects`: the sides whose files were rejected at the previous check. A side counts only at the second
/// check, because a certificate and its key are replaced one after the other.
void Publish(const ProcessTls* tls, metrics::Registry* metrics, Executor* executor,
             const std::set<std::string>& suspects) {
  metrics::Family<metrics::Gauge>& ends = metrics->NewGaugeFamily(
      metrics::vital::kCertificateExpiry,
      "Earliest expiry time among the certificates of a chain, or among the trusted CAs.", {"certificate"});
  metrics::Family<metrics::Gauge>& lifetimes = metrics->NewGaugeFamily(
      metrics::vital::kCertificateLifetime,
      "The whole validity period of the certificate that expires first.", {"certificate"});
  metrics::Family<metrics::Gauge>& rejections = RejectedTlsFiles(*metrics);
  const std::map<std::string, http::Validity> certificates = CertificatesInUse(*tls);
  if (certificates.empty()) return;
  for (const auto& [kind, validity] : certificates) {
    lifetimes.With({kind}).Set(validity.lifetime.count());
    ends.With({kind}).Set(validity.end.time_since_epoch().count());
  }
  std::set<std::string> rejected;
  for (const auto& [name, side] : SidesOf(*tls)) {
    for (const auto& context : {side->server, side->client}) {
      if (context != nullptr && http::HasRejectedFiles(*context)) rejected.insert(name);
    }
    rejections.With({name}).Set(rejected.contains(name) && suspects.contains(name) ? 1 : 0);
  }
  executor->PostAfter(kInterval, [=] { Publish(tls, metrics, executor, rejected); });
}

}  // namespace

metrics::Family<metrics::Gauge>& RejectedTlsFiles(metrics::Registry& metrics) {
  return metrics.NewGaugeFamily(metrics::vital::kRejectedTlsFiles,
                                "Whether changed TLS files cannot be loaded, so that the previous ones stay "
                                "in use; for peer-ca, whether the new CAs would cost the quorum.",
                                {"certificate"});
}

std::map<std::string, http::Validity> CertificatesInUse(const ProcessTls& tls) {
  std::map<std::string, http::Validity> certificates;
  for (const auto& [name, side] : SidesOf(tls)) {
    const http::Expiry listening = side->server == nullptr ? http::Expiry() : http::ExpiryOf(*side->server);
    const http::Expiry dialling = side->client == nullptr ? http::Expiry() : http::ExpiryOf(*side->client);
    if (const http::ExpiryTime own = http::Earlier(listening.certificate, dialling.certificate))
      certificates[name] = *own;
    if (const http::ExpiryTime ca = http::Earlier(listening.authority, dialling.authority))
      certificates[name + "-ca"] = *ca;
  }
  return certificates;
}

void PublishCertificateExpiry(const ProcessTls* tls, metrics::Registry* metrics, Executor* executor) {
  Publish(tls, metrics, executor, {});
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
