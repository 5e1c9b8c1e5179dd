#include "base/config/time_text.h"

#include <algorithm>
#include <array>
#include <optional>
#include <regex>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::config {
namespace {

WallTime FromAbsl(absl::Time time) { return WallTime(std::chrono::nanoseconds(absl::ToUnixNanos(time))); }
absl::Time ToAbsl(WallTime time) { return absl::FromUnixNanos(time.time_since_epoch().count()); }

/// std::regex recurses for each character, and the numbers have to fit.
constexpr size_t kMaxTextBytes = 64;

absl::Status InvalidTime() {
  return absl::InvalidArgumentError(
      "is not a time: use 2026-05-01T10:30:00Z, '2026-05-01 10:30', 10:30, 'yesterday 23:50', or 15m for "
      "fifteen minutes ago");
}

std::optional<absl::Duration> UnitOf(std::string word) {
  struct Unit {
    std::array<std::string_view, 3> names;
    absl::Duration length;
  };
  constexpr std::array<Unit, 5> kUnits = {{{{"s", "sec", "second"}, absl::Seconds(1)},
                                           {{"m", "min", "minute"}, absl::Minutes(1)},
                                           {{"h", "hr", "hour"}, absl::Hours(1)},
                                           {{"d", "d", "day"}, absl::Hours(24)},
                                           {{"w", "wk", "week"}, absl::Hours(7 * 24)}}};
  if (word.size() > 2 && word.ends_with('s')) word.pop_back();
  for (const Unit& unit : kUnits) {
    if (std::ranges::contains(unit.names, word)) return unit.length;
  }
  return std::nullopt;
}

/// "1h30m", "2 days 3 hours ago".
std::optional<absl::Duration> ParseAge(std::string text) {
  if (text == "now") return absl::ZeroDuration();
  constexpr std::string_view kAgo = " ago";
  if (text.ends_with(kAgo)) text.resize(text.size() - kAgo.size());
  if (absl::Duration age; absl::ParseDuration(text, &age)) {
    return age >= absl::ZeroDuration() && age != absl::InfiniteDuration() ? std::optional(age) : std::nullopt;
  }
  const std::regex part(R"(^(\d+(?:\.\d+)?) *([a-z]+) *)");
  absl::Duration age;
  do {
    std::smatch found;
    if (!std::regex_search(text, found, part)) return std::nullopt;
    const std::optional<absl::Duration> unit = UnitOf(found[2]);
    if (!unit) return std::nullopt;
    age += *unit * std::stod(found[1]);
    text = found.suffix();
  } while (!text.empty());
  return age;
}

/// A day, a time of day or both, and perhaps a zone.
absl::StatusOr<absl::Time> ParseMoment(const std::string& text, absl::Time now) {
  enum Group : uint8_t {
    kDayWord = 1,
    kYear,
    kMonth,
    kDay,
    kHour,
    kMinute,
    kSecond,
    kUtc,
    kSign,
    kZoneHour,
    kZoneMinute
  };
  const std::regex form(R"((?:(today|yesterday)|(\d{4})-(\d\d?)-(\d\d?))?)"
                        R"((?:(?:^|t| +)(\d\d?):(\d\d?)(?::(\d\d?)(?:[.,]\d+)?)?)?)"
                        R"( *(z|utc|gmt)?(?:([+-])(\d\d?)(?::?([0-5]\d))?(?: [a-z]{3,5})?)?)");
  std::smatch found;
  if (!std::regex_match(text, found, form)) return InvalidTime();
  if (!found[kDayWord].matched && !found[kYear].matched && !found[kHour].matched) return InvalidTime();
  // In the output of `date +%F-%H:%M`, the part after the date is a time of day, not an offset.
  if (!found[kHour].matched && found[kSign] == "-" &&
      found[kSign].first == found[found[kDay].matched ? kDay : kDayWord].second) {
    const std::string spaced = std::string(text).replace(static_cast<size_t>(found.position(kSign)), 1, " ");
    return ParseMoment(spaced, now);
  }
  const auto number = [&](Group group) { return found[group].matched ? std::stoi(found[group]) : 0; };
  if (number(kHour) > 23 || number(kMinute) > 59 || number(kSecond) > 59 || number(kZoneHour) > 23)
    return InvalidTime();

  const int offset = (found[kSign] == "-" ? -60 : 60) * (number(kZoneHour) * 60 + number(kZoneMinute));
  const absl::TimeZone zone =
      found[kUtc].matched || found[kSign].matched ? absl::FixedTimeZone(offset) : absl::LocalTimeZone();
  absl::CivilDay day = absl::ToCivilDay(now, zone) - (found[kDayWord] == "yesterday" ? 1 : 0);
  if (found[kYear].matched) {
    day = absl::CivilDay(number(kYear), number(kMonth), number(kDay));
    if (day.month() != number(kMonth) || day.day() != number(kDay)) return InvalidTime();
  }
  const absl::TimeZone::TimeInfo moment = zone.At(
      absl::CivilSecond(day.year(), day.month(), day.day(), number(kHour), number(kMinute), number(kSecond)));
  if (moment.kind == absl::TimeZone::TimeInfo::UNIQUE) return moment.pre;
  return absl::InvalidArgumentError(
      "falls in a daylight saving time change: add the UTC offset, such as +02:00");
}

/// Parses the output of `date`, `date -R` and `date +@%s`.
std::optional<absl::Time> ParseDateOutput(const std::string& text) {
  absl::Time time;
  for (const char* form : {"@%s", "%a %b %e %H:%M:%S utc %Y", "%a, %d %b %Y %H:%M:%S %z"}) {
    if (absl::ParseTime(form, text, &time, nullptr) && time != absl::InfinitePast()) return time;
  }
  return std::nullopt;
}

absl::StatusOr<absl::Time> ParsePast(const std::string& text, absl::Time now) {
  if (text.size() > kMaxTextBytes) return InvalidTime();
  if (const std::optional<absl::Duration> age = ParseAge(text)) return now - *age;
  const std::optional<absl::Time> from_date = ParseDateOutput(text);
  KVORUM_ASSIGN_OR_RETURN(const absl::Time moment, from_date ? *from_date : ParseMoment(text, now));
  if (moment <= now) return moment;
  return absl::InvalidArgumentError(
      fmt::format("is in the future: it is now {}. For the day before, write 'yesterday 23:50'",
                  TimeTextWithZone(FromAbsl(now))));
}

}  // namespace

absl::StatusOr<WallTime> ParseTime(std::string_view text, WallTime now) {
  const std::string trimmed(absl::StripAsciiWhitespace({text.data(), text.size()}));
  const bool may_be_months = std::regex_search(trimmed.substr(0, kMaxTextBytes), std::regex(R"(^\d+M( |$))"));
  const absl::StatusOr<absl::Time> time =
      may_be_months ? InvalidTime() : ParsePast(absl::AsciiStrToLower(trimmed), ToAbsl(now));
  if (time.ok()) return FromAbsl(std::max(*time, absl::UnixEpoch()));
  return absl::InvalidArgumentError(fmt::format("\"{}\" {}", trimmed, time.status()));
}

std::string TimeTextWithZone(WallTime time) {
  return TimeText(time) + absl::FormatTime("%Ez", ToAbsl(time), absl::LocalTimeZone());
}

std::string TimeText(WallTime time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S", ToAbsl(time), absl::LocalTimeZone());
}

}  // namespace kvorum::config
