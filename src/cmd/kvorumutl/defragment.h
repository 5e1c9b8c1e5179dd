#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "base/env.h"
#include "base/log.h"

namespace kvorum::utl {

/// Rewrites the database of a stopped member, ours or etcd's, without its free pages. After a crash it is the
/// old or the new one. Without `compression`, that stays as it is. Errors: NotFound if there is none,
/// Unavailable if it is in use, DataLoss.
absl::Status Defragment(const std::string& data_dir, std::optional<bool> compression, Env& env,
                        Logger& logger);

}  // namespace kvorum::utl
