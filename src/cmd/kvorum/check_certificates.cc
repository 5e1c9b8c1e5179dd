#include "cmd/kvorum/check_certificates.h"

#include <algorithm>

#include "base/config/protection.h"
#include "fmt/format.h"
#include "net/http/tls/trust.h"

namespace kvorum::cmd {
namespace {

void CheckPeerCertificates(const config::Config& config, const server::SideTls& peers,
                           std::vector<CertificateFault>& faults) {
  if (peers.server == nullptr || peers.client == nullptr) return;
  const auto add = [&](const std::string& file, const std::string& when, const std::string& why) {
    if (why.empty()) return;
    faults.push_back(
        {fmt::format("other members would refuse the peer certificate {} {}: {}", file, when, why),
         config::ExpectsPeers(config)});
  };
  for (const config::Url& url : config.initial_advertise_peer_urls) {
    if (url.IsSecure() && !url.IsSocket())
      add(config.peer_cert_file, "at " + url.Text(),
          http::WhyRefused(*peers.client, *peers.server, url.Hostname()));
  }
  if (std::ranges::none_of(config.listen_peer_urls, &config::Url::IsSecure)) return;
  add(config.peer_client_cert_file.empty() ? config.peer_cert_file : config.peer_client_cert_file,
      "when this member connects to them as a client", http::WhyRefused(*peers.server, *peers.client, ""));
}

/// Clients may use other names than the advertised ones, so these faults are only warnings.
void CheckServerCertificate(const config::Config& config, const server::SideTls& clients,
                            std::vector<CertificateFault>& faults) {
  if (clients.server == nullptr) return;
  // --trusted-ca-file is for the clients' certificates, and need not have this certificate's issuer.
  const auto client = http::TlsContext::ForClient({.trusted_ca_file = config.cert_file});
  if (!client.ok()) return;
  for (const config::Url& url : config.advertise_client_urls) {
    if (!url.IsSecure() || url.IsSocket()) continue;
    if (const std::string why = http::WhyRefused(**client, *clients.server, url.Hostname()); !why.empty())
      faults.push_back({fmt::format("clients would refuse the certificate {} at {}: {}", config.cert_file,
                                    url.Text(), why)});
  }
}

}  // namespace

std::vector<CertificateFault> FindCertificateFaults(const config::Config& config,
                                                    const server::ProcessTls& tls) {
  std::vector<CertificateFault> faults;
  CheckPeerCertificates(config, tls.peers, faults);
  CheckServerCertificate(config, tls.clients, faults);
  return faults;
}

}  // namespace kvorum::cmd
