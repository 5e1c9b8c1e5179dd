#include "base/config/yaml.h"

#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::config {
namespace {

std::string Repeated(std::string_view text, int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

/// A map of anchors, each of which is `link` with every '@' replaced by an alias of the one before.
std::string Chain(std::string_view first, std::string_view link, int links) {
  std::string text = fmt::format("a0: &a0 {}\n", first);
  for (int i = 1; i <= links; ++i) {
    text += fmt::format("a{0}: &a{0} ", i);
    for (const char c : link) text += c == '@' ? fmt::format("*a{}", i - 1) : std::string(1, c);
    text += '\n';
  }
  return text;
}

void ExpectRefused(const std::string& text, const char* cause) {
  EXPECT_THAT(std::string(ReadYaml(text).status().message()), ::testing::HasSubstr(cause));
}

TEST(Yaml, RefusesAliasesThatMultiply) {
  ExpectRefused(Chain("x", "[@, @, @, @, @, @, @, @]", 12), "excessive aliasing");
}

TEST(Yaml, RefusesMergesThatMultiply) {
  ExpectRefused(Chain("{}", "{<<: [@, @, @, @, @, @, @, @]}", 14), "excessive aliasing");
  ExpectRefused(Chain("{}", "{<<: @, <<: @, <<: @, <<: @}", 20), "excessive aliasing");
  ExpectRefused(Chain("{" + Repeated("<<: [], ", 1000) + "}", "[" + Repeated("@, ", 1000) + "]", 1),
                "excessive aliasing");
}

TEST(Yaml, RefusesManyCopiesOfALongText) {
  const std::string text(1 << 20, 'x');
  ExpectRefused(Chain(text, "[" + Repeated("@, ", 129) + "]", 1), "excessive aliasing");
  ExpectRefused(Chain("{? " + text + "}", "{" + Repeated("<<: @, ", 129) + "}", 1), "excessive aliasing");
  ExpectRefused("%TAG !t! " + text + "\n--- [!t!a 1, !t!a 2]", "%TAG is too long");
}

TEST(Yaml, RefusesDepthAlsoThroughAliases) {
  EXPECT_TRUE(ReadYaml(Repeated("[", 200) + Repeated("]", 200)).ok());
  ExpectRefused(Repeated("[", 100'000), "nested too deeply");
  ExpectRefused(Chain("x", "[[[@]]]", 70), "nested too deeply");
  ExpectRefused(Chain("{}", "{<<: @}", 201), "nested too deeply");
}

TEST(Yaml, ReadsAnImportWhosePairsShareAValue) {
  const std::string text = "- &pair {key: a, value: " + std::string(2000, 'v') + "}\n" +
                           Repeated("- {<<: *pair, key: b}\n", 25'000);
  const absl::StatusOr<YamlFile> file = ReadYaml(text);
  ASSERT_TRUE(file.ok()) << file.status();
  const auto& last = std::get<YamlValue::Map>(std::get<YamlValue::List>(file->root.data).back().data);
  EXPECT_EQ(std::get<std::string>(last.at(0).value.data), "b");
  EXPECT_EQ(std::get<std::string>(last.at(1).value.data).size(), 2000);
}

}  // namespace
}  // namespace kvorum::config
