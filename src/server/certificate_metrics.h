#pragma once

#include <map>
#include <string>

#include "base/executor.h"
#include "base/metrics.h"
#include "net/http/tls/expiry.h"
#include "server/member_tls.h"

namespace kvorum::server {

/// By the kinds of health::Vitals::certificates. May wait for the disk.
std::map<std::string, http::Validity> CertificatesInUse(const ProcessTls& tls);

/// By side, and "peer-ca" for PeerCaRemoval.
metrics::Family<metrics::Gauge>& RejectedTlsFiles(metrics::Registry& metrics);

/// Exports the expiry times of the certificates in use, and rejected replacements: now, and then every few
/// seconds on `executor`, which may wait for the disk. Everything is borrowed until the executor has stopped.
void PublishCertificateExpiry(const ProcessTls* tls, metrics::Registry* metrics, Executor* executor);

/// See health::Vitals::is_peer_issuer_valid. May wait for the disk.
bool IsPeerIssuerValid(const ProcessTls& tls, WallTime now);

}  // namespace kvorum::server
