#include "operations/bootstrap/raise.h"

#include <chrono>

#include "gtest/gtest.h"

namespace kvorum::bootstrap {
namespace {

class DayClock final : public Clock {
 public:
  explicit DayClock(int year) : day_(std::chrono::year(year) / 1 / 1) {}
  MonotonicTime Now() const override { return {}; }
  WallTime WallNow() const override { return day_; }

 private:
  const std::chrono::sys_days day_;
};

constexpr uint64_t kFloorOf2027 = uint64_t{365} * 86'400 * 100'000;
constexpr uint64_t kStep = 1'000'000'000;

TEST(Raise, AddsOnlyToNumbersThatHaveReachedTheFloor) {
  const Raise raise = Raise::ByTime(DayClock(2027), 7).value();
  EXPECT_EQ(raise.Of(1), kFloorOf2027);
  EXPECT_EQ(raise.Of(kFloorOf2027 - 1), kFloorOf2027);
  EXPECT_EQ(raise.Of(kFloorOf2027), kFloorOf2027 + kStep);
}

TEST(Raise, EndsAboveAnArchiveThatIsAheadOfTheClock) {
  const Raise raise = Raise::ByTime(DayClock(2027), kFloorOf2027 + 5).value();
  EXPECT_EQ(raise.Of(1), kFloorOf2027 + 5 + kStep);
  EXPECT_EQ(raise.Of(kFloorOf2027 + 9), kFloorOf2027 + 9 + kStep);
}

TEST(Raise, RefusesAClockThatCannotBeRight) {
  for (const int year : {1970, 2026, 2057, 2200})
    EXPECT_TRUE(absl::IsFailedPrecondition(Raise::ByTime(DayClock(year)).status())) << year;
  EXPECT_LT(Raise::ByTime(DayClock(2056)).value().Of(1), 100'000'000'000'000U);
}

}  // namespace
}  // namespace kvorum::bootstrap
