#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::api_v3 {

/// One of settings::kNames. Accepts any case, underscores, leading dashes, and "quota" and "retention".
/// Errors: InvalidArgument, which lists the names.
absl::StatusOr<std::string_view> ParseSettingName(std::string_view text);
/// The opposite of settings::Format. Errors: InvalidArgument, with examples.
absl::StatusOr<int64_t> ParseSetting(std::string_view name, std::string_view text);

}  // namespace kvorum::api_v3
