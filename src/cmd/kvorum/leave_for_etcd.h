#pragma once

#include <string>

#include "base/log.h"
#include "cluster/cluster.h"
#include "config/config.h"

namespace kvorum::cmd {

/// While the cluster is downgraded, and with --leave-for-etcd, the next to start on the data directory may be
/// etcd. Its version; empty otherwise.
std::string VersionToLeaveFor(const config::Config& config, const cluster::Cluster& cluster);

/// Leaves there what an etcd of that version starts from. Kvorum starts from it, too. A failure is logged.
/// REQUIRES: no server uses the directory
void LeaveForEtcd(const config::Config& config, const std::string& target_version, Logger& logger);

}  // namespace kvorum::cmd
