#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/format/timeline.h"

namespace kvorum::archive {

/// Reads all of a timeline as a restore does, and returns what keeps a point of it from being restored. What
/// is pruned meanwhile is left out, and taken out of `*timeline`; that may be everything.
absl::StatusOr<std::vector<std::string>> Verify(Target& target, Timeline* timeline);

}  // namespace kvorum::archive
