#include "consensus/replication/lost_proposals.h"

#include <chrono>
#include <vector>

#include "base/testing/manual_executor.h"
#include "gtest/gtest.h"

namespace kvorum::replication {
namespace {

class LostProposalsTest : public ::testing::Test, public Waiters {
 public:
  std::vector<Waiting> All() override { return waiting_; }
  void Expire(ProposalId /*id*/) override {}

 protected:
  void Propose(uint64_t id) {
    clock_.Set(clock_.Now() + std::chrono::milliseconds(1));
    waiting_.push_back({.id = ProposalId(id), .start = clock_.Now()});
  }
  std::vector<uint64_t> TakeLost() {
    std::vector<uint64_t> ids;
    for (const Waiting& request : lost_.Take()) ids.push_back(request.id.value());
    return ids;
  }
  LostProposals& lost() { return lost_; }

 private:
  kvorum::testing::ManualClock clock_;
  std::vector<Waiting> waiting_;
  LostProposals lost_{this, &clock_, std::chrono::seconds(7)};
};

TEST_F(LostProposalsTest, AProposalOfTheNewTermIsNotRepeated) {
  Propose(1);
  ASSERT_TRUE(lost().NotesIn(raft::Term(2)));
  Propose(2);
  lost().Note(ProposalId(2));
  EXPECT_EQ(TakeLost(), std::vector<uint64_t>{1});
}

TEST_F(LostProposalsTest, AProposalThatASnapshotMayContainIsNotRepeated) {
  Propose(1);
  lost().ExcludePending();
  Propose(2);
  ASSERT_TRUE(lost().NotesIn(raft::Term(2)));
  EXPECT_EQ(TakeLost(), std::vector<uint64_t>{2});
}

TEST_F(LostProposalsTest, OnlyTheLeaderOfItsTermAcceptsAFencedProposal) {
  raft::Message proposal;
  EXPECT_TRUE(LostProposals::IsFor(proposal, raft::Term(3)));  // etcd sends no fence
  LostProposals::Fence(proposal, raft::Term(2));
  EXPECT_TRUE(LostProposals::IsFor(proposal, raft::Term(2)));
  EXPECT_FALSE(LostProposals::IsFor(proposal, raft::Term(3)));
}

}  // namespace
}  // namespace kvorum::replication
