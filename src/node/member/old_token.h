#pragma once

#include "node/health/cluster_health.h"

namespace kvorum::member {

/// Whether a member runs etcd 3.5.2 or earlier. Such a member accepts a simple token only if the token ends
/// with the index of the login's entry. Later releases of etcd, and Kvorum up to 1.0.0, accept only the index
/// before that.
bool NeedsOldTokens(const health::ClusterHealth& health);

}  // namespace kvorum::member
