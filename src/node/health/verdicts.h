#pragma once

#include <set>
#include <string>
#include <string_view>

#include "node/health/cluster_health.h"

namespace kvorum::health {

// Whether clients should use the local member, as far as that is known without a read. Each Why function
// returns the problem (FindServingProblems) in the wording of its protocol, or an empty string if there is
// none.

/// For /health. A serializable probe needs no leader.
std::string WhyUnhealthy(const ClusterHealth& health, const std::set<std::string>& excluded_alarms,
                         bool serializable);

/// For /livez and systemd's watchdog, which get the process killed if the failure persists.
std::string_view WhyNotAlive(const ClusterHealth& health);

// For the checks of /readyz.
std::string_view WhyCorrupt(const ClusterHealth& health);
std::string_view WhyNoVoter(const ClusterHealth& health);
std::string_view WhyNoLinearizableRead(const ClusterHealth& health);

/// For `endpoint health`, which gets this text from the Status and the Alarm call.
std::string WhyNoHealthyEndpoint(const ClusterHealth& health);

/// Whether the local member is a standby under autopilot, in a cluster that may be short of a healthy voter.
bool MayBeNeededAsVoter(const ClusterHealth& health);
/// Why autopilot cannot be paused. Empty if every member would respect the pause as leader.
std::string WhyNoPause(const ClusterHealth& health);

/// For gRPC's health service. An ordinary election does not count: it ends before clients could fail over.
std::string_view WhyNotServing(const ClusterHealth& health);

}  // namespace kvorum::health
