#include "base/yielder.h"

#include <chrono>

#include "gtest/gtest.h"

namespace kvorum {
namespace {

/// A computation of a second, on a processor that others use for `others_take` whenever they may.
class Computation final : public Clock {
 public:
  static constexpr int kSteps = 1'000'000;

  explicit Computation(std::chrono::nanoseconds others_take) {
    Yielder yielder(*this, [&] {
      ++yields;
      took += others_take;
    });
    for (int step = 0; step < kSteps; ++step) {
      took += std::chrono::microseconds(1);
      yielder.Step();
    }
  }
  MonotonicTime Now() const override { return MonotonicTime(took); }
  WallTime WallNow() const override { return WallTime(took); }

  int yields = 0;
  std::chrono::nanoseconds took{0};
};

TEST(Yielder, AlwaysGivesWayToShortWork) {
  EXPECT_EQ(Computation(std::chrono::microseconds(50)).yields, Computation::kSteps / Yielder::kStepsPerYield);
}

TEST(Yielder, KeepsHalfOfABusyProcessor) {
  const std::chrono::duration<double> took = Computation(std::chrono::milliseconds(4)).took;
  EXPECT_NEAR(took.count(), 2.0, 0.01);
}

}  // namespace
}  // namespace kvorum
