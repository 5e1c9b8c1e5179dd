#pragma once

#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/config/config.h"
#include "base/config/flag_table.h"

namespace kvorum::config {

// A protection that was asked for is in effect, or the process does not start.

/// Whether the flag restricts who may connect, log in, or read the archive.
bool IsProtection(const Flag& flag);

/// Whether an unknown key or variable stands for a protection. `similar` has the most similar name.
bool MeansProtection(std::string_view written, const Flag& similar);

/// The protection that a key or variable names, also by a usual abbreviation or an older name. Null for any
/// other name. `is_of_peers`: whether a section around the key is about peers.
const Flag* ProtectionNamed(std::string_view written, bool is_of_peers = false);

/// One error for each protection that `notes` name as ignored, unless another setting has the same effect.
std::vector<absl::Status> FindIgnoredProtections(const Config& config, const std::vector<Note>& notes);

/// One error for each protection that `config` has, but that its other settings leave without effect.
std::vector<absl::Status> FindIneffectiveProtections(const Config& config);

/// The part of those errors that concerns the client port's certificate check, for a member and for the gRPC
/// proxy. `how_to_use_tls` is the advice for a port without TLS.
absl::Status CheckClientCertificates(const Config& config, std::string_view how_to_use_tls);

/// Why no new cluster may start with these settings. A member of an existing cluster starts with them, so
/// that an upgrade causes no outage.
absl::Status CheckNewCluster(const Config& config);

/// Whether any local program could join through --join, without the operator having accepted that.
bool AdmitsLocalPrograms(const Config& config);

/// False for a cluster of one member, which works with any peer certificate.
bool ExpectsPeers(const Config& config);

/// Whether the peer port is protected by the join secret, and not by certificates.
bool EncryptsBySecret(const Config& config);

}  // namespace kvorum::config
