#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "operations/archive/format/timeline.h"

namespace kvorum::archive {

/// Reads a whole timeline as a restore would, and returns the problems that prevent restoring any of its
/// points. Objects that are pruned meanwhile are skipped and removed from `*timeline`, which may end up
/// empty.
absl::StatusOr<std::vector<std::string>> Verify(Target& target, Timeline* timeline);

}  // namespace kvorum::archive
