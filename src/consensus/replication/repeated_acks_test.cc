#include "consensus/replication/repeated_acks.h"

#include <gtest/gtest.h>

namespace kvorum::replication {
namespace {

using raft::Index;
using raft::MessageType;

raft::Message Ack(uint64_t index, uint64_t term = 1, uint64_t leader = 1) {
  return {.type = MessageType::kAppResp,
          .to = raft::NodeId(leader),
          .term = raft::Term(term),
          .index = Index(index)};
}

class RepeatedAcksTest : public ::testing::Test {
 protected:
  RepeatedAcksTest() { EXPECT_TRUE(IsSent(Ack(5), /*new_commit=*/4)); }

  bool IsSent(const raft::Message& response, uint64_t new_commit) {
    raft::Message append{.to = raft::kAppendThread, .commit = Index(new_commit), .responses = {response}};
    acks_.RemoveFrom(append);
    return !append.responses.empty();
  }

  RepeatedAcks acks_;
};

TEST_F(RepeatedAcksTest, ANoticeOfACommitGetsNoAnswerButTheQuestionAfterItDoes) {
  EXPECT_FALSE(IsSent(Ack(5), 5));
  EXPECT_TRUE(IsSent(Ack(5), 0));
}

TEST_F(RepeatedAcksTest, WhatTheLeaderHasNotBeenToldIsSent) {
  EXPECT_TRUE(IsSent(Ack(6), 5));
  EXPECT_TRUE(IsSent(Ack(6, /*term=*/2), 5));
  EXPECT_TRUE(IsSent(Ack(6, /*term=*/2, /*leader=*/2), 6));
}

TEST_F(RepeatedAcksTest, OtherAnswersAreSent) {
  raft::Message rejection = Ack(5);
  rejection.reject = true;
  EXPECT_TRUE(IsSent(rejection, 5));
  raft::Message vote = Ack(5);
  vote.type = MessageType::kVoteResp;
  EXPECT_TRUE(IsSent(vote, 5));
}

}  // namespace
}  // namespace kvorum::replication
