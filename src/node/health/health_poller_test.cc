#include "node/health/health_poller.h"

#include <deque>

#include "base/testing/manual_executor.h"
#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::health {
namespace {

using std::chrono::seconds;

class HealthPollerTest : public ::testing::Test {
 protected:
  HealthPollerTest() {
    poller_.OnPolled([this] { ++polled_; });
  }
  void Pass(seconds time = seconds(0)) { executor_.RunFor(&clock_, time); }
  void Reply(size_t poll, const std::string& release) {
    polls_.at(poll)({.versions = Versions{.server = release}, .report = Report{}});
    Pass();
  }
  MemberHealth Other() { return poller_.Current().members[1]; }

  ClusterHealth observed_ = testing::ClusterFromLetters("Vd");
  kvorum::testing::ManualClock clock_;
  kvorum::testing::ManualExecutor executor_{&clock_};
  std::deque<absl::AnyInvocable<void(HealthPoller::Answer)>> polls_;
  int polled_ = 0;
  HealthPoller poller_{{.executor = &executor_,
                        .observe = [this] { return observed_; },
                        .ask = [this](const cluster::Member&, MonotonicTime,
                                      auto done) { polls_.push_back(std::move(done)); }}};
};

TEST_F(HealthPollerTest, RemembersTheReleaseOfAMemberThatStopsAnswering) {
  poller_.Start();
  Pass();
  Reply(0, "3.5.1");
  EXPECT_TRUE(Other().answers);
  Pass(seconds(4));
  polls_.at(1)(HealthPoller::Answer{.versions = absl::UnavailableError("refused")});
  EXPECT_FALSE(Other().answers);
  EXPECT_EQ(Other().error, "refused");
  EXPECT_FALSE(Other().report);
  EXPECT_EQ(Other().versions->server, "3.5.1");
}

TEST_F(HealthPollerTest, ALateAnswerDoesNotReplaceANewerOne) {
  for (int i = 0; i < 2; ++i) poller_.Poll(seconds(1), std::nullopt, [] {});
  Reply(1, "3.7.1");
  Reply(0, "3.6.1");
  EXPECT_EQ(Other().versions->server, "3.7.1");
}

TEST_F(HealthPollerTest, AnAnswerFromBeforeAChangeIsOutdatedAndAskedForAgain) {
  poller_.Start();
  Pass();
  for (int i = 0; i < 100; ++i) poller_.OnChange();
  Reply(0, "3.7.1");
  EXPECT_TRUE(Other().is_outdated);
  Reply(1, "3.7.1");
  EXPECT_FALSE(Other().is_outdated);
  EXPECT_EQ(polls_.size(), 2u);
}

TEST_F(HealthPollerTest, ASlowAnswerCountsAlthoughALaterPollGaveUp) {
  for (int i = 0; i < 2; ++i) poller_.Poll(seconds(1), std::nullopt, [] {});
  polls_.at(1)(HealthPoller::Answer{.versions = absl::DeadlineExceededError("late")});
  Reply(0, "3.6.1");
  EXPECT_TRUE(Other().answers);
}

TEST_F(HealthPollerTest, AMemberThatHangsHoldsUpNoDecision) {
  observed_.members[1].is_kvorum = true;
  poller_.Start();
  Pass(seconds(9));
  EXPECT_EQ(polled_, 10);
  EXPECT_EQ(polls_.size(), 1u);
}

TEST_F(HealthPollerTest, RaftIsBelievedOverAQuestionThatFailedBefore) {
  const auto is_healthy_after = [this](seconds time) {
    observed_.members[0].report->followers[MemberId(2)] = {
        .since_contact = time, .is_heard = true, .confirms = true};
    return Other().is_healthy();
  };
  poller_.Poll(seconds(1), std::nullopt, [] {});
  polls_.at(0)(HealthPoller::Answer{.versions = absl::UnavailableError("refused")});
  Pass(seconds(1));
  EXPECT_TRUE(is_healthy_after(seconds(0)));
  EXPECT_FALSE(is_healthy_after(seconds(1)));
}

TEST_F(HealthPollerTest, AQuestionThatHasJustFailedDoesNotHideAnEarlierOne) {
  observed_.members[0].report->followers[MemberId(2)] = {
      .since_contact = seconds(1), .is_heard = true, .confirms = true};
  const auto fail = [this] {
    poller_.Poll(seconds(1), std::nullopt, [] {});
    polls_.back()(HealthPoller::Answer{.versions = absl::UnavailableError("refused")});
  };
  fail();
  Pass(seconds(1));
  fail();
  EXPECT_FALSE(Other().is_healthy());

  poller_.Poll(seconds(1), std::nullopt, [] {});
  Reply(2, "3.7.1");
  fail();
  EXPECT_TRUE(Other().is_healthy());
}

TEST_F(HealthPollerTest, AsksNobodyAfterTheStop) {
  poller_.Start();
  Pass();
  Reply(0, "3.7.1");
  poller_.Stop();
  Pass(seconds(60));
  EXPECT_EQ(polls_.size(), 1u);
}

}  // namespace
}  // namespace kvorum::health
