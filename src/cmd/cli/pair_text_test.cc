#include "cmd/cli/pair_text.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cmd/cli/exit.h"
#include "cmd/cli/pair_reader.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"

namespace kvorum::cli {
namespace {

using ::testing::HasSubstr;
using namespace std::string_literals;
using Pairs = std::vector<Pair>;

/// From a file that comes `step` bytes at a time.
absl::StatusOr<Pairs> Read(std::string_view text, size_t step = 3, const PairOptions& options = {}) {
  Pairs pairs;
  const auto read = [&]() -> absl::StatusOr<std::string_view> {
    return std::exchange(text, text.substr(std::min(step, text.size()))).substr(0, step);
  };
  absl::Status status = ReadPairs(read, options, [&](Pair pair, int64_t) {
    pairs.push_back(std::move(pair));
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return pairs;
}

rc::Gen<std::string> AnyBytes() {
  const auto piece =
      rc::gen::element<std::string>("a", " ", "\n", "\r", "\t", "\0"s, "\x7f", "\"", "\\", "'", "#", ": ",
                                    "- ", "---", "null", "~", "ä", "\u0085", "\u009b", "\u00a0", "\u2028",
                                    "\ufeff", "\ufffd", "\ufffe", "\uffff", "😀", "\x1b", "\b", "\f", "YQ==");
  const auto text = rc::gen::map(rc::gen::container<std::vector<std::string>>(piece),
                                 [](const auto& pieces) { return fmt::format("{}", fmt::join(pieces, "")); });
  return rc::gen::oneOf(text, rc::gen::arbitrary<std::string>());
}

RC_GTEST_PROP(PairText, ComesBackWhole, ()) {
  Pairs pairs(*rc::gen::inRange<size_t>(0, 5));
  std::string json;
  std::string yaml;
  for (Pair& pair : pairs) {
    pair = {*rc::gen::nonEmpty(AnyBytes()), *AnyBytes(), *rc::gen::element<int64_t>(0, 0x10, -5, INT64_MAX)};
    if (pair.lease != 0) pair.ttl = *rc::gen::inRange(0, 100);
    json += PairJson(pair);
    yaml += PairYaml(pair);
  }
  const size_t step = *rc::gen::element(1, 2, 7, 1 << 16);
  RC_ASSERT(Read(json, step).value_or(Pairs(9)) == pairs);
  RC_ASSERT(Read(yaml, step).value_or(Pairs(9)) == pairs);
}

TEST(PairText, TakesWhatPeopleHave) {
  for (
      const std::string& text : {
          "\r\n{\"value\": \"1\", \"key\":\"a\", \"version\": 3}\r\r{\"Key\":\"b\",\"VALUE\":\"ä😀\"}"s,
          "{\n  \"key\": \"a\",\n  \"value\": \"1\"\n}\n{\n  \"key\": \"b\",\n  \"value\": \"ä\\ud83d\\ude00\"\n}\n"s,
          R"([{"key":"a","value":"1"},{"key":"b","value":"ä😀"},])"s,
          "\ufeff{\"key\":\"a\",\"value\":\"1\"}\n\ufeff{\"key\":\"b\",\"value\":\"ä😀\"}\n"s,
          "# keys\n---\n- key: a\n  value: 1\n---\n---\nkey: b\nvalue: ä😀\n...\n"s,
          "[{key: a, value: '1'}, {key: b, value: !!binary w6Twn5iA}]"s,
          "- &first {key: a, value: &one '1'}\n- <<: *first\n  key: b\n  value: ä😀\n"s,
          R"({"header":{"revision":3},"kvs":[{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"MQ=="},)"
          R"({"value":"w6Twn5iA","key":"Yg=="}],"count":2})"s,
          R"({"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"MQ=="})"
          R"({"key":"b","value":"ä😀","create_revision":3,"mod_revision":3,"version":1})"s,
          R"([{"key":"a","flags":0,"value":"MQ=="},{"key":"b","flags":0,"value":"w6Twn5iA"}])"s,
      }) {
    const absl::StatusOr<Pairs> pairs = Read(text);
    EXPECT_EQ(pairs.value_or(Pairs()), (Pairs{{"a", "1"}, {"b", "ä😀"}})) << text << "\n" << pairs.status();
  }
  for (const char* empty : {"", " \n", "[]", "# nothing\n", R"({"header":{"revision":1}})"})
    EXPECT_EQ(*Read(empty), Pairs());
}

TEST(PairText, TellsTextFromBase64OrAsks) {
  EXPECT_EQ(
      *Read(R"({"key":"test","value":"true","create_revision":2,"mod_revision":2,"version":1,"lease":"10"})"),
      (Pairs{{"test", "true", 16}}));
  const std::string sorted =
      R"({"create_revision":2,"key":"YQ==","lease":10,"mod_revision":2,"value":"MQ==","version":1})";
  EXPECT_THAT(ErrorText(Read(sorted).status()), HasSubstr("--encoding"));
  EXPECT_EQ(*Read(sorted, 3, {.encoding = PairOptions::Encoding::kBase64}), (Pairs{{"a", "1", 10}}));
}

TEST(PairText, NamesTheLineOfAnError) {
  const std::string first = "{\"key\":\"a\",\"value\":\"\"}\r\n";
  const std::pair<std::string, const char*> rows[] = {
      {first + R"({"key":"b"})", "line 2: \"value\" is missing"},
      {first + R"({"key":"a","value":1})", "line 2: \"value\" is not a string"},
      {first + R"({"key":"a","value":{}})", "line 2: \"value\" is not a string"},
      {first + R"({"key":"a","value_base64":"?"})", "line 2: \"value_base64\" is not valid base64"},
      {first + R"({"key":"a","value":"","valeu":""})", "line 2: unknown field \"valeu\""},
      {first + R"({"key":"a","value":"","key":"b"})", "line 2: \"key\" is given twice"},
      {first + R"({"key":"a","value":"","value_base64":""})", "line 2: \"value\" is given twice"},
      {first + R"({"key":"","value":""})", "line 2: the key is empty"},
      {first + R"({"key":"a","value":"","ttl":0})", "line 2: \"ttl\" is not a positive number"},
      {first + R"({"key":"a","value":"\ud800"})", "line 2: invalid JSON"},
      {first + R"({"key":"a","flags":7,"value":""})", "line 2: \"flags\" from Consul"},
      {first + "{\"key\":\"a\",\"value\":\"caf\xe9\"}", "line 2: the file is not UTF-8 text"},
      {first + "{\"key\":\"a\",\n\"val", "line 2: unexpected end of file"},
      {first + "wrote 1 keys", "line 2: invalid JSON"},
      {first + "\0"s, "line 2: the file is not UTF-8 text"},
      {R"({"header":{},"kvs":[{"key":"YQ=="}]})", "--keys-only"},
      {"- key: a\n  value:\n", "line 2: \"value\" is not a string"},
      {"- key: a\n  value: b\n  value: c\n", "line 3: \"value\" is given twice"},
      {"- key: a\n  value: \"b\u0085\"\n", "line 2: YAML treats U+0085"},
      {"- key: a\n  value: *b\n", "line 2: unknown anchor b"},
      {"- key: a\n  value: b\n oops: c\n", "line 3: invalid YAML"},
      {"just words", "neither JSON objects nor a YAML list"},
      {"\x1f\x8b\x08\0"s, "standard input: line 1: the file is not UTF-8 text"},
  };
  for (const auto& [text, error] : rows) {
    const absl::Status status = Read(text).status();
    EXPECT_THAT(ErrorText(status), HasSubstr(error));
    EXPECT_EQ(ExitStatusOf(status), kExitInvalidInput);
  }
}

TEST(PairText, RefusesInputWithoutAnEnd) {
  for (const auto& [begin, again] :
       {std::pair(R"({"key":")", "x"), {"", "y\n"}, {"[", " "}, {"- key: a\n", "# \n"}}) {
    std::string piece;
    for (int i = 0; i < 1000; ++i) piece += again;
    std::string first = begin + piece;
    bool has_begun = false;
    const auto read = [&]() -> absl::StatusOr<std::string_view> {
      return std::exchange(has_begun, true) ? piece : first;
    };
    EXPECT_THAT(
        ErrorText(ReadPairs(read, {.max_bytes = 100}, [](const Pair&, int64_t) { return absl::OkStatus(); })),
        HasSubstr("line 1: the pair that starts here is larger than"));
  }
}

}  // namespace
}  // namespace kvorum::cli
