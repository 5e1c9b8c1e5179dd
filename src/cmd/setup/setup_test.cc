#include "cmd/setup/setup.h"

#include "base/random.h"
#include "base/shell_word.h"
#include "base/testing/fault_env.h"
#include "base/testing/temp_directory.h"
#include "cmd/setup/machine.h"
#include "cmd/setup/member_config.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::setup {
namespace {

using ::testing::HasSubstr;

TEST(Machine, IsCanonicalAndSafeForShellsAndFileNames) {
  const std::vector<std::string> pieces = {"a", "Z", "10", "0", "fd00", ".", ".", ":", "::",   "[",      "]",
                                           "-", "_", " ",  "/", "$",    "'", "%", ",", {'\0'}, "10.0.0."};
  Random random(1);
  int accepted = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string text;
    for (uint64_t count = random.Below(6); count > 0; --count) text += pieces[random.Below(pieces.size())];
    const absl::StatusOr<std::string> machine = ParseMachine(text);
    if (!machine.ok()) continue;
    ++accepted;
    ASSERT_EQ(ShellWord(*machine), *machine);
    ASSERT_EQ(machine->find_first_of("/,"), std::string::npos) << text;
    ASSERT_FALSE(machine->starts_with('-') || machine->starts_with('.')) << text;
    const absl::StatusOr<MemberConfig> config = MemberConfig::Parse(MemberConfig::Create({*machine}).text());
    ASSERT_TRUE(config.ok()) << text;
    ASSERT_EQ(config->machines(), std::vector{*machine});
  }
  EXPECT_GT(accepted, 500);
}

TEST(MemberConfig, ChangesOnlyItsOwnLine) {
  absl::StatusOr<MemberConfig> config = MemberConfig::Parse("# join: a\r\njoin: 10.0.0.1\r\nzone: b");
  ASSERT_TRUE(config.ok());
  ASSERT_TRUE(config->SetMachines({"10.0.0.2"}).ok());
  ASSERT_TRUE(config->SetArchive("/a").ok());
  EXPECT_EQ(config->text(), "# join: a\r\njoin: \"10.0.0.2\"\nzone: b\narchive: \"/a\"\n");
  config = MemberConfig::Parse("join: >\n  10.0.0.1\n# mine\nzone: b");
  ASSERT_TRUE(config.ok() && config->SetMachines({"10.0.0.2"}).ok());
  EXPECT_EQ(config->text(), "join: \"10.0.0.2\"\n# mine\nzone: b");
}

TEST(MemberConfig, RefusesToChangeASettingWithoutALineOfItsOwn) {
  for (const char* const text : {"{join: 10.0.0.1, zone: b}", " join: 10.0.0.1\n zone: b\n"}) {
    absl::StatusOr<MemberConfig> config = MemberConfig::Parse(text);
    ASSERT_TRUE(config.ok());
    EXPECT_THAT(std::string(config->SetMachines({"10.0.0.2"}).message()), HasSubstr("a line of its own"));
    EXPECT_EQ(config->text(), text);
  }
}

TEST(MemberConfig, GivesFiveMachinesFiveVoters) {
  EXPECT_THAT(MemberConfig::Create({"a", "b", "c", "d", "e"}).text(), HasSubstr("\nvoters: 5\n"));
  EXPECT_THAT(MemberConfig::Create({"a", "b", "c", "d"}).text(), ::testing::Not(HasSubstr("voters")));
}

TEST(SetUp, IsCompletedAfterACrashAtEachFileAndKeepsItsSecrets) {
  const Request request{.folder = "/site", .absolute_folder = "/site", .name = "site", .machines = {"a"}};
  const kvorum::testing::TempDirectory home;
  const cli::Contexts contexts({"HOME=" + home.path()});
  kvorum::testing::FaultEnv env;
  std::map<std::string, std::string> kept;
  uint64_t renames = 0;
  for (;;) {
    env.FailNth(kvorum::testing::FaultEnv::Op::kRename, renames, absl::InternalError("stopped"));
    const absl::StatusOr<Outcome> outcome = setup::SetUp(request, env, contexts);
    env.Crash(kvorum::testing::FaultEnv::KeepEverything());
    const size_t known = kept.size();
    for (const char* const path :
         {"/site/ca.key", "/site/ca.pem", "/site/join.secret", "/site/root.password", "/site/setup.id"}) {
      if (!env.Exists(path).value_or(false)) continue;
      ASSERT_EQ(kept.emplace(path, env.Get(path)).first->second, env.Get(path)) << path;
    }
    if (outcome.ok()) break;
    ASSERT_EQ(outcome.status().message(), "stopped");
    // The next run skips a secret that exists, and so gets one file further by itself.
    if (kept.size() == known) ++renames;
  }
  EXPECT_GT(renames, 5);
  EXPECT_THAT(env.Get("/site/machines/a.sh"), HasSubstr(env.Get("/site/machines/a.key")));
}

}  // namespace
}  // namespace kvorum::setup
