#pragma once

#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// Finds the cluster of a member without a WAL, as etcd does: from --initial-cluster or a discovery service,
/// and by querying the peers (docs/internals/etcd/proxy-discovery.md; docs/internals/etcd/peer-protocol.md,
/// "Joining"). Blocks. Errors: InvalidArgument and FailedPrecondition, with etcd's texts.
absl::StatusOr<Place> PlaceByFlags(const Options& options);

/// Like PlaceByFlags, for a member whose WAL exists but is empty.
absl::StatusOr<Place> PlaceAgainByFlags(const Options& options, MemberId id, ClusterId cluster);

}  // namespace kvorum::bootstrap
