#pragma once

#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/config/config.h"

namespace kvorum::config {

/// With --role shadow, turns off the settings through which a shadow could affect the cluster or its clients,
/// and adds a warning for each one that was given. Errors: InvalidArgument for settings that would create or
/// reshape a cluster.
absl::Status SettleShadow(absl::FunctionRef<bool(std::string_view flag)> given, Config& config,
                          std::vector<Note>& notes);

}  // namespace kvorum::config
