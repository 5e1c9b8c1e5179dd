#include "cmd/kvorumctl/help.h"

#include "cmd/kvorumctl/commands.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(KvorumctlHelp, ListsEveryCommandExceptTheHooksOfTheChart) {
  const std::string overview = Overview("kvorumctl");
  for (const Command& command : Commands()) {
    const bool is_listed = overview.contains("\n  " + std::string(command.name) + " ");
    EXPECT_EQ(is_listed, !command.name.starts_with("pod ")) << command.name;
  }
  EXPECT_THAT(overview, Not(HasSubstr("Helm")));
}

TEST(KvorumctlHelp, ListsTheSettingsWithTheirValues) {
  std::vector<std::string> words = {"settings"};
  EXPECT_THAT(
      CommandHelp("kvorumctl", *FindCommand("kvorumctl", &words).value().command),
      HasSubstr("  voters: how many members autopilot makes voters\n      a number from 1 to 15, or auto\n"));
}

TEST(KvorumctlHelp, HiddenCommandsAreStillFound) {
  for (const char* hook : {"await-stop", "make-secrets", "note-founding"}) {
    std::vector<std::string> words = {"pod", hook};
    EXPECT_NE(FindCommand("kvorumctl", &words).value().command, nullptr) << hook;
  }
}

}  // namespace
}  // namespace kvorum::ctl
