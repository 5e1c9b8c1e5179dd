#include "cmd/kvorumctl/txn_text.h"

#include "cmd/cli/exit.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(KvorumctlTxnText, SplitsWordsAsEtcdctl) {
  EXPECT_THAT(*WordsOf(R"(put  "a \"b\"\x41" 'c\n d' e"f)"),
              ElementsAre("put", "a \"b\"A", "c\\n d", "e\"f"));
  EXPECT_THAT(*WordsOf(""), ElementsAre());
  for (const char* bad : {"put \"a", "put 'a", R"(put "\q")"}) EXPECT_FALSE(WordsOf(bad).ok()) << bad;
}

TEST(KvorumctlTxnText, AHexEscapeHasTwoDigits) {
  EXPECT_THAT(*WordsOf(R"("id\x00a" "\\x41\x4142\101\u00e4f")"),
              ElementsAre(std::string("id\0a", 4), "\\x41A42A\u00e4f"));
  for (const char* bad : {R"("\x4")", R"("\x4g")", R"("\xg4")", R"("\x\x41")"})
    EXPECT_FALSE(WordsOf(bad).ok()) << bad;
}

TEST(KvorumctlTxnText, RefusesLeftoverInput) {
  EXPECT_THAT(cli::ErrorText(CompareFrom(R"(val("a") = "1" && val("b") = "2")").status()),
              HasSubstr("its own line"));
  for (const char* bad : {R"(put k {"port": 80})", "get a b c", "del k --help", "get k -o raw"})
    EXPECT_FALSE(OperationFrom(bad).ok()) << bad;
}

TEST(KvorumctlTxnText, ReadsComparisons) {
  const auto revision = CompareFrom(R"(mod("key 1") > "12")");
  ASSERT_TRUE(revision.ok()) << revision.status();
  EXPECT_EQ(revision->ShortDebugString(), R"(result: GREATER target: MOD key: "key 1" mod_revision: 12)");
  EXPECT_EQ(CompareFrom(R"(val("k")   !=   "v")")->ShortDebugString(),
            R"(result: NOT_EQUAL target: VALUE key: "k" value: "v")");
  EXPECT_EQ(CompareFrom(R"(lease("k") = "1f")")->lease(), 0x1f);

  const std::pair<const char*, const char*> bad[] = {
      {"foo", "malformed comparison: foo"},          {R"(mod("k" > "1")", "malformed comparison"},
      {R"(mod("k") > 1)", "malformed comparison"},   {R"(mod("k") ~ "1")", "unknown operator ~"},
      {R"(size("k") = "1")", "unknown target size"}, {R"(ver("k") = "x")", "invalid txn compare request"},
  };
  for (const auto& [line, text] : bad) {
    const absl::Status error = CompareFrom(line).status();
    EXPECT_THAT(cli::ErrorText(error), HasSubstr(text));
    EXPECT_EQ(cli::ExitStatusOf(error), cli::kExitInvalidInput);
  }
}

TEST(KvorumctlTxnText, ReadsOperationsWithTheirFlags) {
  EXPECT_EQ(OperationFrom("get a --prefix --limit 3")->ShortDebugString(),
            R"(request_range { key: "a" range_end: "b" limit: 3 })");
  EXPECT_EQ(OperationFrom(R"(put a "x y" --lease=1f)")->ShortDebugString(),
            R"(request_put { key: "a" value: "x y" lease: 31 })");
  EXPECT_EQ(OperationFrom("del '' --from-key")->ShortDebugString(),
            R"(request_delete_range { key: "\000" range_end: "\000" })");
  for (const char* bad : {"get", "post a b", "get a --no-such-flag"}) {
    EXPECT_EQ(cli::ExitStatusOf(OperationFrom(bad).status()), cli::kExitInvalidInput) << bad;
  }
}

}  // namespace
}  // namespace kvorum::ctl
