#include "cmd/kvorumctl/shadow_report.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

using ::testing::HasSubstr;

TEST(CtlShadowReport, PassesOnlyWithCurrentEvidence) {
  const struct {
    bool is_following;
    uint64_t comparisons;
    uint64_t skipped_in_a_row;
    uint64_t differences;
    std::string verdict;
  } rows[] = {{true, 1, 4, 0, "PASSED"},       {true, 0, 0, 0, "NO EVIDENCE YET"},
              {true, 1, 5, 0, "NOT COMPARED"}, {false, 1, 0, 0, "NOT FOLLOWING"},
              {true, 1, 0, 1, "FAILED"},       {false, 1, 5, 1, "FAILED"}};
  for (const auto& row : rows) {
    ShadowFacts facts;
    facts.is_following = row.is_following;
    facts.record.set_comparisons(row.comparisons);
    facts.record.set_skipped_in_a_row(row.skipped_in_a_row);
    facts.record.set_differences(row.differences);
    EXPECT_THAT(ShadowReportText(facts), HasSubstr("\n" + row.verdict));
    EXPECT_EQ(facts.has_passed(), row.verdict == "PASSED");
  }
}

TEST(CtlShadowReport, AdviceDependsOnThePatchRelease) {
  for (const auto& [release, expected] : {std::pair("3.5.27", "older-clients: true,latest patch release,"),
                                          {"3.5.28", "json-error-field: true,latest patch release,"},
                                          {"3.5.35", "json-error-field: true,"},
                                          {"3.6.11", ""}}) {
    ShadowFacts facts;
    facts.has_authentication = true;
    facts.health.members.emplace_back().versions = {.server = release};
    std::string found;
    for (const std::string advice :
         {"older-clients: true", "json-error-field: true", "latest patch release"}) {
      if (ShadowReportText(facts).contains(advice)) found += advice + ",";
    }
    EXPECT_EQ(found, expected) << release;
  }
}

}  // namespace
}  // namespace kvorum::ctl
