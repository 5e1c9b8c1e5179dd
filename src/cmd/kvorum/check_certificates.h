#pragma once

#include <string>
#include <vector>

#include "base/config/config.h"
#include "server/member_tls.h"

namespace kvorum::cmd {

struct CertificateFault {
  std::string text;
  bool prevents_cluster = false;
};

/// Verifies a member's certificates as the other side of a handshake would. The other members are assumed to
/// have the same peer settings, and clients to trust the issuer.
std::vector<CertificateFault> FindCertificateFaults(const config::Config& config,
                                                    const server::ProcessTls& tls);

}  // namespace kvorum::cmd
