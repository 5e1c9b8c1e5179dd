#include "store/settings/descriptors.h"

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/settings/settings.h"

namespace kvorum::settings {
namespace {

TEST(SettingText, AcceptsUsualSpellings) {
  const std::tuple<std::string_view, std::string_view, int64_t> rows[] = {
      {kQuota, "8589934592", int64_t{8} << 30},
      {kQuota, " 8 GiB\r\n", int64_t{8} << 30},
      {kQuota, "8gi", int64_t{8} << 30},
      {kQuota, "1.5G", 1'500'000'000},
      {kQuota, "Unlimited", -1},
      {kRetention, "1H", 3'600'000'000'000},
      {kRetention, "1000 revisions", -1000},
      {kRetention, "0", 0},
      {kVoters, "5", 5},
      {kPaused, "TRUE", 1}};
  for (const auto& [name, text, number] : rows)
    EXPECT_EQ(ParseSetting(name, text).value_or(-2), number) << text;
  EXPECT_EQ(ParseSettingName("--QUOTA_BACKEND_BYTES").value_or(""), kQuota);
  EXPECT_FALSE(ParseSettingName("").ok());
}

TEST(SettingText, RefusesWhatIsUnclear) {
  const std::pair<std::string_view, std::string_view> rows[] = {
      {kQuota, ""},        {kQuota, "0"},
      {kQuota, "8,5GB"},   {kQuota, "1.2.3G"},
      {kQuota, "-5"},      {kQuota, "99999999999T"},
      {kQuota, "8Gbit"},   {kRetention, "1000"},
      {kRetention, "-1h"}, {kRetention, "0revisions"},
      {kVoters, "16"},     {kVoters, "3x"},
      {kPaused, "maybe"},  {kRetention, "6M"}};
  for (const auto& [name, text] : rows) EXPECT_FALSE(ParseSetting(name, text).ok()) << name << " " << text;
}

TEST(SettingText, ReadsWhatItShows) {
  Random random(1);
  for (int i = 0; i < 1000; ++i) {
    const auto number = static_cast<int64_t>(1 + random.Below(100'000)) *
                        (random.OneIn(1, 2) ? 1'000'000 : 1 << random.Below(31));
    for (const auto& [name, value] :
         {std::pair(kQuota, number), {kRetention, -number}, {kRetention, number / 1000 * 1'000'000}})
      EXPECT_EQ(ParseSetting(name, Format(name, value)).value_or(-2), value) << Format(name, value);
  }
}

TEST(Descriptors, AreConsistent) {
  for (const Descriptor& setting : AllDescriptors()) {
    EXPECT_EQ(&DescriptorOf(setting.name), &setting);
    EXPECT_EQ(ParseSettingName(setting.alias.empty() ? setting.name : setting.alias).value_or(""),
              setting.name);
    EXPECT_EQ(setting.has_flag(), setting.origin != Origin::kDefault && setting.origin != Origin::kMembers)
        << setting.name;
  }
}

}  // namespace
}  // namespace kvorum::settings
