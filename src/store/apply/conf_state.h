#pragma once

#include "absl/status/statusor.h"
#include "consensus/raft/types.h"
#include "store/backend/backend.h"
#include "store/cluster/cluster.h"

namespace kvorum::apply {

// The Raft configuration as of the last applied entry (docs/internals/etcd/apply.md, "Membership changes").

/// The configuration that Raft derives from `change`, or the reason why the change is invalid.
absl::StatusOr<raft::ConfState> NextConfState(const raft::ConfState& state, const raft::ConfChangeV2& change);

/// The configuration at the backend's applied index.
absl::StatusOr<raft::ConfState> AppliedConfState(backend::Backend& backend, const cluster::Cluster& cluster);
void SaveConfState(backend::Backend& backend, const raft::ConfState& state);

}  // namespace kvorum::apply
