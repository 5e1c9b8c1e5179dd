#include "node/health/slow_requests.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::health {
namespace {

/// Three voters, of which the first leads. The second has had 100 slow requests.
class SlowRequestsTest : public ::testing::Test {
 protected:
  SlowRequestsTest() {
    for (MemberHealth& member : health_.members) member.report.emplace().vitals.emplace().mean_sync = 0.002;
    latency() = {.writes = 100, .slow_requests = 100, .is_lasting = true};
  }
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): the constructor sets both
  Vitals& VitalsOfMember(size_t number) { return *health_.members[number - 1].report->vitals; }
  Latency& latency() { return VitalsOfMember(2).latency; }
  std::optional<SlowCause> CauseOf(const Stages& stages) {
    latency().mean_slow = stages;
    return FindSlowCause(health_, health_.members[1]);
  }
  Problem Reported() { return FindSlowRequests(health_, health_.members[1]).value_or(Problem()); }

  ClusterHealth health_ = testing::ClusterFromLetters("VVV");
};

TEST_F(SlowRequestsTest, TheLongestStageDecides) {
  EXPECT_EQ(CauseOf({.wal = 0.4, .replication = 0.1}), SlowCause::kDisk);
  EXPECT_EQ(CauseOf({.wal = 0.002, .replication = 0.4}), SlowCause::kNetwork);
  EXPECT_EQ(CauseOf({.admission = 0.4, .replication = 0.1}), SlowCause::kOverload);
  EXPECT_EQ(CauseOf({.apply = 0.4}), SlowCause::kOverload);
  VitalsOfMember(2).mean_commit = 1;
  EXPECT_EQ(CauseOf({.apply = 0.4}), SlowCause::kDisk);
}

TEST_F(SlowRequestsTest, AnotherMembersDiskCountsOnlyIfWritesWaitForIt) {
  VitalsOfMember(3).mean_sync = 0.4;
  EXPECT_EQ(CauseOf({.replication = 0.4}), SlowCause::kNetwork);
  VitalsOfMember(1).mean_sync = 0.3;
  EXPECT_EQ(CauseOf({.replication = 0.4}), SlowCause::kDisk);
  EXPECT_THAT(Reported().what, ::testing::HasSubstr("the disk of m1"));
}

TEST_F(SlowRequestsTest, TooLittleCpuIsNotBlamedOnTheNetwork) {
  VitalsOfMember(3).latency = {.thread_delay = 0.5, .throttled_share = 1};
  EXPECT_EQ(CauseOf({.replication = 0.4}), SlowCause::kNetwork);
  VitalsOfMember(1).latency.throttled_share = 0.9;
  EXPECT_EQ(CauseOf({.replication = 0.4}), SlowCause::kCpu);
  VitalsOfMember(1).latency = {.thread_delay = 0.2};
  EXPECT_THAT(Reported().what, ::testing::HasSubstr("too little CPU for m1, whose threads run 200 ms late"));
  latency() = {.reads = 1000, .is_lasting = true, .thread_delay = 0.6};
  EXPECT_EQ(Reported().severity, Severity::kWarning);
  EXPECT_THAT(Reported().what, ::testing::EndsWith("for m2, whose threads run 600 ms late"));
}

TEST_F(SlowRequestsTest, LargeRequestsAreBlamedForThemselvesAndForTheQueueBehindThem) {
  latency().large_requests = 5;
  latency().mean_large = 0.5;
  EXPECT_EQ(CauseOf({.admission = 0.4}), SlowCause::kLargeRequests);
  EXPECT_EQ(CauseOf({.replication = 0.4}), SlowCause::kNetwork);
  latency().large_requests = 90;
  EXPECT_EQ(CauseOf({.replication = 0.4}), SlowCause::kLargeRequests);
}

TEST_F(SlowRequestsTest, FewSlowRequestsAreANoteAndOneSlowMomentIsNothing) {
  latency().mean_slow.apply = 0.4;
  EXPECT_EQ(Reported().severity, Severity::kWarning);
  latency().reads = 100'000;
  EXPECT_EQ(Reported().severity, Severity::kNote);
  latency().is_lasting = false;
  EXPECT_EQ(CauseOf({.apply = 0.4}), std::nullopt);
}

TEST(SlowRequests, LastOnceTheyRecurAndEndWithTheWindow) {
  metrics::Registry registry;
  metrics::Histogram& slow =
      registry.NewHistogramFamily(metrics::vital::kSlowStages, "", {"stage"}, 1, 2, 1).With({"admission"});
  VitalsHistory history;
  MonotonicTime now;
  const auto lasts_after = [&](int slow_requests) {
    for (int i = 0; i < slow_requests; ++i) slow.Observe(1.0);
    now += std::chrono::seconds(2);
    return history.Add(TakeReadings(registry, {}), now).latency.is_lasting;
  };
  for (const int requests : {0, 1000, 1000, 0, 0, 1}) EXPECT_FALSE(lasts_after(requests));
  EXPECT_TRUE(lasts_after(1));
  for (int i = 0; i < 5; ++i) lasts_after(0);
  EXPECT_FALSE(lasts_after(0));
}

}  // namespace
}  // namespace kvorum::health
