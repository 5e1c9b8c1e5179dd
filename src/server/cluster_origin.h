#pragma once

#include "base/config/config.h"
#include "node/member/member.h"

namespace kvorum::server {

inline bool ServesV2(const config::Config& config, bool began_on_etcd) {
  return config.v2_requested || !began_on_etcd;
}

/// Returns whether the cluster began on etcd, where the v2 API is off by default. The signs of etcd disappear
/// with etcd's last member, so the first member that decides records the result in the cluster.
/// REQUIRES: the member is ready, and is no shadow
bool SettleOrigin(member::Member& member, const config::Config& config);

}  // namespace kvorum::server
