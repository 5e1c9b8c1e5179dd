#include "consensus/replication/commit_notices.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "base/testing/manual_executor.h"

namespace kvorum::replication {
namespace {

using raft::Index;
using raft::MessageType;
using raft::NodeId;

constexpr NodeId kSecond(2);
constexpr NodeId kThird(3);

raft::Message Notice(NodeId to, uint64_t commit) {
  return {.type = MessageType::kApp, .to = to, .index = Index(commit), .commit = Index(commit)};
}

raft::Message Entries(NodeId to, uint64_t commit) {
  raft::Message message = Notice(to, commit);
  message.entries.push_back({.index = Index(commit + 1)});
  return message;
}

class CommitNoticesTest : public ::testing::Test {
 protected:
  CommitNoticesTest() {
    for (const NodeId follower : {kSecond, kThird}) {
      raft::Progress& progress = membership_.progress[follower];
      progress.inflights = raft::Inflights(8, 0);
      progress.state = raft::ProgressState::kReplicate;
    }
  }
  /// Returns the messages that are not delayed.
  std::vector<raft::Message> Send(std::vector<raft::Message> messages) {
    notices_.HoldBack(messages, membership_);
    return messages;
  }
  /// Returns the number of notices sent before one was delayed.
  int SendUntilHeld() {
    int sent = 0;
    while (!Send({Notice(kSecond, 5)}).empty()) ++sent;
    return sent;
  }
  void Pass(std::chrono::nanoseconds time) {
    clock_.Set(clock_.Now() + time);
    while (executor_.RunOne()) {
    }
  }

  kvorum::testing::ManualClock clock_;
  kvorum::testing::ManualExecutor executor_{&clock_};
  raft::Membership membership_;
  std::vector<raft::Message> later_;
  CommitNotices notices_{&executor_, [this](std::vector<raft::Message> sent) {
                           std::move(sent.begin(), sent.end(), std::back_inserter(later_));
                         }};
};

TEST_F(CommitNoticesTest, TheNextWriteTellsItToo) {
  EXPECT_TRUE(Send({Notice(kSecond, 5), Notice(kThird, 5)}).empty());
  Pass(CommitNotices::kDelay / 2);
  EXPECT_EQ(Send({Entries(kSecond, 5), Entries(kThird, 5)}).size(), 2u);
  Pass(CommitNotices::kDelay);
  EXPECT_TRUE(later_.empty());
  EXPECT_FALSE(executor_.NextTimer());
}

TEST_F(CommitNoticesTest, WithoutAnotherWriteTheLastOneLeavesAfterAMoment) {
  EXPECT_TRUE(Send({Notice(kSecond, 5), Notice(kThird, 5)}).empty());
  Pass(CommitNotices::kDelay / 2);
  EXPECT_TRUE(Send({Notice(kSecond, 6)}).empty());
  EXPECT_TRUE(later_.empty());
  Pass(CommitNotices::kDelay / 2);
  ASSERT_EQ(later_.size(), 2u);
  EXPECT_EQ(later_[0].to, kThird);
  EXPECT_EQ(later_[0].commit, Index(5));
  EXPECT_EQ(later_[1].to, kSecond);
  EXPECT_EQ(later_[1].commit, Index(6));
}

TEST_F(CommitNoticesTest, TheMoreOftenWaitingIsInVainTheMoreLeaveAtOnce) {
  std::vector<int> pauses;
  for (int i = 0; i < 9; ++i) {
    pauses.push_back(SendUntilHeld());
    Pass(CommitNotices::kDelay);
  }
  EXPECT_EQ(pauses, (std::vector{0, 0, 1, 2, 4, 8, 16, 32, 32}));
}

TEST_F(CommitNoticesTest, AWriteThatIsLateNowAndThenCausesNoPause) {
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(SendUntilHeld(), 0);
    Pass(CommitNotices::kDelay);
    EXPECT_EQ(SendUntilHeld(), 0);
    Send({Entries(kSecond, 5)});
  }
}

TEST_F(CommitNoticesTest, AFollowerWithClientsIsToldAtOnceAsLongAsTheyAsk) {
  notices_.OnRequest(kSecond);
  const std::vector<raft::Message> now = Send({Notice(kSecond, 5), Notice(kThird, 5)});
  ASSERT_EQ(now.size(), 1u);
  EXPECT_EQ(now[0].to, kSecond);
  clock_.Set(clock_.Now() + CommitNotices::kClientIdleTime);
  EXPECT_TRUE(Send({Notice(kSecond, 6)}).empty());
}

TEST_F(CommitNoticesTest, WhatLooksForAFollowersLogIsNotHeldBack) {
  membership_.progress[kSecond].state = raft::ProgressState::kProbe;
  membership_.progress[kThird].inflights = raft::Inflights(1, 0);
  membership_.progress[kThird].inflights.Add(Index(5), 10);
  EXPECT_EQ(Send({Notice(kSecond, 5), Notice(kThird, 5)}).size(), 2u);
}

TEST_F(CommitNoticesTest, NothingLeavesAfterTheEnd) {
  Send({Notice(kSecond, 5)});
  notices_.End();
  Pass(CommitNotices::kDelay);
  EXPECT_TRUE(later_.empty());
}

}  // namespace
}  // namespace kvorum::replication
