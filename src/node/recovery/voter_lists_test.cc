#include "node/recovery/voter_lists.h"

#include <string_view>

#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::recovery {
namespace {

raft::EntryId EntryAt(uint64_t index, uint64_t term = 2) {
  return {.term = raft::Term(term), .index = raft::Index(index)};
}

VoterLists::Reported List(uint64_t source, uint64_t index, std::string_view letters) {
  const health::ClusterHealth health = health::testing::ClusterFromLetters(letters);
  return {.source = MemberId(source),
          .applied = raft::Index(index),
          .log_end = EntryAt(index),
          .members = {health.members.begin(), health.members.end()}};
}

/// Member 1 needs the repair.
bool MayResync(std::string_view letters, const VoterLists& lists, raft::EntryId best_copy = EntryAt(5),
               uint64_t membership_index = 1) {
  health::ClusterHealth health = health::testing::ClusterFromLetters(letters);
  for (health::MemberHealth& member : health.members) {
    if (member.report)
      member.report->log = {.last_term = 2, .last_index = 5, .membership_index = membership_index};
  }
  return CheckVoters(health, lists, best_copy).ok();
}

TEST(VoterLists, EveryRespondingVoterMustHaveSentItsList) {
  EXPECT_FALSE(MayResync("dVV", {}));
  EXPECT_FALSE(MayResync("dVV", {{List(2, 5, "VVV")}}));
  EXPECT_TRUE(MayResync("dVV", {{List(2, 5, "VVV"), List(3, 4, "VVV")}}));
}

TEST(VoterLists, AVoterMustHaveTheChangeThatALearnerKnows) {
  const VoterLists removal{{List(2, 5, "VVLV"), List(3, 7, "VVL")}};
  EXPECT_FALSE(MayResync("dVL", removal));
  EXPECT_FALSE(MayResync("dVL", removal, EntryAt(9, 1))) << "uncommitted entries of an earlier term";
  EXPECT_TRUE(MayResync("dVL", removal, EntryAt(7))) << "stored, but not applied";
}

TEST(VoterLists, OnlyAQuorumOutranksALearnerWithNewerData) {
  EXPECT_FALSE(MayResync("dVL", {{List(2, 5, "VVL"), List(3, 7, "VVL")}}));
  EXPECT_TRUE(MayResync("dVVL", {{List(2, 5, "VVV"), List(3, 5, "VVV"), List(4, 7, "VVVL")}}));
}

TEST(VoterLists, AChangeInTheMostAdvancedLogMustHaveBeenApplied) {
  EXPECT_TRUE(MayResync("dV", {{List(2, 4, "VV")}}, EntryAt(5), 4));
  EXPECT_FALSE(MayResync("dV", {{List(2, 4, "VV")}}, EntryAt(5), 5));
  EXPECT_TRUE(MayResync("dVL", {{List(2, 4, "VVLV"), List(3, 5, "VVL")}}, EntryAt(5), 5));
  EXPECT_FALSE(MayResync("dVL", {{List(2, 4, "VVL"), List(3, 7, "VVL")}}, EntryAt(5), 5))
      << "a voter was added at 5, and removed at 7";
}

TEST(VoterLists, ARememberedVoterMustRespondUnlessAReportedListIsNewer) {
  const Peers::Peer voter{.urls = {"http://peer"}, .votes = true};
  VoterLists lists{{List(2, 5, "VVL")},
                   {.others = {{MemberId(2), voter}, {MemberId(3), voter}}, .applied_index = 4}};
  EXPECT_TRUE(MayResync("dVL", lists));
  lists.remembered.applied_index = 6;
  EXPECT_FALSE(MayResync("dVL", lists));
  lists.reported.push_back(List(3, 5, "VVL"));
  EXPECT_TRUE(MayResync("dVL", lists));
  lists.reported.back().log_end = EntryAt(6);
  EXPECT_FALSE(MayResync("dVL", lists)) << "member 3 has an entry that may have been committed";
}

}  // namespace
}  // namespace kvorum::recovery
