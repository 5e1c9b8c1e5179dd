#include "absl/time/time.h"
#include "store/v2store/event_json.h"

namespace kvorum::v2store {

void AppendTime(std::string& out, WallTime time) {
  out += absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromUnixNanos(time.time_since_epoch().count()),
                          absl::UTCTimeZone());
}

std::optional<WallTime> ParseTime(std::string_view text) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, absl::string_view(text.data(), text.size()), &time, nullptr) ||
      time < absl::FromUnixNanos(INT64_MIN) || time > absl::FromUnixNanos(INT64_MAX))
    return std::nullopt;
  // Abseil also accepts an offset without a colon.
  if (!text.ends_with('Z') && text[text.size() - 3] != ':') return std::nullopt;
  return WallTime(std::chrono::nanoseconds(absl::ToUnixNanos(time)));
}

}  // namespace kvorum::v2store
