#include "cmd/kvorumctl/member_table.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::ctl {
namespace {

using health::testing::ClusterFromLetters;
using ::testing::ContainsRegex;

TEST(KvorumctlMemberTable, SortsByNameAndShowsEachState) {
  health::ClusterHealth health = ClusterFromLetters("VVd");
  health.members[0].name = "m4";
  health.members[1].progress = {.is_heard = true};
  EXPECT_THAT(MemberTable(health), ContainsRegex("m2 .* unhealthy .*m3 .* unreachable .*m4 .* healthy "));
}

}  // namespace
}  // namespace kvorum::ctl
