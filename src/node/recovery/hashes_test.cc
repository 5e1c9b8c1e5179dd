#include "node/recovery/hashes.h"

#include "absl/strings/ascii.h"
#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::recovery {
namespace {

TEST(Verdicts, OnlyAMajorityOfVotersWithDataOfTheirOwnDecides) {
  const struct {
    std::string_view picture;
    std::string_view hashes;   // this member's first; a capital is a copy's
    std::string_view verdict;  // outvoted, backed, confirmed
  } cases[] = {
      {"VVV", "a", ""},     {"VVV", "aaa", "bc"},    {"VVV", "abb", "o"}, {"VVV", "aab", "bc"},
      {"VVV", "abc", ""},   {"VVd", "ab", ""},       {"VV", "ab", ""},    {"VVLL", "abbb", ""},
      {"VVVdd", "abb", ""}, {"VVVVV", "aabbb", "o"}, {"VVV", "abB", ""},  {"VVV", "aAb", ""},
      {"VVd", "Aa", ""},    {"VVV", "AAa", "c"},     {"VVV", "Abb", "o"}, {"VVVVd", "Aaaa", "bc"},
      {"LV", "ab", ""},     {"LLV", "aab", ""},      {"LLV", "abb", "o"},
  };
  for (const auto& row : cases) {
    health::ClusterHealth health = health::testing::ClusterFromLetters(row.picture);
    for (size_t i = 0; i < row.hashes.size(); ++i) {
      health::Report& report = *health.members[i].report;
      report.digests = {{6, 'x'}, {7, static_cast<uint8_t>(absl::ascii_tolower(row.hashes[i]))}, {8, 'y'}};
      report.integrity.is_copy = absl::ascii_isupper(row.hashes[i]);
    }
    const DigestVerdict verdict = JudgeDigest(health, {7, 'a'});
    EXPECT_EQ(std::string(verdict.is_outvoted, 'o')
                  .append(verdict.is_backed, 'b')
                  .append(verdict.is_confirmed, 'c'),
              row.verdict)
        << row.picture << " " << row.hashes;
  }
}

TEST(Verdicts, OnlyARepeatedMismatchHasConsequences) {
  using enum DigestAction;
  const std::pair<DigestRound, DigestAction> rows[] = {
      {{.is_second = true}, kServe},
      {{.is_outvoted = true}, kCompareAgain},
      {{.needs_alarm = true}, kCompareAgain},
      {{.needs_alarm = true, .is_second = true}, kRaiseAlarm},
      {{.is_outvoted = true, .needs_alarm = true, .is_second = true}, kResync},
  };
  for (const auto& row : rows) EXPECT_EQ(JudgeRound(row.first), row.second) << &row - rows;
}

TEST(KvVerdict, NeedsAQuorumToBlameAMember) {
  const auto judge = [](std::string_view letters) {
    std::map<MemberId, uint32_t> hashes;
    for (size_t i = 0; i < letters.size(); ++i) {
      if (letters[i] != '?') hashes[MemberId(i + 1)] = static_cast<unsigned char>(letters[i]);
    }
    const KvVerdict verdict =
        JudgeKvHashes(health::testing::ClusterFromLetters(std::string(letters.size(), 'V')), hashes);
    std::string text = verdict.is_undecided ? "undecided" : "";
    for (const MemberId id : verdict.outvoted) text += std::to_string(id.value());
    return text;
  };
  for (const auto& [letters, expected] : {std::pair("aaa", ""),
                                          {"a??", ""},
                                          {"baa", "1"},
                                          {"aab", "3"},
                                          {"aaabc", "45"},
                                          {"ab?", "undecided"},
                                          {"abc", "undecided"},
                                          {"ab", "undecided"}})
    EXPECT_EQ(judge(letters), expected) << letters;
}

}  // namespace
}  // namespace kvorum::recovery
