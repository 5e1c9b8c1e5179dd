#pragma once

#include "absl/functional/function_ref.h"

namespace kvorum {

/// Frees the space of a removed file in small steps, with pauses. Closing the file would free everything at
/// once, and syncs of other files would wait for the disk to discard those blocks.
///
/// Leaves a file alone that still has a name, or that is open elsewhere, in any process. Takes about a second
/// for 256 MiB at most, and returns early when `hurry` says so or a step fails: closing frees the rest.
///
/// REQUIRES: `fd` is open for writing, the caller has not mapped the file, and the removal is durable
void FreeGradually(int fd, absl::FunctionRef<bool()> hurry);

}  // namespace kvorum
