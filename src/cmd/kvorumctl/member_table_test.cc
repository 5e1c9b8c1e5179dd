#include "cmd/kvorumctl/member_table.h"

#include "absl/strings/str_split.h"
#include "cmd/cli/output.h"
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

TEST(KvorumctlMemberTable, FitsInto80ColumnsAndKeepsTheIdsOfNamelessMembers) {
  for (const std::string_view letters : {"VVV", "VVd", "VVu"}) {
    health::ClusterHealth health = ClusterFromLetters(letters);
    for (health::MemberHealth& member : health.members) {
      member.id = MemberId(member.id.value() << 60);
      if (member.has_started()) member.name.insert(0, "192.168.100.");
      if (member.report) member.report->profile.zone = "eu-central-1a";
    }
    const std::string table = MemberTable(health);
    for (const std::string& line : std::vector<std::string>(absl::StrSplit(table, '\n')))
      EXPECT_LE(cli::Width(line), 80u) << table;
    EXPECT_EQ(table.contains("3000000000000000"), letters == "VVu") << table;
  }
}

}  // namespace
}  // namespace kvorum::ctl
