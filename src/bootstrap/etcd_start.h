#pragma once

#include "bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// The place of a member without a log, as etcd finds it: by --initial-cluster or a discovery service, and by
/// asking the others (docs/reference/proxy-discovery.md; docs/reference/peer-protocol.md, "Joining"). Blocks.
/// Errors: InvalidArgument and FailedPrecondition, with etcd's texts.
absl::StatusOr<Place> PlaceByFlags(const Options& options);

/// The same for a member whose log is there, but empty.
absl::StatusOr<Place> PlaceAgainByFlags(const Options& options, MemberId id, ClusterId cluster);

}  // namespace kvorum::bootstrap
