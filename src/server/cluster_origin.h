#pragma once

#include "base/config/config.h"
#include "node/member/member.h"

namespace kvorum::server {

struct OriginEvidence {
  const cluster::Cluster& cluster;
  identity::HistoryId history;
  bool has_v2_keys = false;
  bool has_v3_keys = false;
};

/// Whether the cluster began on etcd, where the v2 API is off by default. Changes nothing.
bool BeganOnEtcd(const OriginEvidence& evidence, const config::Config& config);

inline bool ServesV2(const config::Config& config, bool began_on_etcd) {
  return config.v2_requested || !began_on_etcd;
}

/// Returns BeganOnEtcd for a running member. The signs of etcd disappear with etcd's last member, so the
/// first member that decides records the result in the cluster. REQUIRES: the member is ready, and is no
/// shadow
bool SettleOrigin(member::Member& member, const config::Config& config);

}  // namespace kvorum::server
