#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/config/time_text.h"
#include "base/human_bytes.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"

namespace kvorum::cli {

/// The local time of a change, or "time unknown" for 0.
inline std::string ChangeTime(int64_t unix_seconds) {
  return unix_seconds == 0 ? "time unknown" : config::TimeText(WallTime(std::chrono::seconds(unix_seconds)));
}

/// The columns of the command `changes` in both tools. A deletion has no `value_bytes`.
inline std::string ChangeLine(int64_t unix_seconds, std::string_view user, std::optional<size_t> value_bytes,
                              int64_t revision, std::string_view key) {
  return fmt::format("{:19}  {:8}  {:>7}  revision {}  {} {}", ChangeTime(unix_seconds),
                     user.empty() ? "-" : ReadableKey(user), value_bytes ? HumanBytes(*value_bytes) : "-",
                     revision, value_bytes ? "put" : "del", ReadableKey(key));
}

}  // namespace kvorum::cli
