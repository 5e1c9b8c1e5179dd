#pragma once

#include <string>
#include <vector>

#include "cmd/kvorumctl/findings.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// Queries each member's first client URL for status, metrics and clients. For the member that supplied
/// `list`, `endpoint` is the fallback.
std::vector<MemberProbe> ProbeMembers(Session& session, const etcdserverpb::MemberListResponse& list,
                                      const std::string& endpoint);
absl::StatusOr<std::vector<MemberProbe>> ProbeMembers(Session& session, cli::Connection& connection);

/// "config/" of "config/nginx/port", "/registry/" of "/registry/pods/a".
std::string PrefixOf(const std::string& key);

/// The names with the highest counts, the highest first.
using Ranking = std::vector<std::pair<std::string, uint64_t>>;
Ranking Highest(const std::map<std::string, uint64_t>& counts, size_t limit);

}  // namespace kvorum::ctl
