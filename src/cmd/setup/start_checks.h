#pragma once

#include "absl/status/status.h"
#include "cmd/setup/folder.h"
#include "cmd/setup/member_config.h"

namespace kvorum::setup {

/// Reads `config` and the folder's secrets with the functions that a member uses at its start. Missing files
/// pass. Each machine's script checks the rest, which depends on the machine. Errors: FailedPrecondition.
absl::Status CheckMembersCanStart(const Folder& folder, const MemberConfig& config);

}  // namespace kvorum::setup
