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

}  // namespace kvorum::ctl
