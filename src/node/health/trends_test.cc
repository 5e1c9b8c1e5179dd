#include "node/health/trends.h"

#include "gtest/gtest.h"

namespace kvorum::health {
namespace {

TEST(Trends, FollowTheWindowsOfTheAlerts) {
  metrics::Registry registry;
  metrics::Histogram& round_trips = registry.NewHistogram("round_trips", "", 0.1, 2, 3);
  TrendHistory history;
  TrendReadings readings{.free_disk_bytes = 1e9};
  MonotonicTime now;
  const auto after = [&](int minutes, bool is_troubled) {
    Trends trends;
    for (int step = 0; step < 6 * minutes; ++step) {
      now += std::chrono::seconds(10);
      round_trips.Observe(is_troubled ? 0.3 : 0.01);
      readings.round_trips = registry.Distribution("round_trips");
      if (is_troubled) {
        readings.leader_changes += 1;
        readings.failed_proposals += 20;
        readings.free_disk_bytes -= 1000;
      }
      trends = history.Add(readings, now);
    }
    return trends;
  };
  Trends trends = after(4, true);
  EXPECT_GT(trends.leader_changes, 20);
  EXPECT_EQ(trends.failed_proposals, 0);
  trends = after(7, true);
  EXPECT_NEAR(trends.failed_proposals, 2, 0.2);
  EXPECT_EQ(trends.round_trip, 0.4);
  EXPECT_NEAR(trends.disk_bytes_lost, 100, 1);
  trends = after(16, false);
  EXPECT_EQ(trends.leader_changes, 0);
  EXPECT_EQ(trends.failed_proposals, 0);
  EXPECT_EQ(trends.round_trip, 0.1);
  EXPECT_EQ(after(60, false).disk_bytes_lost, 0);
}

}  // namespace
}  // namespace kvorum::health
