#include "consensus/replication/read_witness.h"

#include <gtest/gtest.h>

namespace kvorum::replication {
namespace {

using raft::Index;
using raft::MessageType;
using raft::NodeId;
using raft::Term;

constexpr NodeId kSelf(1);

raft::Message ReadRequest(NodeId from, uint64_t term) {
  raft::Message request{.type = MessageType::kReadIndex, .to = kSelf, .from = from};
  request.entries.push_back({.data = Bytes::Copy("round 7")});
  ReadWitness::Stamp(request, Term(term));
  return request;
}

class ReadWitnessTest : public ::testing::Test {
 protected:
  ReadWitnessTest() {
    state_.applied_leader_term = 5;
    state_.committed = 42;
    witness_.Show(5, {.voters = {kSelf, NodeId(2), NodeId(3)}, .learners = {NodeId(4)}});
  }
  bool Answers(const raft::Message& request) { return witness_.Answer(request, state_).has_value(); }

  SharedState state_;
  ReadWitness witness_{kSelf};
};

TEST_F(ReadWitnessTest, AVoterOfThreeIsAnsweredWithTheCommitIndexAndItsOwnContext) {
  const std::optional<raft::Message> answer = witness_.Answer(ReadRequest(NodeId(2), 5), state_);
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->type, MessageType::kReadIndexResp);
  EXPECT_EQ(answer->to, NodeId(2));
  EXPECT_EQ(answer->from, kSelf);
  EXPECT_EQ(answer->term, Term(5));
  EXPECT_EQ(answer->index, Index(42));
  ASSERT_EQ(answer->entries.size(), 1u);
  EXPECT_EQ(answer->entries[0].data.view(), "round 7");
}

TEST_F(ReadWitnessTest, OnlyAStampOfTheTermThatIsLedCounts) {
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 0)));
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 4)));
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 6)));
}

TEST_F(ReadWitnessTest, LearnersAndStrangersAreNoQuorum) {
  EXPECT_FALSE(Answers(ReadRequest(NodeId(4), 5)));
  EXPECT_FALSE(Answers(ReadRequest(NodeId(9), 5)));
  EXPECT_FALSE(Answers(ReadRequest(kSelf, 5)));
}

TEST_F(ReadWitnessTest, NothingIsAnsweredBeforeAnEntryOfTheTermIsCommitted) {
  state_.applied_leader_term = 4;
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 5)));
}

TEST_F(ReadWitnessTest, OtherQuestionsAreNone) {
  raft::Message message = ReadRequest(NodeId(2), 5);
  message.type = MessageType::kHeartbeatResp;
  EXPECT_FALSE(Answers(message));
}

TEST_F(ReadWitnessTest, WhoLeadsNoMoreAnswersNobody) {
  witness_.Show(0, {.voters = {kSelf, NodeId(2), NodeId(3)}});
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 5)));
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 0)));
}

TEST_F(ReadWitnessTest, LargerAndJointConfigurationsAreAskedAround) {
  witness_.Show(5, {.voters = {kSelf, NodeId(2), NodeId(3), NodeId(4)}});
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 5)));
  witness_.Show(5, {.voters = {kSelf, NodeId(2)}, .voters_outgoing = {kSelf, NodeId(2), NodeId(3)}});
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 5)));
  witness_.Show(5, {.voters = {NodeId(2), NodeId(3)}});  // the leader's removal is applied
  EXPECT_FALSE(Answers(ReadRequest(NodeId(2), 5)));
  witness_.Show(5, {.voters = {kSelf, NodeId(2)}});
  EXPECT_TRUE(Answers(ReadRequest(NodeId(2), 5)));
}

}  // namespace
}  // namespace kvorum::replication
