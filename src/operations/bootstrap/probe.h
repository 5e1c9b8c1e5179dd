#pragma once

#include <vector>

#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/rivals.h"

namespace kvorum::bootstrap {

/// Collects Heard::probed, with requests that every release and etcd answer. Another member that has lost its
/// data is left out. Blocks for at most one election timeout, or Options::ask_timeout in a forced start.
/// With `leader_suffices`, returns as soon as the leader of this member's history has responded.
std::vector<Heard::Process> Probe(const Options& options, const IdentityRecord& record,
                                  const Addresses& addresses, bool leader_suffices);

}  // namespace kvorum::bootstrap
