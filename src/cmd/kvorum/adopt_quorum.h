#pragma once

#include "absl/status/status.h"
#include "base/config/config.h"

namespace kvorum::cmd {

/// Asks the running member that has `config`, and the other voters, whether the cluster keeps its quorum
/// while that member restarts. A single voter passes, because such a cluster has no other way. Uses the
/// member's own certificates, and blocks for some seconds at most.
///
/// Errors: FailedPrecondition, also if the answer is unknown.
absl::Status CheckQuorumSurvivesRestart(const config::Config& config);

}  // namespace kvorum::cmd
