#pragma once

#include <set>
#include <string>
#include <string_view>

#include "health/cluster_health.h"

namespace kvorum::health {

// Whether clients should come to the local member, as far as that is known without a read. Each function
// returns the reason why not, in the words of its protocol, or nothing.

/// For /health. A serializable probe needs no leader.
std::string WhyUnhealthy(const ClusterHealth& health, const std::set<std::string>& excluded_alarms,
                         bool serializable);

/// For /livez and systemd's watchdog, which end the process if that lasts.
std::string_view WhyNotAlive(const ClusterHealth& health);

// For the checks of /readyz.
std::string_view WhyCorrupt(const ClusterHealth& health);
std::string_view WhyNoVoter(const ClusterHealth& health);
std::string_view WhyNoLinearizableRead(const ClusterHealth& health);

/// Whether the local member has no vote, in a cluster that runs itself and is not known to have all its
/// voters.
bool MayBeNeededAsVoter(const ClusterHealth& health);
/// Empty if every member would keep to a pause when it leads.
std::string WhyNoPause(const ClusterHealth& health);

/// For gRPC's health service. An ordinary election is over before clients could move, so it is no reason.
std::string_view WhyNotServing(const ClusterHealth& health);

}  // namespace kvorum::health
