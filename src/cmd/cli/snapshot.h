#pragma once

#include <iosfwd>
#include <string>

#include "absl/status/status.h"
#include "base/env.h"
#include "base/log.h"
#include "cmd/cli/connection.h"

namespace kvorum::cli {

/// `snapshot save`: downloads a snapshot from the most up-to-date endpoint to `path`.part, then verifies,
/// syncs and renames that file. Shows progress on a terminal. Only an explicit --command-timeout limits the
/// time. If `path` is "-", `out` gets the snapshot and nothing else. Errors: kExitInterrupted, with `path`
/// unchanged.
absl::Status SaveSnapshot(const Settings& settings, const std::string& path, Env& env, Logger& logger,
                          std::ostream& out);

}  // namespace kvorum::cli
