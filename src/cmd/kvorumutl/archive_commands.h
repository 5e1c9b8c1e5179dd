#pragma once

#include <iosfwd>

#include "absl/status/status.h"
#include "base/env.h"
#include "restore/point.h"

namespace kvorum::utl {

/// Shows the timelines of an archive, and which moments they reach.
absl::Status ListArchive(const restore::Source& source, Env& env, std::ostream& out);

/// Reads everything in an archive and says whether each moment from its first to its last can be reached.
/// Errors: DataLoss where one cannot, with the gaps.
absl::Status VerifyArchive(const restore::Source& source, Env& env, std::ostream& out);

}  // namespace kvorum::utl
