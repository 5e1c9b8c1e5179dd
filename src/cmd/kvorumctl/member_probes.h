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

/// Sends a few linearizable reads through each voter, and notes how much longer the fastest one takes than a
/// serializable read. So the path from here to the member does not count.
void TimeReads(Session& session, std::vector<MemberProbe>& probes);

}  // namespace kvorum::ctl
