#include <deque>

#include "consensus/replication/limits.h"
#include "gtest/gtest.h"
#include "node/member/testing/group.h"

namespace kvorum::member {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Three members with a budget that a few dozen values fill.
class ByteLimitsTest : public ::testing::Test {
 protected:
  static constexpr size_t kValueBytes = 20'000;

  void SetUp() override {
    group_.options().memory = budget_;
    group_.options().snapshot_bytes = 50 * kValueBytes;
    group_.Begin(3);
    ASSERT_NE(group_.Leader(), nullptr);
    leader_ = group_.Leader();
    follower_ = &group_.Follower();
  }
  static etcdserverpb::PutRequest PutOf(size_t bytes) {
    etcdserverpb::PutRequest put;
    put.set_key("k");
    put.set_value(std::string(bytes, 'v'));
    return put;
  }
  void Put(World& world, int count, size_t bytes = kValueBytes) {
    for (int i = 0; i < count; ++i) {
      const auto result = group_.Do(world, apply::RequestKind::kPut, PutOf(bytes), seconds(1));
      ASSERT_TRUE(result && result->status.ok());
    }
  }
  void ExpectCaughtUp() {
    EXPECT_TRUE(group_.PassUntil(
        [&] { return follower_->member().applied_index() == leader_->member().applied_index(); }));
    EXPECT_EQ(group_.Hash(*follower_), group_.Hash(*leader_));
    EXPECT_EQ(group_.Leader(), leader_);
  }

  const MemoryBudget budget_{4 << 20};
  const replication::Limits limits_{budget_};
  std::deque<std::optional<apply::Result>> results_;
  Group group_;
  World* leader_ = nullptr;
  World* follower_ = nullptr;
};

TEST_F(ByteLimitsTest, LargeEntriesBringASnapshotEvenAcrossRestarts) {
  for (int round = 0; round < 6; ++round) {
    Put(*leader_, 10);
    group_.Pass(milliseconds(300));
    follower_->backend().CommitNow();
    follower_->Crash();
    ASSERT_TRUE(follower_->Begin().ok());
  }
  ExpectCaughtUp();
  EXPECT_GT(leader_->disk().released(), raft::Index(0));
  EXPECT_GT(follower_->disk().released(), raft::Index(0));
  EXPECT_EQ(group_.snapshots_sent(), 0u);
}

TEST_F(ByteLimitsTest, AFollowerThatCannotApplyStopsTakingEntries) {
  const uint64_t before = follower_->member().condition().log.last_index;
  follower_->HoldApply(true);
  group_.HoldSnapshots(true);
  Put(*leader_, 100);
  const uint64_t taken = follower_->member().condition().log.last_index - before;
  EXPECT_LE(taken * kValueBytes, 3 * limits_.backlog_bytes);
  follower_->HoldApply(false);
  group_.HoldSnapshots(false);
  group_.DeliverHeld();
  ExpectCaughtUp();
}

TEST_F(ByteLimitsTest, AFollowerWithAStuckDiskIsSentOneWindow) {
  uint64_t sent = 0;
  group_.Watch([&](const raft::Message& message) {
    if (message.to.value() == follower_->member().id().value()) sent += raft::PayloadSize(message.entries);
  });
  follower_->HoldDisk(true);
  Put(*leader_, 15);
  group_.Pass(seconds(2));
  EXPECT_LE(sent, limits_.in_flight_bytes + 2 * kValueBytes);
  group_.Watch(nullptr);
  follower_->HoldDisk(false);
  ExpectCaughtUp();
}

TEST_F(ByteLimitsTest, ForwardedProposalsWaitWhileTheLeaderIsBehind) {
  leader_->HoldApply(true);
  const uint64_t before = leader_->member().condition().log.last_index;
  for (int i = 0; i < 20; ++i) {
    follower_->Propose(apply::RequestKind::kPut, PutOf(kValueBytes), &results_.emplace_back());
    group_.Pass(milliseconds(10));
  }
  const uint64_t taken = leader_->member().condition().log.last_index - before;
  EXPECT_LE(taken * kValueBytes, limits_.backlog_bytes + kValueBytes);
  leader_->HoldApply(false);
  group_.Pass(seconds(1));
  for (const auto& result : results_) EXPECT_TRUE(result && result->status.ok());
}

TEST_F(ByteLimitsTest, AnEntryLargerThanTheShareGetsThrough) {
  for (World* world : {leader_, follower_}) Put(*world, 2, budget_.replication_bytes() + 100'000);
  ExpectCaughtUp();
}

TEST_F(ByteLimitsTest, ASnapshotThatCameTooLateIsNotRepeatedAtOnce) {
  group_.CutOff(*follower_);
  Put(*leader_, 40);
  group_.HoldSnapshots(true);
  group_.Heal();
  ASSERT_TRUE(group_.PassUntil([&] { return group_.snapshots_held() == 1; }));
  Put(*leader_, 40);
  group_.HoldSnapshots(false);
  group_.DeliverHeld();
  group_.Pass(milliseconds(800));
  EXPECT_EQ(group_.snapshots_sent(), 1u);
  ExpectCaughtUp();
  EXPECT_EQ(group_.snapshots_sent(), 2u);
}

}  // namespace
}  // namespace kvorum::member
