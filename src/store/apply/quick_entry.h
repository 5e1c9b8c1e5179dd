#pragma once

#include "consensus/raft/types.h"

namespace kvorum::apply {

/// Whether `entry` touches only a few single keys, and so applies in microseconds in a store of any size.
bool IsQuick(const raft::Entry& entry);

}  // namespace kvorum::apply
