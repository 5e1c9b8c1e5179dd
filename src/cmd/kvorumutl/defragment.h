#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "base/env.h"
#include "base/log.h"

namespace kvorum::utl {

/// Atomically rewrites the database of a stopped Kvorum or etcd member, without the free pages. An empty
/// `compression` keeps the current setting. Errors: NotFound; Unavailable if the database is in use;
/// DataLoss.
absl::Status Defragment(const std::string& data_dir, std::optional<bool> compression, Env& env,
                        Logger& logger);

}  // namespace kvorum::utl
