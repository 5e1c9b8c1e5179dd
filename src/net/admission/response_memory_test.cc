#include "net/admission/response_memory.h"

#include <gtest/gtest.h>

#include <deque>
#include <vector>

#include "base/testing/manual_executor.h"
#include "base/testing/manual_gauge.h"
#include "net/admission/client.h"

namespace kvorum::admission {
namespace {

class ResponseMemoryTest : public ::testing::Test {
 protected:
  static constexpr int64_t kMebibyte = 1 << 20;

  std::unique_ptr<MemoryWait> Wait(int64_t bytes) {
    return std::make_unique<MemoryWait>(
        memory_, Turnstile::Owner(), bytes, executor_,
        [this](absl::StatusOr<Reservation> got) { results_.push_back(std::move(got)); });
  }
  void Pass(int seconds) { executor_.RunFor(&clock_, std::chrono::seconds(seconds)); }

  testing::ManualClock clock_;
  testing::ManualExecutor executor_{&clock_};
  testing::ManualGauge gauge_;
  const std::shared_ptr<Admission> admission_ =
      std::make_shared<Admission>(Options{.memory_bytes = 80 * kMebibyte,
                                          .plentiful_bytes = 256 * kMebibyte,
                                          .gauge = &gauge_,
                                          .clock = &clock_});
  ResponseMemory& memory_ = admission_->responses();
  std::vector<absl::StatusOr<Reservation>> results_;
};

TEST_F(ResponseMemoryTest, LargeResponsesWaitForEachOtherAndSmallOnesPass) {
  gauge_.used = 100 * kMebibyte;
  Reservation first = memory_.TryReserve(200 * kMebibyte).value();
  ASSERT_NE(first, nullptr);
  const auto second = Wait(200 * kMebibyte);
  Pass(10);
  EXPECT_TRUE(results_.empty());
  EXPECT_NE(memory_.TryReserve(kMebibyte).value(), nullptr);
  first = nullptr;
  Pass(1);
  EXPECT_NE(results_.at(0).value(), nullptr);
  results_.clear();
  EXPECT_EQ(memory_.reserved_bytes(), 0);
}

TEST_F(ResponseMemoryTest, NewcomersDoNotOvertakeARequestOfAnySize) {
  for (const int64_t bytes : {kMebibyte / 32, kMebibyte, 8 * kMebibyte, 300 * kMebibyte}) {
    for (const int64_t busy_bytes : {kMebibyte / 32, kMebibyte, 8 * kMebibyte}) {
      gauge_.used = 100 * kMebibyte;
      std::deque<Reservation> busy;
      const auto take_all = [&] {
        while (Reservation more = memory_.TryReserve(busy_bytes).value()) busy.push_back(std::move(more));
      };
      take_all();
      const auto waiting = Wait(bytes);
      // Each busy request ends once, and newcomers take whatever they can.
      for (size_t left = busy.size(); left > 0 && results_.empty(); --left) {
        busy.pop_front();
        take_all();
        executor_.RunFor(&clock_, std::chrono::milliseconds(10));
      }
      ASSERT_EQ(results_.size(), 1U) << bytes << " beside " << busy_bytes;
      EXPECT_TRUE(std::exchange(results_, {}).at(0).ok());
    }
  }
}

TEST_F(ResponseMemoryTest, AccountsTakeTurns) {
  gauge_.used = 300 * kMebibyte;
  Reservation held = memory_.TryReserve(8 * kMebibyte).value();
  std::vector<uint64_t> served;
  std::vector<std::unique_ptr<MemoryWait>> waits;
  for (const uint64_t account : {1, 1, 1, 1, 1, 1, 2}) {
    waits.push_back(std::make_unique<MemoryWait>(
        memory_, Turnstile::Owner{.account = account}, 8 * kMebibyte, executor_,
        [&served, account](const absl::StatusOr<Reservation>&) { served.push_back(account); }));
  }
  waits[1] = nullptr;
  held = nullptr;
  Pass(1);
  EXPECT_EQ(served, (std::vector<uint64_t>{1, 1, 2, 1, 1, 1}));
}

TEST_F(ResponseMemoryTest, RefusesOnlyWhatCannotFit) {
  gauge_.used = 400 * kMebibyte;
  const auto fits_later = Wait(100 * kMebibyte);
  const auto never_fits = Wait(400 * kMebibyte);
  Pass(2);
  gauge_.used = 300 * kMebibyte;
  Pass(1);
  EXPECT_NE(std::exchange(results_, {}).at(0).value(), nullptr);
  Pass(5);
  EXPECT_TRUE(absl::IsResourceExhausted(results_.at(0).status()));
}

TEST_F(ResponseMemoryTest, AClientBeyondItsShareIsRefusedOnlyIfMemoryIsReallyInUse) {
  const auto heavy = admission_->NewClient("10.0.0.1:1", "");
  const auto also_heavy = admission_->NewClient("10.0.0.1:2", "");
  const auto light = admission_->NewClient("10.0.0.2:1", "");
  for (const auto& client : {heavy, also_heavy}) client->SetHeld(100 * kMebibyte);
  gauge_.used = 255 * kMebibyte;
  EXPECT_TRUE(heavy->Fits(kMebibyte));
  gauge_.used = 257 * kMebibyte;
  EXPECT_FALSE(heavy->Fits(kMebibyte));
  EXPECT_TRUE(light->Fits(kMebibyte));
  gauge_.used = 400 * kMebibyte;
  EXPECT_FALSE(light->Fits(kMebibyte));
}

}  // namespace
}  // namespace kvorum::admission
