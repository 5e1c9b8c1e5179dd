#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::setup {

inline constexpr int kClientPort = 2379;
inline constexpr int kPeerPort = 2380;
inline constexpr int kMetricsPort = 2381;

/// Returns the canonical form of an IP address or a host name: lower case, and without brackets. The result
/// needs no quoting in a shell, and can be the name of a file. Errors: InvalidArgument.
absl::StatusOr<std::string> ParseMachine(std::string_view text);

/// "10.0.0.1:2379" or "[fd00::1]:2379".
std::string HostAndPort(const std::string& machine, int port);

}  // namespace kvorum::setup
