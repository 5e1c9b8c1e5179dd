#pragma once

#include <string>
#include <vector>

#include "cmd/kvorumctl/findings.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// Asks each member for its status, metrics and clients, at the first of its client URLs. The one that gave
/// the list is asked at `endpoint` where that fails.
std::vector<Patient> LookAtAll(Session& session, const etcdserverpb::MemberListResponse& list,
                               const std::string& endpoint);
absl::StatusOr<std::vector<Patient>> LookAtAll(Session& session, cli::Connection& connection);

/// "config/" of "config/nginx/port", "/registry/" of "/registry/pods/a".
std::string PrefixOf(const std::string& key);

/// The names with the highest counts, the highest first.
using Ranking = std::vector<std::pair<std::string, uint64_t>>;
Ranking Highest(const std::map<std::string, uint64_t>& counts, size_t most);

}  // namespace kvorum::ctl
