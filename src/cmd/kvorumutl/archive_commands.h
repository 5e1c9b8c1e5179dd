#pragma once

#include <iosfwd>
#include <string>

#include "absl/status/status.h"
#include "base/env.h"
#include "operations/restore/point.h"

namespace kvorum::utl {

/// The `archive-key-file` of the member on this machine, if the source is an encrypted archive. Otherwise
/// empty, also if the member's configuration cannot be read.
std::string DefaultKeyFile(const restore::Source& source, Env& env);

/// Lists the timelines of an archive, and the times that they cover.
absl::Status ListArchive(const restore::Source& source, Env& env, std::ostream& out);

/// Reads a whole archive, and prints any gaps. Errors: DataLoss if some point in time cannot be restored.
absl::Status VerifyArchive(const restore::Source& source, Env& env, std::ostream& out);

}  // namespace kvorum::utl
