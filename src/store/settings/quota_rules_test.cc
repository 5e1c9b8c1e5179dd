#include "store/settings/quota_rules.h"

#include <map>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/settings/descriptors.h"

namespace kvorum::settings {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(QuotaRules, AMalformedPatternIsExplained) {
  for (const char* pattern : {"/registry/*/", "*/", "user:", "/a/*/*/b", "/a b/", "/ключ/"})
    EXPECT_TRUE(CheckPattern(pattern).ok()) << pattern;
  const std::map<std::string, std::string> causes = {{"", "empty"},
                                                     {"/a/*", "ends with *"},
                                                     {"*", "ends with *"},
                                                     {"/a*", "whole segment"},
                                                     {"/a/**/", "whole segment"},
                                                     {"/*b/", "whole segment"},
                                                     {"/a/\r", "control"},
                                                     {"/\xff/", "UTF-8"},
                                                     {"/a/ ", "space"},
                                                     {std::string(kMaxPatternBytes + 1, 'a'), "longer"}};
  for (const auto& [pattern, cause] : causes)
    EXPECT_THAT(std::string(CheckPattern(pattern).message()), HasSubstr(cause)) << pattern;
}

TEST(QuotaRules, KeyCountsAreReadAsPeopleWriteThem) {
  for (const char* text : {"2000000", "2,000,000", "2_000_000", "2 000 000", "2000k", "2M", "2.0m"})
    EXPECT_EQ(kKeyCountSyntax.parse(text), 2'000'000) << text;
  EXPECT_EQ(kKeyCountSyntax.parse("Unlimited"), kUnlimited);
  for (const char* text :
       {"", "0", "-5", "1,5", "1,5k", ",000", "1.5", "1GiB", "5b", "many", "99999999999999999999"})
    EXPECT_FALSE(ParseValue(kKeyCountSyntax, "--keys", text).ok()) << text;
}

TEST(QuotaRules, AChangeKeepsTheOtherLimitAndADeletionLeavesNothing) {
  const Settings plain = ChangeOf(kQuota, {.number = 1});
  Settings now = Apply(plain, ChangeOf({.pattern = "/a/", .bytes = 10, .keys = 20}));
  now = *Decode(Encode(Apply(now, ChangeOf({.pattern = "/a/", .keys = kUnlimited}))));
  EXPECT_THAT(QuotaRulesIn(now), ElementsAre(QuotaRule{.pattern = "/a/", .bytes = 10, .keys = kUnlimited}));
  EXPECT_EQ(WithoutQuotaRules(now).values, plain.values);
  now = Apply(now, DeletionOf("/a/"));
  EXPECT_THAT(QuotaRulesIn(now), ElementsAre());
  DropDeletedQuotaRules(now);
  EXPECT_EQ(now.values, plain.values);
}

}  // namespace
}  // namespace kvorum::settings
