#include "api/v3/request_latency.h"

#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::api_v3 {
namespace {

class RequestLatencyTest : public ::testing::Test {
 protected:
  using Stage = replication::StageTimes::Stage;

  static MonotonicTime At(int seconds) { return MonotonicTime(std::chrono::seconds(seconds)); }
  void Observe(std::string_view method, const RequestLatency::Request& request) {
    latency_.Observe(*api_methods::FindMethod(method), request);
  }
  std::vector<double> Seconds(std::string_view metric) const {
    std::vector<double> sums;
    sums.reserve(metrics::vital::kStages.size());
    for (const std::string_view stage : metrics::vital::kStages)
      sums.push_back(registry_.Distribution(metric, stage).sum);
    return sums;
  }

  metrics::Registry registry_;
  replication::StageTimes times_;
  RequestLatency latency_{registry_, &times_};
};

TEST_F(RequestLatencyTest, TheStagesOfAWriteAddUpToItsDuration) {
  times_.Note(Stage::kAppended, 5, 9, At(3));
  times_.Note(Stage::kDurable, 5, 9, At(7));
  times_.Note(Stage::kCommitted, 5, 7, At(15));
  times_.Note(Stage::kCommitted, 8, 9, At(16));
  Observe("/etcdserverpb.KV/Put", {.start = At(0), .ready = At(1), .end = At(31), .index = 7});
  EXPECT_THAT(Seconds(metrics::vital::kWriteStages), ::testing::ElementsAre(1, 4, 10, 16));
  EXPECT_THAT(Seconds(metrics::vital::kSlowStages), ::testing::Each(0));
}

TEST_F(RequestLatencyTest, ADiskThatTheQuorumHasOvertakenCountsUntilTheCommit) {
  times_.Note(Stage::kAppended, 7, 7, At(1));
  times_.Note(Stage::kCommitted, 7, 7, At(3));
  times_.Note(Stage::kDurable, 7, 7, At(4));
  Observe("/etcdserverpb.KV/Put", {.start = At(0), .ready = At(0), .end = At(5), .index = 7});
  EXPECT_THAT(Seconds(metrics::vital::kWriteStages), ::testing::ElementsAre(0, 2, 1, 2));
}

TEST_F(RequestLatencyTest, ASlowReadCountsItsConfirmationAsReplication) {
  const RequestLatency::Request read{.start = At(0),
                                     .confirmation = std::chrono::seconds(2),
                                     .ready = At(3),
                                     .end = At(7),
                                     .bytes = 1'000'000,
                                     .is_slow = true};
  for (const char* method : {"/etcdserverpb.KV/Range", "/v3lockpb.Lock/Lock", "/etcdserverpb.KV/Compact"})
    Observe(method, read);
  EXPECT_THAT(Seconds(metrics::vital::kSlowStages), ::testing::ElementsAre(1, 0, 2, 4));
  EXPECT_THAT(Seconds(metrics::vital::kWriteStages), ::testing::Each(0));
  EXPECT_EQ(registry_.Distribution(metrics::vital::kSlowLargeRequests).sum, 7);
}

}  // namespace
}  // namespace kvorum::api_v3
