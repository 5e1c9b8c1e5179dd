#include "operations/bootstrap/repair_facts.h"

#include "gtest/gtest.h"
#include "node/recovery/repair.h"

namespace kvorum::bootstrap {
namespace {

IdentityRecord RecordOfMemberOne() {
  return {.id = MemberId(1), .cluster = ClusterId(9), .history = {.value = 0xa}};
}

health::Report ReportOf(uint64_t id, uint64_t history, uint64_t applied_index) {
  return {.applied_index = applied_index,
          .log = health::LogReach(),
          .cluster = ClusterId(9),
          .id = MemberId(id),
          .history = identity::HistoryId{.value = history}};
}

TEST(RepairPlan, AnotherHistoryIsNoSourceHoweverLongItIs) {
  const member::PeerMembers members{.cluster_id = ClusterId(9)};
  std::vector<PeerAnswer> answers = {{ReportOf(2, 0xb, 1000), members}};
  EXPECT_EQ(FindNewest(RecordOfMemberOne(), answers), nullptr);
  answers.push_back({ReportOf(3, 0xa, 10), members});
  EXPECT_EQ(FindNewest(RecordOfMemberOne(), answers), &answers.back());

  const health::ClusterHealth health =
      HealthOf(RecordOfMemberOne(), {{.id = MemberId(2)}, {.id = MemberId(3)}},
               {answers[0].report, answers[1].report});
  EXPECT_FALSE(health.members[0].answers);
  EXPECT_EQ(recovery::FindSource(health), &health.members[1]);
}

}  // namespace
}  // namespace kvorum::bootstrap
