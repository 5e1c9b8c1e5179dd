#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "operations/bootstrap/start_context.h"

namespace kvorum::bootstrap {

// The check that a start competes with no running process. A rival is another process with this member's ID
// or, for a forced start, the other members. The functions are pure.

/// Peer URLs by the member that was last known there.
using Addresses = std::map<MemberId, std::vector<std::string>>;
/// The addresses that all rows of the startup table need. `heard` has the replies to the join handshake.
Addresses ProbeTargets(const LocalState& local, const Flags& flags, const Heard& heard);

bool IsQuorum(const std::vector<cluster::Member>& members, absl::FunctionRef<bool(MemberId)> which);

// Each returns nothing if the start may go on.
std::optional<Plan> RefuseDuplicate(const StartContext& start);
std::optional<Plan> CheckForcedStart(StartContext& start);

}  // namespace kvorum::bootstrap
