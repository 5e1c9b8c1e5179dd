#include "node/health/cluster_settings.h"

#include "base/random.h"
#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::health {
namespace {

using settings::kPeerEncryption;
using settings::kQuota;
using settings::kVoters;

/// A ClusterFromLetters with autopilot. Each digit is one member's quota and --voters; 0 is a member of etcd.
ClusterHealth WithFlags(std::string_view letters, std::string_view digits) {
  ClusterHealth health = testing::ClusterFromLetters(letters);
  health.abilities_in_use.emplace(cluster::kAutopilot);
  for (size_t i = 0; i < digits.size(); ++i) {
    MemberHealth& member = health.members[i];
    member.client_urls = {"http://" + member.name};
    const auto flag = static_cast<uint32_t>(digits[i] - '0');
    if (member.report)
      member.report->profile = {
          .voters = flag, .are_voters_given = flag != 3, .quota_bytes = flag, .is_reported = true};
    if (flag != 0) continue;
    member.report.reset();
    member.versions->kvorum.clear();
  }
  health.local.report = *health.members[0].report;
  return health;
}

/// Applies the leader's decision on every member.
bool Decide(ClusterHealth& health) {
  const std::optional<settings::Settings> change = DecideSettings(health);
  if (change) health.settings = settings::Apply(health.settings, *change);
  for (MemberHealth& member : health.members) {
    if (member.report) member.report->settings = health.settings;
  }
  return change.has_value();
}

ClusterHealth After(const ClusterHealth& before, std::string_view letters, std::string_view digits) {
  ClusterHealth health = WithFlags(letters, digits);
  health.settings = before.settings;
  Decide(health);
  return health;
}

TEST(ClusterSettings, OneMembersFlagHasNoEffect) {
  const struct {
    std::string_view letters;
    std::string_view digits;
    std::optional<int64_t> in_force;
  } rows[] = {{"VVV", "188", 8},    {"VVV", "811", 1}, {"VVVL", "8881", 8},          {"VVd", "888", 8},
              {"VVV", "123", 1},    {"VVV", "100", 1}, {"VVd", "188", std::nullopt}, {"VLL", "188", 1},
              {"VVVLL", "55333", 5}};
  for (const auto& row : rows) {
    ClusterHealth health = WithFlags(row.letters, row.digits);
    EXPECT_EQ(SettingInForce(health, kQuota), row.in_force) << row.letters << " " << row.digits;
  }
  const ClusterHealth agreed = After({}, "VVV", "888");
  for (const auto& [letters, digits] :
       {std::pair("VVV", "188"), {"VVd", "188"}, {"VLL", "188"}, {"VVV", "128"}, {"VVd", "123"}})
    EXPECT_EQ(After(agreed, letters, digits).settings.values, agreed.settings.values)
        << letters << " " << digits;
}

TEST(ClusterSettings, ACommandHoldsUntilTheFlagsChange) {
  ClusterHealth health = After({}, "VVV", "222");
  health.settings = settings::Apply(
      health.settings, settings::ChangeOf(kQuota, {.number = 9, .is_by_command = true, .flag = 2}));
  for (const char* digits : {"222", "422"})
    EXPECT_EQ(After(health, "VVV", digits).settings.Number(kQuota), 9) << digits;
  EXPECT_EQ(*After(health, "VVV", "442").settings.Find(kQuota), (settings::Value{.number = 4, .flag = 4}));
}

// The flag 2 stands for an absent flag, and 9 for what a command sets.
TEST(ClusterSettings, CommandsAndRollingRestartsNeverSurprise) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    std::string flags = "444";
    ClusterHealth health = After({}, "VVV", flags);
    char agreed = '4';
    bool is_commanded = false;
    for (int step = 0; step < 40; ++step) {
      if (random.OneIn(1, 8)) {
        settings::Value& value = health.settings.values[std::string(kQuota)];
        value = {.number = 9, .is_by_command = true, .flag = value.flag};
        is_commanded = true;
      }
      flags[random.Below(3)] = "2456"[random.Below(4)];
      const settings::Settings recorded = health.settings;
      health = WithFlags("VVV", flags);
      health.settings = recorded;
      for (MemberHealth& member : health.members) {
        if (member.report->profile.quota_bytes == 2)
          member.report->profile.absent_flags = {std::string(kQuota)};
      }
      Decide(health);
      ASSERT_FALSE(Decide(health));

      for (const char flag : flags) {
        if (std::ranges::count(flags, flag) > 1 && std::exchange(agreed, flag) != flag && flag != '2')
          is_commanded = false;
      }
      if (!is_commanded && !flags.contains(agreed)) agreed = 0;
      ASSERT_EQ(SettingInForce(health, kQuota), is_commanded ? 9 : (agreed != 0 ? agreed : flags[0]) - '0')
          << seed << " " << flags;
    }
  }
}

