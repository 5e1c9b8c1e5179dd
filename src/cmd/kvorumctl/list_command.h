#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "cmd/cli/connection.h"

namespace kvorum::ctl {

/// Visits the names under a prefix, in order, while `visit` returns true. Keys with at least `depth` further
/// slashes are grouped by their prefix up to that slash.
absl::Status ForEachName(cli::Connection& connection, const std::string& prefix, size_t depth,
                         absl::FunctionRef<bool(const std::string& name, bool is_prefix)> visit);

}  // namespace kvorum::ctl
