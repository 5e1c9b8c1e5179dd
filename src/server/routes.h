#pragma once

#include <string>
#include <vector>

namespace kvorum::server {

// What the system says of this machine's addresses. Nothing is sent, but a name may take as long as DNS does.

/// The address that the default route leaves from, in brackets for IPv6; empty where there is no route.
std::string DefaultHost();
/// Whether a name or address is one of this machine.
bool IsLocalHost(const std::string& host);
/// The addresses from which this machine would speak to those of `host`.
std::vector<std::string> SourcesTowards(const std::string& host);

}  // namespace kvorum::server
