#include "cmd/kvorumctl/member_table.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "health/testing/picture.h"

namespace kvorum::ctl {
namespace {

using health::testing::Picture;
using ::testing::ContainsRegex;

TEST(KvorumctlMemberTable, SortsByNameAndShowsEachState) {
  health::ClusterHealth health = Picture("VVd");
  health.members[0].name = "m4";
  health.members[1].progress = {.is_heard = true};
  EXPECT_THAT(MemberTable(health), ContainsRegex("m2 .* unhealthy .*m3 .* unreachable .*m4 .* healthy "));
}

TEST(KvorumctlMemberTable, ExplainsMembersThatAreNotHealthy) {
  health::ClusterHealth health = Picture("VVVd");
  health.members[1].report->stall = {.part = health::Stall::Part::kLog,
                                     .degree = health::Stall::Degree::kStalled};
  health.members[2].report->log = health::LogReach{.is_refilling = true};
  health.members[3].error = "connection refused";
  EXPECT_EQ(MemberRemark(health, health.members[0]), "");
  EXPECT_EQ(MemberRemark(health, health.members[1]), "m2 is stalled: a disk write is stuck");
  EXPECT_EQ(MemberRemark(health, health.members[2]), "m3 is resyncing");
  EXPECT_EQ(MemberRemark(health, health.members[3]), "m4 is unreachable: connection refused");
}

}  // namespace
}  // namespace kvorum::ctl
