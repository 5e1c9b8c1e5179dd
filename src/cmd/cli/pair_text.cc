#include "cmd/cli/pair_text.h"

#include "absl/strings/escaping.h"
#include "base/go_json.h"
#include "base/utf8.h"
#include "cmd/cli/code_point.h"
#include "cmd/cli/json_object.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

/// A JSON string, with further escapes for characters that YAML forbids or treats as line breaks.
std::string YamlString(std::string_view text) {
  std::string json;
  AppendJsonString(json, text);
  std::string yaml;
  for (std::string_view rest = json; !rest.empty();) {
    const auto [code, length] = FirstCodePoint(rest);
    const bool is_special =
        (code >= 0x7f && code <= 0x9f) || code == 0xfeff || code == 0xfffe || code == 0xffff;
    is_special ? yaml += fmt::format("\\u{:04x}", code) : yaml += rest.substr(0, length);
    rest.remove_prefix(length);
  }
  return yaml;
}

std::string YamlField(std::string_view name, const std::string& bytes) {
  return IsUtf8(bytes) ? fmt::format("\"{}\": {}\n", name, YamlString(bytes))
                       : fmt::format("\"{}_base64\": \"{}\"\n", name, absl::Base64Escape(bytes));
}

}  // namespace

std::string PairJson(const Pair& pair) {
  JsonObject object;
  object.Text("key", pair.key).Text("value", pair.value);
  if (pair.lease != 0) object.Text("lease", fmt::format("{:x}", pair.lease));
  if (pair.ttl) object.Add("ttl", *pair.ttl);
  return object.text() + "\n";
}

std::string PairYaml(const Pair& pair) {
  std::string text = fmt::format("- {}  {}", YamlField("key", pair.key), YamlField("value", pair.value));
  if (pair.lease != 0) text += fmt::format("  \"lease\": \"{:x}\"\n", pair.lease);
  if (pair.ttl) text += fmt::format("  \"ttl\": {}\n", *pair.ttl);
  return text;
}

}  // namespace kvorum::cli
