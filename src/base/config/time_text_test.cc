#include "base/config/time_text.h"

#include <gtest/gtest.h>

#include "absl/time/time.h"

namespace kvorum::config {
namespace {

using std::chrono::minutes;

WallTime At(const char* text) {
  absl::Time time;
  std::string error;
  EXPECT_TRUE(absl::ParseTime(absl::RFC3339_full, text, &time, &error)) << error;
  return WallTime(std::chrono::nanoseconds(absl::ToUnixNanos(time)));
}

TEST(TimeText, SaysAMomentInManyWays) {
  const WallTime now = At("2026-05-01T12:00:00Z");
  EXPECT_EQ(ParseTime("2026-05-01T10:30:00Z", now).value(), At("2026-05-01T10:30:00Z"));
  EXPECT_EQ(ParseTime("2026-05-01t12:30:00+02:00", now).value(), At("2026-05-01T10:30:00Z"));
  EXPECT_EQ(ParseTime(" 15m ", now).value(), now - minutes(15));
  EXPECT_EQ(ParseTime("1h30m ago", now).value(), now - minutes(90));
  for (const char* text :
       {"yesterday 23:50 UTC", "Yesterday 23:50z", "today 01:50+02:00", "1:50 UTC+2", "2026-04-30 18:20-0530",
        "730 min ago", "@1777593000", "Thu Apr 30 23:50:00 UTC 2026", "Fri, 01 May 2026 01:50:00 +0200",
        "2026-04-30 23:50:00.5 +0000 UTC", "2026-04-30T23:50:00,1+00:00", "12 hours 10 minutes"}) {
    EXPECT_EQ(ParseTime(text, now).value(), At("2026-04-30T23:50:00Z")) << text;
  }
  EXPECT_EQ(ParseTime("2026-04-29-10:30", now).value(), ParseTime("2026-04-29 10:30", now).value());
  EXPECT_FALSE(ParseTime("2026-04-29-1030", now).ok());
  EXPECT_EQ(ParseTime("1d", now).value(), At("2026-04-30T12:00:00Z"));
  EXPECT_EQ(ParseTime("2 weeks ago", now).value(), At("2026-04-17T12:00:00Z"));
  EXPECT_EQ(ParseTime(TimeTextWithZone(now), now).value(), now);
  // Local time round-trips in any zone.
  const std::string shown = TimeText(now);
  EXPECT_EQ(ParseTime(shown, now).value(), now);
  EXPECT_EQ(ParseTime(shown.substr(11), now).value(), now);
  EXPECT_EQ(ParseTime(shown.substr(0, 16), now).value(), now);
}

TEST(TimeText, RefusesTheFuture) {
  for (const char* text : {"23:50 UTC", "2026-05-01T00:10:01Z", "9999-01-01"}) {
    const auto time = ParseTime(text, At("2026-05-01T00:10:00Z"));
    EXPECT_NE(time.status().message().find("is in the future"), std::string::npos) << text;
  }
}

TEST(TimeText, SaysWhatATimeIs) {
  for (const char* text :
       {"", "soon", "25:00", "2026-13-01", "2026-02-30", "-5m", "inf", "utc", "3 months", "1M", "5 ago"}) {
    const auto time = ParseTime(text, WallTime{});
    ASSERT_FALSE(time.ok()) << text;
    EXPECT_NE(time.status().message().find("is not a time: use 2026-"), std::string::npos);
  }
}

}  // namespace
}  // namespace kvorum::config
