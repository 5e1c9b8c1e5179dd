#include "node/recovery/claims.h"

#include <array>
#include <utility>

#include "gtest/gtest.h"

namespace kvorum::recovery {
namespace {

TEST(Claims, AWorkingQuorumBelievesOnlyItsLeader) {
  using enum Reaction;
  const std::array<Position, 5> positions = {{
      {.is_in_quorum = true},
      {.is_in_quorum = true, .is_backed_by_leader = true},
      {},
      {.is_only_voter = true},
      {.is_in_quorum = true, .is_only_voter = true, .is_backed_by_leader = true},
  }};
  // clang-format off
  const std::array<std::pair<Claim, std::array<Reaction, 5>>, 5> table = {{
      // The member is:        in a quorum         without    the only voter
      // The claim is from:    anybody   leader    a leader   anybody   a leader
      {Claim::kRemoved,       {kReport,  kLeave,   kLeave,    kReport,  kLeave}},
      {Claim::kLogWasLonger,  {kReport,  kResync,  kResync,   kReport,  kStop}},
      {Claim::kEntriesDiffer, {kReport,  kStop,    kStop,     kReport,  kStop}},
      {Claim::kOtherVoters,   {kReport,  kReport,  kReport,   kReport,  kReport}},
      {Claim::kSameId,        {kReport,  kStop,    kStop,     kReport,  kStop}},
  }};
  // clang-format on
  for (const auto& [claim, reactions] : table) {
    for (size_t column = 0; column < positions.size(); ++column) {
      EXPECT_EQ(JudgeClaim(claim, positions[column]), reactions[column])
          << "claim " << static_cast<int>(claim) << ", column " << column;
    }
  }
}

TEST(Claims, ARestoreIsNotUndone) {
  EXPECT_EQ(JudgeClaim(Claim::kLogWasLonger, {.is_restored = true, .is_backed_by_leader = true}),
            Reaction::kStop);
  EXPECT_EQ(JudgeClaim(Claim::kLogWasLonger, {.is_in_quorum = true, .is_restored = true}), Reaction::kReport);
}

TEST(Claims, AnEmptyStartYieldsExceptToItsOwnCopy) {
  EXPECT_TRUE(YieldsTo({.value = 2}, {.value = 1}));
  EXPECT_TRUE(YieldsTo({.value = 2}, {}));
  EXPECT_TRUE(YieldsTo({.value = 3}, {.value = 2, .parent = 1}));
  EXPECT_TRUE(YieldsTo({.parent = 1, .source = "revision 5"}, {.value = 1}));
  EXPECT_FALSE(YieldsTo({.value = 1}, {.value = 2, .parent = 1}));
  EXPECT_FALSE(YieldsTo({.value = 1}, {.value = 2, .parent = 1, .source = "revision 5"}));
  EXPECT_FALSE(YieldsTo({.value = 3, .parent = 2}, {.value = 1}));
}

}  // namespace
}  // namespace kvorum::recovery
