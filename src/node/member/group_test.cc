#include "node/member/testing/group.h"
#include "gtest/gtest.h"

namespace kvorum::member {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Three members that exchange raft messages.
class GroupTest : public ::testing::Test {
 protected:
  void SetUp() override {
    group_.Begin(3);
    ASSERT_NE(group_.Leader(), nullptr);
  }
  std::optional<apply::Result> Put(World& world, const std::string& key, milliseconds patience) {
    return group_.Put(world, key, patience);
  }
  World& leader() { return *group_.Leader(); }

  Group group_;
};

TEST_F(GroupTest, AllMembersPublishAndApplyTheSame) {
  EXPECT_TRUE(Put(group_.Follower(), "a", milliseconds(500))->status.ok());
  group_.Pass(milliseconds(500));
  for (World* world : group_.worlds()) {
    EXPECT_TRUE(world->ready());
    EXPECT_TRUE(world->Get("a"));
    EXPECT_EQ(world->member().cluster().members().size(), 3u);
    EXPECT_EQ(world->member().status().leader, leader().member().id());
    EXPECT_EQ(world->member().lessor().primary(), world == &leader());
  }
}

TEST_F(GroupTest, EachFollowerAnswersAWriteOnce) {
  int answers = 0;
  group_.Watch([&](const raft::Message& message) { answers += message.type == raft::MessageType::kAppResp; });
  ASSERT_TRUE(Put(leader(), "a", milliseconds(500))->status.ok());
  group_.Pass(milliseconds(500));
  for (World* world : group_.worlds()) EXPECT_TRUE(world->Get("a"));
  EXPECT_EQ(answers, 2);
}

TEST_F(GroupTest, AFollowerWritesDownACommitWithoutWaitingForATick) {
  for (int i = 0; i < 5; ++i) {
    const std::string key = std::to_string(i);
    ASSERT_TRUE(Put(leader(), key, milliseconds(500))->status.ok());
    World& follower = group_.Follower();
    while (!follower.Get(key)) group_.Pass(milliseconds(10));
    EXPECT_EQ(follower.disk().hard_state().commit, follower.disk().Recover()->LastIndex());
  }
}

TEST_F(GroupTest, AnAnswerThatWasLostComesAfterTheNextHeartbeat) {
  const uint64_t leader_id = Group::IdOf(leader());
  std::vector<uint64_t> answered;
  group_.Watch([&](const raft::Message& message) {
    // The second answer is lost, but not the notice of the commit that the first one has made.
    if (message.type != raft::MessageType::kAppResp) return group_.Heal();
    answered.push_back(message.from.value());
    if (answered.size() == 1) group_.CutOff(1 + 2 + 3 - leader_id - answered[0]);
  });
  ASSERT_TRUE(Put(leader(), "a", milliseconds(500))->status.ok());
  EXPECT_EQ(answered.size(), 1u);
  group_.Pass(milliseconds(200));
  ASSERT_EQ(answered.size(), 2u);
  EXPECT_NE(answered[0], answered[1]);
}

TEST_F(GroupTest, AReadOnAFollowerSeesWhatWasAcknowledged) {
  ASSERT_TRUE(Put(leader(), "a", milliseconds(500))->status.ok());
  EXPECT_EQ(group_.Read(group_.Follower(), milliseconds(500)), absl::OkStatus());
  EXPECT_TRUE(group_.Follower().Get("a"));
}

TEST_F(GroupTest, ADeposedLeaderNeverAnswersAReadThatItTook) {
  World& old = leader();
  group_.CutOff(old);
  EXPECT_EQ(group_.Read(old, milliseconds(100)), std::nullopt);
  ASSERT_TRUE(group_.PassUntil([&] { return group_.Leader() != nullptr; }));
  ASSERT_TRUE(Put(leader(), "new", seconds(1))->status.ok());
  const std::optional<absl::Status> read = group_.Read(old, seconds(10));
  ASSERT_TRUE(read);
  EXPECT_EQ(std::string(read->message()), "etcdserver: request timed out");
  EXPECT_FALSE(old.member().status().is_leader);
}

TEST_F(GroupTest, AnotherLeaderTakesOverAndNothingIsLost) {
  ASSERT_TRUE(Put(leader(), "a", milliseconds(500))->status.ok());
  World& old = leader();
  group_.CutOff(old);
  EXPECT_EQ(Put(old, "lost", milliseconds(100)), std::nullopt);
  ASSERT_TRUE(group_.PassUntil([&] { return group_.Leader() != nullptr; }));
  EXPECT_TRUE(leader().Get("a"));
  EXPECT_TRUE(Put(leader(), "b", milliseconds(500))->status.ok());
  group_.Pass(seconds(8));  // nobody waits for it any more, who would have it proposed again
  EXPECT_FALSE(old.member().lessor().primary());
  group_.Heal();
  group_.Pass(seconds(3));
  EXPECT_TRUE(old.Get("b"));
  EXPECT_FALSE(old.Get("lost"));
}

TEST_F(GroupTest, ALostProposalTimesOutAndSaysWhy) {
  World& old = leader();
  group_.CutOff(old);
  const std::optional<apply::Result> result = Put(old, "lost", seconds(10));
  ASSERT_TRUE(result);
  EXPECT_EQ(Error(*result), "etcdserver: request timed out");

  // A follower that is connected to nobody knows of its leader as long as it hears of no other.
  group_.Heal();
  group_.Pass(seconds(3));
  World& follower = group_.Follower();
  group_.DropOneIn(1);
  const std::optional<apply::Result> forwarded = Put(follower, "lost too", seconds(10));
  ASSERT_TRUE(forwarded);
  EXPECT_EQ(forwarded->status.code(), absl::StatusCode::kUnavailable);
}

TEST_F(GroupTest, WhatWasLostWithALeaderIsProposedAgainOnce) {
  World& follower = group_.Follower();
  group_.CutOff(leader());
  const std::optional<apply::Result> result = Put(follower, "a", seconds(6));
  ASSERT_TRUE(result);
  EXPECT_EQ(result->status, absl::OkStatus());
  const int64_t revision = result->revision;
  group_.Heal();
  group_.Pass(seconds(3));
  EXPECT_EQ(Put(follower, "b", seconds(1))->revision, revision + 1);
}

TEST_F(GroupTest, ALeaderWhoseProcessEndedIsReplacedAtOnce) {
  const raft::NodeId gone(Group::IdOf(leader()));
  group_.CutOff(leader());
  for (World* world : group_.worlds()) {
    if (Group::IdOf(*world) != gone.value()) world->member().peers().ReportGone(gone);
  }
  group_.Pass(milliseconds(100));
  EXPECT_NE(group_.Leader(), nullptr);
}

TEST_F(GroupTest, NobodyTakesThePlaceOfALeaderThatIsThere) {
  World& old = leader();
  const uint64_t term = old.member().status().term;
  group_.Follower().member().peers().ReportGone(raft::NodeId(Group::IdOf(old)));
  group_.Pass(seconds(3));
  EXPECT_EQ(&leader(), &old);
  EXPECT_EQ(old.member().status().term, term);
}

TEST_F(GroupTest, MessagesThatAreLostCostTimeAlone) {
  group_.DropOneIn(5);
  int acknowledged = 0;
  for (int i = 0; i < 40; ++i) {
    World* to = group_.worlds()[static_cast<size_t>(i % 3)];
    const auto result = Put(*to, "k" + std::to_string(i), seconds(10));
    if (result && result->status.ok()) ++acknowledged;
  }
  EXPECT_GT(acknowledged, 20);
  group_.DropOneIn(0);
  group_.Pass(seconds(5));
  const uint32_t hash = group_.Hash(leader());
  for (World* world : group_.worlds()) EXPECT_EQ(group_.Hash(*world), hash);
}

TEST_F(GroupTest, AFollowerAnswersAsSoonAsItsLogIsDurable) {
  World& follower = group_.Follower();
  World* third = nullptr;
  for (World* world : group_.worlds()) {
    if (world != &leader() && world != &follower) third = world;
  }
  group_.CutOff(*third);
  leader().HoldDisk(true);
  EXPECT_EQ(Put(leader(), "a", milliseconds(200)), std::nullopt);
  EXPECT_GE(follower.disk().entries().size(), leader().disk().entries().size() + 1);
  leader().HoldDisk(false);
  group_.Pass(milliseconds(100));
  EXPECT_TRUE(leader().Get("a"));
}

TEST_F(GroupTest, SaysThatItsDiskIsStuck) {
  World& stuck = leader();
  EXPECT_EQ(stuck.member().condition().stall.Why(), "");
  stuck.HoldDisk(true);
  EXPECT_TRUE(Put(stuck, "a", seconds(3))) << "the others have it";
  group_.Pass(seconds(3));
  EXPECT_EQ(stuck.member().condition().stall.Why(), "a disk write is stuck");
  stuck.HoldDisk(false);
  group_.Pass(milliseconds(300));
  EXPECT_EQ(stuck.member().condition().stall.Why(), "");
}

TEST_F(GroupTest, ARestartedMemberFindsItsLeaderAgain) {
  World& follower = group_.Follower();
  const uint64_t term = leader().member().status().term;
  follower.Crash();
  ASSERT_TRUE(Put(leader(), "a", seconds(1))->status.ok());
  ASSERT_TRUE(follower.Begin().ok());
  group_.Pass(seconds(3));
  EXPECT_TRUE(follower.ready());
  EXPECT_TRUE(follower.Get("a"));
  EXPECT_EQ(leader().member().status().term, term);
}

TEST_F(GroupTest, ALeaderWaitsForNoSlowDiskOfItsOwn) {
  World& slow = leader();
  slow.HoldDisk(true);
  const std::optional<apply::Result> put = Put(slow, "a", milliseconds(200));
  ASSERT_TRUE(put && put->status.ok());
  EXPECT_TRUE(slow.Get("a"));
  // Its database may not know more than its log.
  slow.backend().CommitNow();
  slow.Crash();
  slow.HoldDisk(false);
  ASSERT_TRUE(slow.Begin().ok());
  EXPECT_FALSE(slow.Get("a"));
  group_.Pass(seconds(3));
  EXPECT_TRUE(slow.Get("a"));
}

TEST_F(GroupTest, ALeaderWhoseDiskIsStuckTakesNoMoreThanItsMemoryHolds) {
  leader().HoldDisk(true);
  etcdserverpb::PutRequest put;
  put.set_key("k");
  put.set_value(std::string(1 << 20, 'v'));
  const auto is_taken = [&] {
    const std::optional<apply::Result> result =
        group_.Do(leader(), apply::RequestKind::kPut, put, milliseconds(500));
    return result && result->status.ok();
  };
  int taken = 0;
  while (taken < 500 && is_taken()) ++taken;
  EXPECT_GE(taken, 50);
  EXPECT_LT(taken, 70);
  leader().HoldDisk(false);
  EXPECT_TRUE(group_.PassUntil([&] { return Put(leader(), "a", milliseconds(500)).has_value(); }));
}

TEST_F(GroupTest, TheLeaderAloneEndsLeases) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(7);
  grant.set_ttl(2);
  ASSERT_TRUE(group_.Do(leader(), apply::RequestKind::kLeaseGrant, grant, seconds(1))->status.ok());
  ASSERT_TRUE(group_.Put(group_.Follower(), "leased", seconds(1), 7)->status.ok());
  group_.CutOff(leader());
  ASSERT_TRUE(group_.PassUntil([&] { return group_.Leader() != nullptr; }));
  EXPECT_TRUE(leader().Get("leased"));  // the new leader gives it its time again
  EXPECT_TRUE(group_.PassUntil([&] { return !leader().Get("leased"); }));
  EXPECT_FALSE(group_.Follower().Get("leased"));
}

}  // namespace
}  // namespace kvorum::member
