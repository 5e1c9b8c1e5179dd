#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/clock.h"

namespace kvorum::config {

/// Parses a past time, to the second: "2026-05-01T10:30:00Z", "10:30:15", "yesterday 23:50 UTC", "1d", "7 min
/// ago". The default zone is the local one. Errors: InvalidArgument, also for a future time, and for a local
/// time that daylight saving skips or repeats.
absl::StatusOr<WallTime> ParseTime(std::string_view text, WallTime now);

/// "2026-05-01 10:30:15", in local time.
std::string TimeText(WallTime time);
/// "2026-05-01 10:30:15+02:00".
std::string TimeTextWithZone(WallTime time);

}  // namespace kvorum::config
