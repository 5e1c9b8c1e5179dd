#include "net/admission/fair_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <vector>

#include "base/random.h"

namespace kvorum::admission {
namespace {

class FairQueueTest : public ::testing::Test {
 protected:
  FairQueue::Request Push(uint64_t account, uint64_t connection, Cost cost) {
    const FairQueue::Request request{
        .account = account, .connection = connection, .id = ++last_id_, .cost = cost};
    queue_.Push(request);
    return request;
  }

  FairQueue queue_;
  uint64_t last_id_ = 0;
};

TEST_F(FairQueueTest, OneConnectionKeepsItsOrder) {
  for (const Cost cost : {100, 1, 50}) Push(1, 1, cost);
  for (const uint64_t id : {1, 2, 3}) EXPECT_EQ(queue_.Pop().id, id);
  EXPECT_TRUE(queue_.empty());
}

TEST_F(FairQueueTest, ALightRequestDoesNotWaitForARoundOfHeavyOnes) {
  for (const bool one_account : {false, true}) {
    for (uint64_t flow = 1; flow <= 1000; ++flow) Push(one_account ? 1 : flow, flow, 5000);
    for (int served = 0; served < 900; ++served) {
      queue_.Pop();
      Push(one_account ? 1 : 2000, 2000, 5);
      ASSERT_EQ(queue_.Pop().connection, 2000U) << served;
    }
    while (!queue_.empty()) queue_.Pop();
  }
}

TEST_F(FairQueueTest, AnEndlessSeriesOfLightRequestsDoesNotStarveAHeavyOne) {
  Push(1, 1, 1000);
  Cost overtaken = 0;
  for (uint64_t flow = 2; overtaken < 10'000; ++flow) {
    Push(flow, flow, 10);
    if (queue_.Pop().account == 1) break;
    overtaken += 10;
  }
  EXPECT_LE(overtaken, 2000);
}

TEST_F(FairQueueTest, BusyAccountsGetEqualCostWhateverTheirConnections) {
  constexpr Cost kMaxCost = 1000;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    queue_ = {};
    const uint64_t accounts = 2 + random.Below(5);
    std::vector<uint64_t> max_costs;
    const auto push = [&](uint64_t account, uint64_t connection) {
      Push(account, connection, static_cast<Cost>(1 + random.Below(max_costs[account])));
    };
    for (uint64_t account = 0; account < accounts; ++account) {
      max_costs.push_back(1 + random.Below(kMaxCost));
      for (uint64_t left = 2 + 2 * random.Below(20); left > 0; --left) push(account, (left + 1) / 2);
    }
    std::vector<Cost> served(accounts);
    for (int step = 0; step < 2000; ++step) {
      const FairQueue::Request request = queue_.Pop();
      served[request.account] += request.cost;
      push(request.account, request.connection);
      const auto [lowest, highest] = std::ranges::minmax(served);
      ASSERT_LE(highest - lowest, kMaxCost) << "seed " << seed;
    }
  }
}

TEST_F(FairQueueTest, EachRequestComesOutOnceUnlessItWasRemoved) {
  Random random(7);
  std::map<uint64_t, FairQueue::Request> waiting;
  for (int step = 0; step < 5000 || !waiting.empty(); ++step) {
    ASSERT_EQ(queue_.empty(), waiting.empty());
    if (step < 5000 && (waiting.empty() || random.OneIn(1, 2))) {
      const auto request = Push(random.Below(4), random.Below(4), static_cast<Cost>(random.Below(100)));
      waiting[request.id] = request;
    } else if (random.OneIn(1, 2)) {
      ASSERT_EQ(waiting.erase(queue_.Pop().id), 1U);
    } else {
      const auto removed = std::next(waiting.begin(), static_cast<int>(random.Below(waiting.size())));
      queue_.Remove(waiting.extract(removed).mapped());
    }
  }
  EXPECT_TRUE(queue_.empty());
}

}  // namespace
}  // namespace kvorum::admission
