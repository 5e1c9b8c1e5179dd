#include "cmd/cli/shell_line.h"

#include "base/shell_word.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"

namespace kvorum::cli {
namespace {

using ::testing::ElementsAre;

TEST(ShellLine, HasTheWordsThatAShellSees) {
  EXPECT_THAT(ShellLine(R"(get  a\ b 'c d'"e\"\f" '' "open q)").words(),
              ElementsAre("get", "a b", R"(c de"\f)", "", "open q"));
  EXPECT_THAT(ShellLine("get ").words(), ElementsAre("get", ""));
}

RC_GTEST_PROP(ShellLine, GoesOnWithTheSameWordInAnyQuotes, ()) {
  const std::string typed = *rc::gen::element<std::string>("x a", "x 'a", "x \"a", "x 'a'");
  const std::string rest =
      *rc::gen::container<std::string>(rc::gen::elementOf(std::string(R"( '"\$`!*;b/)")));
  const std::vector<std::string> expected = {"x", "a" + rest};
  RC_ASSERT(ShellLine(typed + ShellLine(typed).Continue(rest)).words() == expected);
  RC_ASSERT(ShellLine("x " + ShellWord("a" + rest)).words() == expected);
}

TEST(ShellWord, EscapesWhatCannotBeSeen) {
  EXPECT_EQ(ShellWord("http://a:1,b"), "http://a:1,b");
  EXPECT_EQ(ShellWord(""), "''");
  EXPECT_EQ(ShellWord("a\x1b'1"), R"($'a\033\0471')");
}

}  // namespace
}  // namespace kvorum::cli
