#pragma once

#include <string_view>

#include "consensus/raft/types.h"

namespace kvorum::raft {

/// Returns why no member sends such a message to another, whatever the state of either, or else an empty
/// string. Raft's checks rely on these rules, so a message from the network that breaks one must be dropped.
std::string_view FindFlaw(const Message& message);

}  // namespace kvorum::raft
