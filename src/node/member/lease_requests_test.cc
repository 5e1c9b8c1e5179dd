#include "node/member/lease_requests.h"

#include "gtest/gtest.h"
#include "node/member/errors.h"
#include "node/member/testing/fake_calls.h"
#include "node/member/testing/fake_member.h"
#include "node/member/testing/fakes.h"

namespace kvorum::member {
namespace {

constexpr LeaseId kLease{7};

class LeaseRequestsTest : public ::testing::Test {
 protected:
  LeaseRequestsTest() {
    member_.mutable_cluster().AddMember({.id = MemberId(2), .peer_urls = {"http://leader"}},
                                        cluster::Cluster::Persist::kNo);
    EXPECT_TRUE(member_.mutable_lessor().Grant(kLease, 60).ok());
  }
  void Follow(MemberId leader) {
    MemberStatus status = member_.status();
    status.is_leader = false;
    status.leader = leader;
    member_.SetStatus(status);
    member_.mutable_lessor().Demote();
  }
  void Renew() {
    requests_.Renew(kLease, [this](absl::StatusOr<int64_t> ttl) {
      EXPECT_FALSE(ttl_);
      ttl_ = std::move(ttl);
    });
  }
  void Pass(std::chrono::milliseconds time) {
    clock_.Set(clock_.Now() + time);
    while (executor_.RunOne()) {
    }
  }

