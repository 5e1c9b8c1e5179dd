#include "node/member/renewal_forwarder.h"

#include <deque>

#include "base/testing/manual_executor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/member/testing/fake_calls.h"

namespace kvorum::member {
namespace {

using ::testing::Contains;

/// A leader that answers when the test says so.
struct HeldCalls final : FakeCalls {
  struct Batch {
    std::string url;
    std::vector<LeaseId> ids;
    Done<std::vector<int64_t>> done;
  };
  void RenewLeases(Urls urls, const std::vector<LeaseId>& ids, MonotonicTime,
                   Done<std::vector<int64_t>> done) override {
    batches.push_back({urls.at(0), ids, std::move(done)});
  }
  void RenewLease(Urls, LeaseId id, MonotonicTime, Done<int64_t> done) override {
    single_ids.push_back(id);
    singles.push_back(std::move(done));
  }

  std::deque<Batch> batches;
  std::deque<Done<int64_t>> singles;
  std::vector<LeaseId> single_ids;
};

class RenewalForwarderTest : public ::testing::Test {
 protected:
  static constexpr int64_t kStorm = 20'000;
  static constexpr LeaseId kOtherLease{-1};

  void Renew(Leases::Client client, LeaseId id) {
    forwarder_.Forward(leader_, client, id, clock_.Now() + options_.request_timeout(),
                       [this](const absl::StatusOr<int64_t>& ttl) { ++(ttl.ok() ? renewed_ : failed_); });
  }
  void Storm() {
    for (int64_t id = 1; id <= kStorm; ++id) Renew(1, LeaseId(id));
  }
  void AnswerBatch(const absl::Status& status = absl::OkStatus()) {
    HeldCalls::Batch batch = std::move(calls_.batches.front());
    calls_.batches.pop_front();
    status.ok() ? batch.done(std::vector<int64_t>(batch.ids.size(), 60)) : batch.done(status);
  }
  void AnswerSingle() {
    PeerCalls::Done<int64_t> done = std::move(calls_.singles.front());
    calls_.singles.pop_front();
    done(60);
  }

  kvorum::testing::ManualClock clock_;
  MemberOptions options_;
  HeldCalls calls_;
  RenewalForwarder::Target leader_{.term = 2, .urls = {"http://leader"}};
  RenewalForwarder forwarder_{&calls_, &clock_, &options_};
  int64_t renewed_ = 0;
  int64_t failed_ = 0;
};

TEST_F(RenewalForwarderTest, AStormTakesFewCallsAndAnotherClientIsInTheNextOne) {
  Storm();
  Renew(2, kOtherLease);
  AnswerBatch();
  EXPECT_THAT(calls_.batches.back().ids, Contains(kOtherLease));
  int calls = 1;
  for (; !calls_.batches.empty(); ++calls) {
    EXPECT_LE(calls_.batches.size(), 2u);
    AnswerBatch();
  }
  EXPECT_LT(calls, 20);
  EXPECT_EQ(renewed_, kStorm + 1);
}

TEST_F(RenewalForwarderTest, ALeaderWithoutBatchesGetsFewCallsAtATime) {
  Storm();
  while (!calls_.batches.empty()) AnswerBatch(absl::UnimplementedError(""));
  Renew(2, kOtherLease);
  AnswerSingle();
  AnswerSingle();
  EXPECT_THAT(calls_.single_ids, Contains(kOtherLease));
  while (!calls_.singles.empty()) {
    ASSERT_LE(calls_.singles.size(), 64u);
    AnswerSingle();
  }
  EXPECT_EQ(renewed_, kStorm + 1);

  ++leader_.term;
  Renew(1, kOtherLease);
  EXPECT_EQ(calls_.batches.size(), 1u) << "the leader may have been upgraded";
}

TEST_F(RenewalForwarderTest, AFailureIsFollowedByAPauseAndThenByOneCall) {
  Storm();
  while (!calls_.batches.empty()) AnswerBatch(absl::UnavailableError(""));
  EXPECT_EQ(failed_, kStorm);
  Storm();
  EXPECT_TRUE(calls_.batches.empty());
  clock_.Set(clock_.Now() + std::chrono::milliseconds(10));
  Storm();
  EXPECT_EQ(calls_.batches.size(), 1u);
  AnswerBatch();
  EXPECT_EQ(calls_.batches.size(), 2u);
}

TEST_F(RenewalForwarderTest, CallsToAStalledLeaderDoNotHoldUpItsSuccessor) {
  Storm();
  leader_ = {.term = 3, .urls = {"http://successor"}};
  Renew(2, kOtherLease);
  ASSERT_EQ(calls_.batches.size(), 4u);
  EXPECT_EQ(calls_.batches.back().url, "http://successor");
  AnswerBatch(absl::DeadlineExceededError(""));
  EXPECT_EQ(failed_, 1);
}

TEST_F(RenewalForwarderTest, OverdueRenewalsAreNotSent) {
  Storm();
  clock_.Set(clock_.Now() + options_.request_timeout());
  AnswerBatch();
  AnswerBatch();
  EXPECT_TRUE(calls_.batches.empty());
  EXPECT_EQ(failed_, kStorm - 2);
}

}  // namespace
}  // namespace kvorum::member
