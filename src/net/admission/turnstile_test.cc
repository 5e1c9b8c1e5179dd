#include "net/admission/turnstile.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

#include "base/testing/manual_executor.h"

namespace kvorum::admission {
namespace {

class TurnstileTest : public ::testing::Test {
 protected:
  std::optional<Turnstile::Ticket> Try(Cost cost) { return turnstile_.TryEnter(cost, clock_.Now()); }
  Turnstile::Place Wait(uint64_t account, Cost cost) {
    return turnstile_.Wait({.account = account, .connection = account}, cost, executor_,
                           [this, account](Turnstile::Ticket ticket) {
                             entered_.push_back(account);
                             tickets_[account] = std::move(ticket);
                           });
  }
  void RunFor(std::chrono::nanoseconds time = {}) { executor_.RunFor(&clock_, time); }

  testing::ManualClock clock_;
  testing::ManualExecutor executor_{&clock_};
  Turnstile turnstile_{100};
  std::vector<uint64_t> entered_;
  std::map<uint64_t, Turnstile::Ticket> tickets_;
};

TEST_F(TurnstileTest, NobodyWaitsUntilTheWindowIsFull) {
  const auto first = Try(99);
  auto second = Try(1'000'000);
  EXPECT_TRUE(first && second);
  EXPECT_FALSE(Try(1));
  second.reset();
  EXPECT_TRUE(Try(1));
}

TEST_F(TurnstileTest, WaitersEnterByCostAndNobodyPassesThem) {
  auto full = Try(100);
  const auto heavy = Wait(1, 500);
  const auto heavier = Wait(2, 900);
  const auto light = Wait(3, 5);
  RunFor();
  EXPECT_TRUE(entered_.empty());
  full.reset();
  EXPECT_FALSE(Try(1));
  RunFor();
  EXPECT_EQ(entered_, (std::vector<uint64_t>{3, 1}));
  EXPECT_EQ(turnstile_.waiting(), 1U);
  tickets_.erase(1);
  RunFor();
  EXPECT_EQ(entered_.back(), 2U);
}

TEST_F(TurnstileTest, AWaiterThatLeavesCostsNothing) {
  for (const bool already_admitted : {false, true}) {
    auto full = Try(100);
    std::optional<Turnstile::Place> place = Wait(1, 500);
    if (already_admitted) full.reset();
    place.reset();
    full.reset();
    RunFor();
    EXPECT_TRUE(entered_.empty());
    EXPECT_TRUE(Try(1));
  }
}

TEST_F(TurnstileTest, WorkThatNeverEndsBlocksOnlyUntilItsChargeLapses) {
  auto stuck = Try(100);
  const auto place = Wait(1, 100);
  RunFor(Turnstile::kLapse);
  EXPECT_TRUE(entered_.empty());
  RunFor(Turnstile::kLapse);
  EXPECT_EQ(entered_.size(), 1U);
  stuck.reset();  // must not free the window a second time
  EXPECT_FALSE(Try(1));
}

TEST_F(TurnstileTest, AnAbandonedChargeStaysUntilItLapses) {
  Turnstile::Ticket ticket = turnstile_.Charge(100, clock_.Now());
  ticket.Abandon();
  ticket = {};
  EXPECT_FALSE(Try(1));
  RunFor(2 * Turnstile::kLapse);
  EXPECT_TRUE(Try(1));
}

TEST_F(TurnstileTest, ALimitedChargeLetsSeveralLargeRequestsIn) {
  Turnstile two_at_a_time(100, 50);
  const auto first = two_at_a_time.TryEnter(1000, clock_.Now());
  const auto second = two_at_a_time.TryEnter(1000, clock_.Now());
  EXPECT_TRUE(first && second);
  EXPECT_FALSE(two_at_a_time.TryEnter(1, clock_.Now()));
}

}  // namespace
}  // namespace kvorum::admission
