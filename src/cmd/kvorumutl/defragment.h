#pragma once

#include <string>

#include "absl/status/status.h"
#include "base/env.h"
#include "base/log.h"

namespace kvorum::utl {

/// Rewrites the database of a stopped member, ours or etcd's, without its free pages. After a crash it is the
/// old or the new one. Errors: NotFound if there is none, Unavailable if it is in use, DataLoss.
absl::Status Defragment(const std::string& data_dir, bool compression, Env& env, Logger& logger);

}  // namespace kvorum::utl