TEST(ClusterSettings, OutdatedReportsChangeNothing) {
  ClusterHealth health = WithFlags("VVV", "222");
  health.settings = After({}, "VVV", "442").settings;
  health.members[1].is_outdated = health.members[2].is_outdated = true;
  EXPECT_EQ(SettingInForce(health, kQuota), 4);
}

TEST(ClusterSettings, AClusterKeepsItsVotersWithoutTheFlag) {
  const ClusterHealth five = After({}, "VVVVV", "33333");
  EXPECT_EQ(five.wanted_voters(), 5U);
  ClusterHealth asked = five;
  for (MemberHealth& member : asked.members) member.report->profile.are_voters_given = true;
  Decide(asked);
  EXPECT_EQ(asked.wanted_voters(), 3U);
  EXPECT_EQ(After(After({}, "VLL", "111"), "VLL", "333").wanted_voters(), 3U);
}

TEST(ClusterSettings, MostStandbysCanAddVotersButChangeNothingElse) {
  const ClusterHealth single = After({}, "V", "1");
  EXPECT_EQ(After(single, "VL", "15").wanted_voters(), 1U);
  const ClusterHealth grown = After(single, "VLL", "155");
  EXPECT_EQ(grown.wanted_voters(), 5U);
  EXPECT_EQ(SettingInForce(grown, kQuota), 1);
  EXPECT_EQ(After(After({}, "VVV", "333"), "VVVLLLL", "3331111").wanted_voters(), 3U);
}

TEST(ClusterSettings, OnlyTheVotersAreRecordedInAMixedCluster) {
  ClusterHealth health = WithFlags("VVV", "555");
  health.members[2].report->profile.quota_bytes = 0;
  ASSERT_TRUE(Decide(health));
  EXPECT_EQ(health.settings.values.size(), 1U);
  EXPECT_EQ(health.settings.Number(kVoters), 5);
  EXPECT_FALSE(Decide(health));
}

TEST(ClusterSettings, MembersThatSkippedEntriesGetThemAgain) {
  const ClusterHealth complete = After({}, "VVV", "222");
  for (const size_t skipper : {0, 1}) {
    ClusterHealth health = complete;
    health.members[skipper].report->settings = {};
    health.settings = health.members[0].report->settings;
    const std::optional<settings::Settings> change = DecideSettings(health);
    ASSERT_TRUE(change);
    EXPECT_EQ(settings::Apply({}, *change), settings::Apply(complete.settings, *change));
    EXPECT_EQ(change->values, complete.settings.values);
  }
}

TEST(ClusterSettings, EncryptionNeedsEveryMemberAndSurvivesTheirSilence) {
  ClusterHealth health = WithFlags("VVVu", "222");
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(SettingInForce(health, kPeerEncryption), 0);
    health.members[i].versions->abilities.emplace(cluster::kPeerEncryption);
  }
  EXPECT_EQ(SettingInForce(health, kPeerEncryption), 1) << "although no member record has the capability";
  ClusterHealth restarted = health;
  restarted.members[2].answers = false;
  restarted.members[2].versions.reset();
  EXPECT_EQ(SettingInForce(restarted, kPeerEncryption), std::nullopt);
  Decide(health);
  health.members[2].answers = false;
  EXPECT_EQ(SettingInForce(health, kPeerEncryption), 1);
}

TEST(ClusterSettings, AStaleMemberRecordDoesNotTurnEncryptionOnAgain) {
  ClusterHealth health = WithFlags("VVV", "222");
  for (MemberHealth& member : health.members) {
    member.abilities.emplace(cluster::kPeerEncryption);
    if (member.name != "m3") member.versions->abilities = member.abilities;
  }
  ASSERT_TRUE(Decide(health));
  health.members[2].is_outdated = true;
  EXPECT_FALSE(Decide(health));
  health.members[2].versions.reset();
  EXPECT_FALSE(Decide(health));
  EXPECT_EQ(SettingInForce(health, kPeerEncryption), 0);
}

TEST(ClusterSettings, NoChangeOfVotersCanUndoAnAgreement) {
  for (uint64_t seed = 0; seed < 2000; ++seed) {
    Random random(seed);
    std::string digits;
    for (uint64_t count = 1 + random.Below(7); count > 0; --count) digits += "157"[random.Below(3)];
    ClusterHealth health;
    std::optional<int64_t> first;
    for (int round = 0; round < 5; ++round) {
      std::string letters = "V";
      while (letters.size() < digits.size()) letters += "VL"[random.Below(2)];
      health = After(health, letters, digits);
      ASSERT_FALSE(Decide(health)) << "one entry is enough: " << letters << " " << digits;
      const settings::Value* const quota = health.settings.Find(kQuota);
      if (quota == nullptr) continue;
      ASSERT_EQ(first.emplace(first.value_or(quota->number)), quota->number) << letters << " " << digits;
    }
  }
}

}  // namespace
}  // namespace kvorum::health
