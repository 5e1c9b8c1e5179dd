#include "cmd/cli/output.h"

#include <utility>

#include "gtest/gtest.h"

namespace kvorum::cli {
namespace {

TEST(CliOutput, PrintsSizesAsGoDoes) {
  for (const auto& [bytes, text] :
       {std::pair<uint64_t, const char*>(9, "9 B"), std::pair<uint64_t, const char*>(999, "999 B"),
        std::pair<uint64_t, const char*>(20480, "20 kB"),
        std::pair<uint64_t, const char*>(2'097'152, "2.1 MB"),
        std::pair<uint64_t, const char*>(94'000'000'000, "94 GB")}) {
    EXPECT_EQ(HumanBytes(bytes), text);
  }
}

TEST(CliOutput, DrawsTables) {
  EXPECT_EQ(TableText({"hash", "total keys"}, {{"3ac02441", "5"}}, Border::kAscii),
            "+----------+------------+\n"
            "|   HASH   | TOTAL KEYS |\n"
            "+----------+------------+\n"
            "| 3ac02441 |          5 |\n"
            "+----------+------------+\n");
  EXPECT_EQ(TableText({"name"}, {{"ä"}, {"abcdef"}}, Border::kLines),
            "┌────────┐\n"
            "│  NAME  │\n"
            "├────────┤\n"
            "│      ä │\n"
            "│ abcdef │\n"
            "└────────┘\n");
}

TEST(CliOutput, FitsTablesIntoATerminal) {
  const std::vector<std::vector<std::string>> rows = {{"节点", "a long address"}, {"b", ""}};
  EXPECT_EQ(TableText({"name", "address"}, rows, Border::kAscii, 24),
            "NAME     节点\nADDRESS  a long address\n\nNAME     b\n");
  EXPECT_NE(TableText({"name", "address"}, rows, Border::kAscii, 25).find("| 节点 | a long address |"),
            std::string::npos);
}

TEST(CliOutput, WrapsBetweenWordsButNotInsideACommand) {
  EXPECT_EQ(Wrapped("  Then run `kvorumctl alarm disarm`. A lone ` is text", 16),
            "  Then run\n  `kvorumctl alarm disarm`.\n  A lone ` is\n  text");
  EXPECT_EQ(Wrapped("a  b ", 0), "a  b ");
  EXPECT_EQ(Wrapped("a  b ", 80), "a  b ");
}

}  // namespace
}  // namespace kvorum::cli
