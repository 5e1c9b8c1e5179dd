// Checks that configuration files have the same effect as in etcd. tests/interop/etcd_config_test.py runs the
// same rows of testdata/rows.json against etcd.

#include <fstream>
#include <map>
#include <regex>
#include <sstream>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/config/config.h"
#include "base/config/config_file.h"
#include "base/config/flag_table.h"
#include "base/config/yaml.h"
#include "base/go_json.h"
#include "base/utf8.h"
#include "boost/json/parse.hpp"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::config {
namespace {

using Settings = std::map<std::string, std::string>;

std::string TestData(const std::string& name) {
  std::ifstream file(std::string(KVORUM_CONFIG_TESTDATA) + "/" + name);
  std::ostringstream content;
  content << file.rdbuf();
  EXPECT_TRUE(file.good()) << name;
  return content.str();
}

std::string TextOf(const Value& value) {
  struct Printer {
    std::string operator()(const std::string& text) const { return text; }
    std::string operator()(bool truth) const { return truth ? "true" : "false"; }
    std::string operator()(uint64_t number) const { return fmt::format("{}", number); }
    std::string operator()(int64_t number) const { return fmt::format("{}", number); }
    std::string operator()(Duration duration) const { return fmt::format("{}", duration.count()); }
    std::string operator()(const std::vector<Url>& urls) const { return JoinUrls(urls); }
    std::string operator()(const std::vector<std::string>& list) const { return absl::StrJoin(list, ","); }
    std::string operator()(const Gates& gates) const {
      std::vector<std::string> changed;
      for (const auto& [gate, on] : gates) {
        if (on != DefaultGates().at(gate)) changed.push_back(gate + (on ? "=true" : "=false"));
      }
      return absl::StrJoin(changed, ",");
    }
  };
  return std::visit(Printer(), value);
}

/// The file's settings that differ from the defaults, by key.
Settings SettingsOf(const std::string& content) {
  const absl::StatusOr<ConfigFile> file = ParseConfigFile(content);
  EXPECT_TRUE(file.ok()) << file.status();
  Settings settings;
  if (!file.ok()) return settings;
  for (const auto& [flag, value] : file->settings) {
    const std::string key(flag->file_key);
    settings[key] = TextOf(value);
    const Flag& counts = flag->replaced_by.empty() ? *flag : *FindFlag(flag->replaced_by);
    if (value == *ParseValue(counts, counts.default_text)) settings.erase(key);
  }
  return settings;
}

absl::Status LoadFile(const std::string& content) {
  const Sources sources{.environment = {},
                        .read_file = [&](const std::string&) { return content; },
                        .default_host = [] { return std::string(); }};
  return Load(ParseCommandLine(std::vector<std::string>{"--config-file=x"}).value(), sources).status;
}

/// Encodes as UTF-16 or Latin-1.
std::string Encode(std::string_view text, std::string_view encoding) {
  if (encoding.empty()) return std::string(text);
  std::string out;
  for (size_t i = 0; i < text.size();) {
    const size_t length = static_cast<uint8_t>(text[i]) < 0x80 ? 1 : Utf8SequenceLength(text.substr(i));
    EXPECT_TRUE(length == 1 || length == 2 || length == 3) << text;
    uint32_t rune = static_cast<uint8_t>(text[i]);
    if (length == 2) rune = (rune & 0x1f) << 6 | (text[i + 1] & 0x3f);
    if (length == 3) rune = (rune & 0x0f) << 12 | (text[i + 1] & 0x3f) << 6 | (text[i + 2] & 0x3f);
    const char high = static_cast<char>(rune >> 8);
    const char low = static_cast<char>(rune);
    if (encoding == "utf-16-be") out += high;
    out += low;
    if (encoding == "utf-16-le") out += high;
    i += length;
  }
  return out;
}

TEST(ConfigRows, FilesHaveTheEffectThatTheyHaveInEtcd) {
  const boost::json::value rows = boost::json::parse(TestData("rows.json"));
  for (const boost::json::value& row : rows.as_array()) {
    const auto text = [&](const char* key) {
      const boost::json::value* field = row.as_object().if_contains(key);
      return field == nullptr ? std::string()
                              : std::string(field->as_string().c_str(), field->as_string().size());
    };
    SCOPED_TRACE(text("file"));
    const std::string content = Encode(text("file"), text("encoding"));
    const absl::Status status = LoadFile(content);
    if (row.as_object().contains("refused")) {
      EXPECT_THAT(std::string(status.message()), testing::HasSubstr(text("refused")));
      EXPECT_FALSE(status.ok());
      continue;
    }
    EXPECT_TRUE(status.ok()) << status;
    Settings wanted;
    for (const auto& [key, value] : row.at("sets").as_object()) wanted[key] = value.as_string();
    EXPECT_EQ(SettingsOf(content), wanted);
  }
}

std::string Json(const YamlValue& value) {
  struct Printer {
    std::string operator()(std::monostate) const { return "null"; }
    std::string operator()(bool truth) const { return truth ? "true" : "false"; }
    std::string operator()(int64_t number) const { return fmt::format("{}", number); }
    std::string operator()(uint64_t number) const { return fmt::format("{}", number); }
    std::string operator()(double number) const { return fmt::format("{}", number); }
    std::string operator()(const std::string& text) const {
      std::string out;
      AppendJsonString(out, text);
      return out;
    }
    std::string operator()(const YamlValue::List& list) const {
      return "[" +
             absl::StrJoin(list, ", ", [](std::string* out, const YamlValue& item) { *out += Json(item); }) +
             "]";
    }
    std::string operator()(const YamlValue::Map& map) const {
      return "{" +
             absl::StrJoin(map, ",\n ",
                           [](std::string* out, const YamlEntry& entry) {
                             AppendJsonString(*out, entry.key);
                             *out += ": " + Json(entry.value);
                           }) +
             "}";
    }
  };
  return std::visit(Printer(), value.data);
}

std::string OnEachLine(const std::string& text, const std::string& pattern, const std::string& replacement) {
  return std::regex_replace(text, std::regex(pattern, std::regex::ECMAScript | std::regex::multiline),
                            replacement);
}

std::string WithKeysInCapitals(std::string text) {
  const std::regex key("(^|\n) *[a-z-]+:");
  for (auto found = std::sregex_iterator(text.begin(), text.end(), key); found != std::sregex_iterator();
       ++found) {
    for (auto c = (*found)[0].first; c != (*found)[0].second; ++c) {
      if (*c >= 'a' && *c <= 'z') text[c - text.begin()] = static_cast<char>(*c - 'a' + 'A');
    }
  }
  return text;
}

TEST(ConfigRows, FilesCountAsEditorsAndSystemsSaveThem) {
  const std::string kMark = "\xef\xbb\xbf";
  for (const std::string name : {"sample.yml", "member.yml"}) {
    const std::string plain = TestData(name);
    const std::map<std::string, std::string> forms = {
        {"Windows' line ends", absl::StrReplaceAll(plain, {{"\n", "\r\n"}})},
        {"old Macs' line ends", absl::StrReplaceAll(plain, {{"\n", "\r"}})},
        {"a byte order mark", kMark + plain},
        {"a byte order mark and Windows' line ends", kMark + absl::StrReplaceAll(plain, {{"\n", "\r\n"}})},
        {"no line end at the end", plain.substr(0, plain.size() - 1)},
        {"spaces at the ends of lines", absl::StrReplaceAll(plain, {{"\n", "  \n"}})},
        {"tabs at the ends of lines", OnEachLine(plain, "([^\n])\n", "$1\t\n")},
        {"tabs before values", absl::StrReplaceAll(plain, {{": ", ":\t"}})},
        {"marks of a document", "%YAML 1.1\n---\n" + plain + "...\n"},
        {"comments and empty lines", absl::StrReplaceAll(plain, {{"\n", " # mine\n\n"}})},
        {"keys in quotes", OnEachLine(plain, "^( *)([a-z-]+):", "$1\"$2\":")},
        {"keys in capitals", WithKeysInCapitals(plain)},
        {"everything twice", plain + plain},
        {"a merged map",
         "defaults: &defaults\n  " + absl::StrReplaceAll(plain, {{"\n", "\n  "}}) + "\n<<: *defaults\n"},
        {"JSON", Json(ReadYaml(plain).value().root)},
    };
    const Settings wanted = SettingsOf(plain);
    EXPECT_GT(wanted.size(), 3u);
    EXPECT_TRUE(LoadFile(plain).ok()) << LoadFile(plain);
    for (const auto& [form, content] : forms) {
      SCOPED_TRACE(testing::Message() << name << " with " << form);
      EXPECT_EQ(SettingsOf(content), wanted);
    }
  }
}

}  // namespace
}  // namespace kvorum::config
