#include "cmd/cli/pair_text.h"

#include <map>
#include <sstream>

#include "cmd/cli/exit.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::cli {
namespace {

using ::testing::HasSubstr;
using Pairs = std::map<std::string, std::string>;

absl::StatusOr<Pairs> Read(const std::string& text) {
  std::istringstream in(text);
  Pairs pairs;
  const absl::Status status = ReadPairs(in, [&](std::string key, std::string value) {
    pairs[std::move(key)] = std::move(value);
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return pairs;
}

TEST(PairText, ComesBackWhole) {
  const Pairs pairs = {{"a", "1"},
                       {"b\n\"", "two\nlines: # <no comment> 'x' \u2028 ä"},
                       {std::string("\0\xff", 2), std::string("\x80\0", 2)},
                       {"empty", ""},
                       {"no", "yes"}};
  std::string json;
  std::string yaml;
  for (const auto& [key, value] : pairs) {
    json += PairJson(key, value);
    yaml += PairYaml(key, value);
  }
  EXPECT_EQ(*Read(json), pairs);
  EXPECT_EQ(*Read(yaml), pairs);
}

TEST(PairText, TakesWhatPeopleWrite) {
  EXPECT_EQ(*Read("\r\n{\"value\": \"1\", \"key\":\"a\", \"version\": 3}\r\n\r\n"), (Pairs{{"a", "1"}}));
  EXPECT_EQ(*Read("- key: a\n  value: text of mine\n- {key: b, value: '2'}\n"),
            (Pairs{{"a", "text of mine"}, {"b", "2"}}));
  EXPECT_EQ(*Read(""), Pairs());
}

TEST(PairText, NamesTheLineOfAnError) {
  const std::pair<const char*, const char*> rows[] = {
      {"{\"key\":\"a\",\"value\":\"\"}\n{\"key\":\"b\"}\n", "line 2: \"value\" is missing"},
      {"{\"key\":\"a\",\"value\":1}", "line 1: \"value\" is not a string"},
      {"{\"key\":\"a\",\"value_base64\":\"?\"}", "line 1: \"value_base64\" is not valid base64"},
      {"- key: a\n  value: 1\n", "\"value\" is not a string"},
      {"just words", "neither JSON objects nor a YAML list"},
  };
  for (const auto& [text, error] : rows) {
    const absl::Status status = Read(text).status();
    EXPECT_THAT(ErrorText(status), HasSubstr(error));
    EXPECT_EQ(ExitStatusOf(status), kExitInvalidInput);
  }
}

}  // namespace
}  // namespace kvorum::cli
