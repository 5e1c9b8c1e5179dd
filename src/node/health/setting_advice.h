#pragma once

#include <string>
#include <string_view>

#include "node/health/cluster_health.h"

namespace kvorum::health {

/// Names a setting as the member accepts it: "--enable-v2=false", or "`enable-v2: false` in the configuration
/// file /etc/kvorum/kvorum.yaml". `value` may be empty. REQUIRES: the key in the file is the flag's name
std::string SettingFor(const Profile& member, std::string_view name, std::string_view value = "");

/// The same for advice about several members, or about a new machine.
std::string SettingFor(const ClusterHealth& health, std::string_view name, std::string_view value = "");

}  // namespace kvorum::health
