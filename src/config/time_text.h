#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/clock.h"

namespace kvorum::config {

/// A past moment as people write it, to the second: "2026-05-01T10:30:00Z", "10:30:15", "yesterday 23:50
/// UTC", "1d", "7 min ago". Without a zone it is in the time of the place. Errors: InvalidArgument, also for
/// the future, and for a time that the clocks of the place skip or repeat.
absl::StatusOr<WallTime> ParseTime(std::string_view text, WallTime now);

/// "2026-05-01 10:30:15", in the time of the place.
std::string TimeText(WallTime time);
/// "2026-05-01 10:30:15+02:00".
std::string TimeTextWithZone(WallTime time);

}  // namespace kvorum::config
