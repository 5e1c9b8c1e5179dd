#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "cmd/cli/connection.h"

namespace kvorum::ctl {

/// The names under a prefix, in order, while `visit` returns true. Keys that have `depth` more slashes or go
/// on behind them are told together, as the prefix up to there.
absl::Status ForEachName(cli::Connection& connection, const std::string& prefix, size_t depth,
                         absl::FunctionRef<bool(const std::string& name, bool is_prefix)> visit);

}  // namespace kvorum::ctl
