#pragma once

#include <string>

#include "base/log.h"
#include "cluster/cluster.h"
#include "config/config.h"

namespace kvorum::cmd {

/// While the cluster is downgraded, and with --leave-for-etcd, the next to start on the data directory may be
/// etcd.
struct WayBack {
  std::string version;    ///< of that etcd; empty: there is none
  bool is_asked = false;  ///< by the operator, and not only by the program's name
};
WayBack WayBackOf(const config::Config& config, const cluster::Cluster& cluster);

/// Leaves there what an etcd of that version starts from. Kvorum starts from it, too. A failure is logged.
/// Most stops are restarts, so a large database is only converted if that was asked for, or etcd was tried.
/// REQUIRES: no server uses the directory
void LeaveForEtcd(const config::Config& config, const WayBack& way, Logger& logger);

}  // namespace kvorum::cmd
