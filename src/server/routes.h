#pragma once

#include <string>
#include <vector>

namespace kvorum::server {

// Queries about this machine's addresses. Nothing is sent to the host, but resolving a name may block on DNS.

/// The source address of the default route, in brackets for IPv6; empty if there is no such route.
std::string DefaultHost();
/// Whether a name or address belongs to this machine.
bool IsLocalHost(const std::string& host);
/// The source addresses that this machine would use to reach `host`.
std::vector<std::string> SourcesTowards(const std::string& host);

}  // namespace kvorum::server
