#include "consensus/replication/read_witness.h"

#include <gtest/gtest.h>

#include "node/member/testing/group.h"

namespace kvorum::member {
namespace {

using raft::MessageType;
using raft::NodeId;
using std::chrono::milliseconds;

/// How often the members asked around for a read on a follower.
size_t RoundsOfARead(uint64_t members) {
  Group group;
  group.Begin(members);
  size_t rounds = 0;
  group.Watch([&rounds](const raft::Message& message) {
    rounds += message.type == MessageType::kHeartbeat && !message.context.empty();
  });
  EXPECT_EQ(group.Read(group.Follower(), milliseconds(50)), absl::OkStatus());
  return rounds;
}

TEST(ReadWitnessInAGroup, AFollowersReadAsksNobodyButTheLeader) { EXPECT_EQ(RoundsOfARead(3), 0u); }

TEST(ReadWitnessInAGroup, FiveMembersAreAskedAround) { EXPECT_EQ(RoundsOfARead(5), 4u); }

TEST(ReadWitnessInAGroup, AQuestionOfALaterTermGetsNoAnswerOfTheOldLeader) {
  Group group;
  group.Begin(3);
  World& old = *group.Leader();
  World& follower = group.Follower();
  group.CutOff(old);
  ASSERT_TRUE(group.PassUntil([&] { return group.Leader() != nullptr; }));
  // As if it had got through to the old leader, which knows of nothing yet.
  size_t answers = 0;
  group.Watch(
      [&answers](const raft::Message& message) { answers += message.type == MessageType::kReadIndexResp; });
  raft::Message question{
      .type = MessageType::kReadIndex, .to = NodeId(Group::IdOf(old)), .from = NodeId(Group::IdOf(follower))};
  question.entries.push_back({.data = Bytes::Copy("round 7")});
  replication::ReadWitness::Stamp(question, raft::Term(follower.member().status().term));
  old.member().peers().Receive(std::move(question));
  group.Heal();
  group.Exchange();
  EXPECT_EQ(answers, 0u);
}

}  // namespace
}  // namespace kvorum::member
