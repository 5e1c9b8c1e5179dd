#include "cmd/kvorum/grpc_proxy_tls.h"

#include "base/status.h"
#include "fmt/format.h"
#include "net/http/tls/certificate.h"
#include "net/http/tls/files.h"

namespace kvorum::cmd {

absl::Status CheckEmptyCommonName(const std::string& cert_file, const std::string& key_file, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(const http::CertificateAndKey own,
                          http::ReadCertificateAndKey(cert_file, key_file, logger));
  const std::string name = http::PeerOf(own.chain.front().get()).common_name;
  if (name.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format("cert has non empty Common Name ({}): {}", name, cert_file));
}

}  // namespace kvorum::cmd
