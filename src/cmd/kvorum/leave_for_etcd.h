#pragma once

#include <string>

#include "base/config/config.h"
#include "base/log.h"
#include "store/cluster/cluster.h"

namespace kvorum::cmd {

/// During a downgrade, and with --leave-for-etcd, etcd may be the next program to use the data directory.
struct EtcdConversion {
  std::string version;        ///< etcd's version; empty if no conversion is needed
  bool is_requested = false;  ///< by the operator, and not only by the program's name
};
EtcdConversion EtcdConversionOf(const config::Config& config, const cluster::Cluster& cluster);

/// Converts the data directory so that both that etcd and Kvorum can start. A failure is logged. Most stops
/// are restarts, so a large database is converted only on request, or after a failed start of etcd.
/// REQUIRES: no server uses the directory
void LeaveForEtcd(const config::Config& config, const EtcdConversion& conversion, Logger& logger);

}  // namespace kvorum::cmd
