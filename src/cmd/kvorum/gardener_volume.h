#pragma once

#include "absl/status/status.h"
#include "base/config/config.h"
#include "base/env.h"

namespace kvorum::cmd {

/// Gardener's etcd-backup-restore marks its volume with a file beside the data directory, and before each
/// start deletes a data directory without etcd's database. Fails with FailedPrecondition if a start would
/// create Kvorum's database on such a volume. A member that already runs there can still restart.
absl::Status CheckIsNoGardenerVolume(const config::Config& config, Env& env);

}  // namespace kvorum::cmd
