#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/health/cluster_health.h"
#include "node/health/problem.h"
#include "store/settings/settings.h"

namespace kvorum::health {

/// What the observer does about the quota in a cluster with etcd members.
struct QuotaBesideEtcd {
  int64_t bytes = 0;           ///< the observer's quota, or settings::kUnlimited
  bool is_from_etcd = false;   ///< `bytes` was taken from an etcd member
  bool is_enforced = false;    ///< whether the observer may raise NOSPACE at `bytes`
  std::string reason_to_stop;  ///< for the operator; empty if the observer can continue
  /// The value to write to the Raft log, so that the quota outlasts the last etcd member.
  std::optional<settings::Value> to_record;
};

/// Every etcd member enforces its own quota, and any member's NOSPACE alarm stops all writes. So the observer
/// raises that alarm only as a voter, and only at a quota that somebody chose. Without a choice of its own,
/// the observer takes a larger quota from etcd. Null if no voter runs etcd.
std::optional<QuotaBesideEtcd> DecideQuotaBesideEtcd(const ClusterHealth& health);

/// Adds the members whose quota is below etcd's or may be, and the etcd members whose quota is below the
/// cluster's.
void AddEtcdQuotaProblems(const ClusterHealth& health, std::vector<Problem>& problems);

}  // namespace kvorum::health
