#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/config/config.h"
#include "base/log.h"
#include "net/http/tls/tls.h"

namespace kvorum::server {

/// Certificates and rules of one side of a process.
struct SideTls {
  std::string info;  ///< for the log, as etcd's: "cert = c.pem, key = …"; empty: there is no certificate
  std::shared_ptr<const http::TlsContext> server;  ///< of its listeners; null: none has TLS
  std::shared_ptr<const http::TlsContext> client;  ///< for dialling; null: as the system trusts
};

/// What a process that serves clients and knows members encrypts its connections with
/// (docs/internals/etcd/flags.md, "Security").
struct ProcessTls {
  SideTls clients;  ///< `client`: towards members' client URLs, of a proxy
  SideTls peers;
  std::shared_ptr<std::atomic<bool>> peers_need_tls;  ///< null unless it comes from the join secret
};

/// Reads the files that the flags name, or makes the certificates that --auto-tls and --peer-auto-tls want,
/// in `fixtures` of the data directory. `logger` is borrowed for as long as the contexts live. Errors:
/// InvalidArgument for files that cannot be used, in etcd's words; Internal where none can be made.
absl::StatusOr<ProcessTls> MakeProcessTls(const config::Config& config, bool is_proxy, Logger* logger);
/// Reads the same files, but generates no certificate, and continues after an error. The result is only for
/// inspection.
ProcessTls CheckProcessTls(const config::Config& config, bool is_proxy, Logger* logger,
                           std::vector<absl::Status>& errors);
/// Logs the URLs for which certificates are configured in vain.
void WarnOfPlainUrls(const config::Config& config, const ProcessTls& tls, Logger& logger);

/// If config::EncryptsBySecret, gives `tls.peers` contexts of these secrets, for the same URLs of http.
absl::Status AddSecretTls(const config::Config& config, const std::vector<std::string>& secrets,
                          Logger* logger, ProcessTls& tls);
/// Whether peers that speak plainly are refused from now on. REQUIRES: EncryptsBySecret
void RequireTls(const ProcessTls& tls, bool requires_tls, Logger& logger);

}  // namespace kvorum::server
