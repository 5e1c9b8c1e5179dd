#pragma once

#include <string_view>

#include "absl/status/status.h"

namespace kvorum::apply {

// Errors from applying an entry, with etcd's internal texts (docs/internals/etcd/v3-errors.md).

/// A malformed request in the Raft log has no effect on any member.
absl::Status MalformedError(std::string_view what);
bool IsMalformed(const absl::Status& status);
absl::Status NoSpaceError();  ///< "etcdserver: no space"
absl::Status CorruptError();  ///< "etcdserver: corrupt cluster"
absl::Status RemovedError();  ///< "the member has been permanently removed from the cluster"

}  // namespace kvorum::apply
