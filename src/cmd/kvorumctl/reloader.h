#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cmd/cli/connection.h"
#include "kvorum/client.h"

namespace kvorum::ctl {

struct ReloadOptions {
  std::vector<std::string> program;
  bool runs_at_start = false;
  std::chrono::nanoseconds debounce{};
};

/// Runs a program after each burst of changes to `keys`, one run at a time, and repeats a run that has
/// failed. Returns only if the keys cannot be read, or the first run cannot be started.
absl::Status ReloadOnChanges(const cli::Connection& connection, const KeyRange& keys,
                             const ReloadOptions& options);

}  // namespace kvorum::ctl