  FakeClock clock_;
  testing::FakeMember member_{&clock_};
  ManualExecutor executor_{&clock_};
  FakeCalls calls_;
  Ports ports_{
      .clock = &clock_, .maintenance_executor = &executor_, .calls = &calls_, .logger = &NullLogger()};
  LeaseRequests requests_{&member_, &member_.mutable_lessor(), [] {}, ports_};
  std::optional<absl::StatusOr<int64_t>> ttl_;
};

TEST_F(LeaseRequestsTest, TheLeaderRenewsByItself) {
  Renew();
  EXPECT_EQ(ttl_->value(), 60);
  EXPECT_EQ(calls_.asked, 0);
}

TEST_F(LeaseRequestsTest, AFollowerAsksTheLeader) {
  Follow(MemberId(2));
  calls_.on_renew = [](const std::string& url, LeaseId id) -> absl::StatusOr<int64_t> {
    EXPECT_EQ(url, "http://leader");
    EXPECT_EQ(id, kLease);
    return 33;
  };
  Renew();
  EXPECT_EQ(ttl_->value(), 33);
}

TEST_F(LeaseRequestsTest, AFollowerTriesUntilTheLeaderAnswers) {
  Follow(MemberId(2));
  Renew();
  Pass(std::chrono::milliseconds(50));
  Pass(std::chrono::milliseconds(50));
  EXPECT_FALSE(ttl_);
  EXPECT_EQ(calls_.asked, 3);
  Pass(std::chrono::milliseconds(50));
  EXPECT_EQ(calls_.asked, 3) << "the pauses grow";
  calls_.on_renew = [](const std::string&, LeaseId) { return lease::NotFoundError(); };
  Pass(std::chrono::milliseconds(250));
  EXPECT_EQ(calls_.asked, 4);
  EXPECT_FALSE(ttl_) << "whoever says that does not know our leases";
  ASSERT_TRUE(member_.mutable_lessor().Remove(kLease).ok());
  Pass(std::chrono::milliseconds(250));
  EXPECT_EQ(ttl_->status(), lease::NotFoundError());
}

TEST_F(LeaseRequestsTest, ARenewalKeepsItsLeaseBeforeTheLeaderIsConfirmed) {
  member_.confirm_at_once = false;
  member_.StopThreads();  // no confirmation ever comes
  clock_.Set(clock_.Now() + std::chrono::seconds(59));
  Renew();
  clock_.Set(clock_.Now() + std::chrono::seconds(59));
  EXPECT_FALSE(ttl_);
  EXPECT_TRUE(member_.mutable_lessor().TakeExpired(1).empty());
}

TEST_F(LeaseRequestsTest, ARenewalThatMustWaitDoesNotDelayItsBatch) {
  ASSERT_TRUE(member_.mutable_lessor().Grant(LeaseId(8), 60).ok());
  ASSERT_TRUE(member_.mutable_lessor().BeginRevoke(LeaseId(8)).ok());
  std::vector<int64_t> ttls;
  requests_.RenewAsLeader({LeaseId(8), kLease, LeaseId(9)},
                          [&ttls](absl::StatusOr<std::vector<int64_t>> got) { ttls = got.value(); });
  EXPECT_EQ(ttls, (std::vector<int64_t>{Leases::kTryAgain, 60, Leases::kNotFound}));
}

TEST_F(LeaseRequestsTest, ARenewalThatLeftTheCountdownInTheLogDoesNotCount) {
  Follow(MemberId(2));
  member_.mutable_lessor().UseCountdowns(true);
  member_.mutable_lessor().Apply({.id = kLease, .countdown_seconds = 3});
  calls_.on_renew = [](const std::string&, LeaseId) { return 60; };
  Renew();
  EXPECT_FALSE(ttl_);
  member_.mutable_lessor().UseCountdowns(false);
  Pass(std::chrono::milliseconds(50));
  EXPECT_EQ(ttl_->value(), 60);
}

TEST_F(LeaseRequestsTest, GivesUpWithTheReason) {
  Follow(MemberId(0));
  Renew();
  for (int i = 0; i < 200 && !ttl_; ++i) Pass(std::chrono::milliseconds(50));
  EXPECT_EQ(ttl_->status(), NoLeaderError());
  ttl_.reset();
  Follow(MemberId(2));
  Renew();
  for (int i = 0; i < 200 && !ttl_; ++i) Pass(std::chrono::milliseconds(50));
  EXPECT_EQ(ttl_->status(), TimeoutError());
}

TEST_F(LeaseRequestsTest, GoesToTheNewLeader) {
  Follow(MemberId(0));
  Renew();
  Follow(MemberId(2));
  calls_.on_renew = [](const std::string&, LeaseId) { return 60; };
  Pass(std::chrono::milliseconds(50));
  EXPECT_EQ(ttl_->value(), 60);
}

TEST_F(LeaseRequestsTest, WhatIsEndingIsNotToldToBeOverBeforeItIs) {
  Renew();
  EXPECT_EQ(ttl_->value(), 60);
  ttl_.reset();
  clock_.Set(clock_.Now() + std::chrono::seconds(61));
  Renew();
  EXPECT_FALSE(ttl_);
  ASSERT_TRUE(member_.mutable_lessor().Remove(kLease).ok());
  Pass(std::chrono::milliseconds(50));
  EXPECT_EQ(ttl_->status(), lease::NotFoundError());
}

TEST_F(LeaseRequestsTest, ALeaderThatIsNotPrimaryYetWaits) {
  member_.mutable_lessor().Demote();
  Renew();
  EXPECT_FALSE(ttl_);
  member_.mutable_lessor().Promote(std::chrono::nanoseconds(0));
  Pass(std::chrono::milliseconds(50));
  EXPECT_EQ(ttl_->value(), 60);
}

TEST_F(LeaseRequestsTest, WhatWaitsIsToldOfTheStop) {
  Follow(MemberId(0));
  Renew();
  requests_.Stop();
  EXPECT_EQ(ttl_->status(), StoppedError());
  ttl_.reset();
  Renew();
  EXPECT_EQ(ttl_->status(), StoppedError());
  Pass(std::chrono::milliseconds(100));
}

TEST_F(LeaseRequestsTest, AsksHowLongALeaseLives) {
  auto ask = [this](LeaseId id) {
    std::optional<absl::StatusOr<lease::LeaseView>> view;
    requests_.TimeToLive(id, true, [&view](absl::StatusOr<lease::LeaseView> got) { view = std::move(got); });
    return *view;
  };
  EXPECT_EQ(ask(kLease)->granted_ttl_seconds, 60);
  EXPECT_EQ(ask(LeaseId(8)).status(), lease::NotFoundError());
  Follow(MemberId(2));
  calls_.on_time_to_live = [](const std::string&, LeaseId id) {
    return lease::LeaseView{.id = id, .granted_ttl_seconds = 5};
  };
  EXPECT_EQ(ask(kLease)->granted_ttl_seconds, 5);
}

}  // namespace
}  // namespace kvorum::member
