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

/// Whether the peer port is protected by the join secret, and not by certificates.
bool EncryptsBySecret(const Config& config);

}  // namespace kvorum::config
