#pragma once

#include "absl/status/status.h"

namespace kvorum::replication {

// The texts are etcd's (docs/reference/v3-errors.md).

inline absl::Status StoppedError() { return absl::UnavailableError("etcdserver: server stopped"); }
inline absl::Status TimeoutError() { return absl::UnavailableError("etcdserver: request timed out"); }
inline absl::Status LeaderChangedError() { return absl::UnavailableError("etcdserver: leader changed"); }
inline absl::Status NotLeaderError() { return absl::FailedPreconditionError("etcdserver: not leader"); }

}  // namespace kvorum::replication
