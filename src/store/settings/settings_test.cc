#include "store/settings/settings.h"

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/settings/descriptors.h"

namespace kvorum::settings {
namespace {

TEST(Settings, SurviveTheirEncoding) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    const auto any = [&random] { return static_cast<int64_t>(random.Below(UINT64_MAX)); };
    Settings settings{.version = random.Below(UINT64_MAX)};
    settings.Set("of-a-later-release", {.number = any()});
    for (const Descriptor& setting : AllDescriptors()) {
      const std::string_view name = setting.name;
      Value value{.number = any(), .is_by_command = random.OneIn(1, 2)};
      if (random.OneIn(1, 2)) value.flag = any();
      if (random.OneIn(1, 2)) settings.Set(name, value);
    }
    const std::string encoded = Encode(settings);
    EXPECT_EQ(Decode(encoded), settings) << seed;
    EXPECT_EQ(Decode(encoded.substr(0, encoded.size() - 1)), std::nullopt) << seed;
  }
}

TEST(Settings, TheLeaderCannotUndoAConcurrentCommand) {
  const Settings first = Apply({}, ChangeOf(kQuota, {.number = 1}));
  Settings by_leader = first;
  ++by_leader.version;
  by_leader.Set(kVoters, {.number = 5});
  EXPECT_EQ(Apply(first, by_leader), by_leader);
  EXPECT_EQ(Apply({}, by_leader), by_leader) << "a member that has skipped the earlier entries";

  const Settings commanded = Apply(first, ChangeOf(kQuota, {.number = 2, .is_by_command = true}));
  EXPECT_EQ(commanded.Number(kQuota), 2);
  EXPECT_EQ(Apply(commanded, by_leader), commanded);
}

TEST(Settings, AreShownExactly) {
  EXPECT_EQ(Format(kQuota, int64_t{8} << 30), "8GiB");
  EXPECT_EQ(Format(kQuota, 16'000'000), "16MB");
  EXPECT_EQ(Format(kQuota, 16'000'001), "16000001");
  EXPECT_EQ(Format(kQuota, kUnlimited), "unlimited");
  EXPECT_EQ(Format(kRetention, -1000), "1000 revisions");
  EXPECT_EQ(Format(kRetention, 90'000'000'000), "1m30s");
  EXPECT_EQ(Format(kVoters, kAsManyAsFit), "auto");
}

}  // namespace
}  // namespace kvorum::settings
