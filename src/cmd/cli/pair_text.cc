#include "cmd/cli/pair_text.h"

#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/strip.h"
#include "base/go_json.h"
#include "base/go_json_reader.h"
#include "base/status.h"
#include "base/utf8.h"
#include "cmd/cli/exit.h"
#include "config/yaml.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

/// `"key":"…"`, or `"key_base64":"…"`; `separator` stands behind the name.
std::string Field(std::string_view name, const std::string& bytes, std::string_view separator) {
  if (!IsUtf8(bytes)) return fmt::format("\"{}_base64\"{}\"{}\"", name, separator, absl::Base64Escape(bytes));
  std::string text = fmt::format("\"{}\"{}", name, separator);
  AppendJsonString(text, bytes);
  return text;
}

/// The fields of one pair, as they are found.
class PairFields {
 public:
  /// Other names are left alone: exports may say more one day.
  absl::Status Set(const std::string& name, const std::optional<std::string>& text) {
    std::string_view bare = name;
    const bool encoded = bare.ends_with("_base64");
    if (encoded) bare.remove_suffix(std::string_view("_base64").size());
    std::optional<std::string>* field = bare == "key" ? &key_ : bare == "value" ? &value_ : nullptr;
    if (field == nullptr) return absl::OkStatus();
    if (!text) return absl::InvalidArgumentError(fmt::format("\"{}\" is not a string", name));
    field->emplace();
    if (!encoded) {
      *field = *text;
    } else if (!absl::Base64Unescape(*text, &**field)) {
      return absl::InvalidArgumentError(fmt::format("\"{}\" is not valid base64", name));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::pair<std::string, std::string>> Take() {
    if (!key_) return absl::InvalidArgumentError("\"key\" is missing");
    if (!value_) return absl::InvalidArgumentError("\"value\" is missing");
    return std::pair(*std::move(key_), *std::move(value_));
  }

 private:
  std::optional<std::string> key_;
  std::optional<std::string> value_;
};

absl::StatusOr<std::pair<std::string, std::string>> PairFromJson(std::string_view line) {
  KVORUM_RETURN_IF_ERROR(CheckJson(line));
  PairFields fields;
  absl::Status status;
  JsonReader reader(line);
  const bool is_object = reader.ReadObject([&](const std::string& name) {
    std::optional<std::string> text;
    if (reader.Peek() == JsonReader::Kind::kString) {
      text = reader.ReadString();
    } else {
      reader.Skip();
    }
    if (status.ok()) status = fields.Set(name, text);
  });
  if (!is_object) return absl::InvalidArgumentError("not a JSON object");
  KVORUM_RETURN_IF_ERROR(status);
  return fields.Take();
}

absl::StatusOr<std::pair<std::string, std::string>> PairFromYaml(const config::YamlValue& value) {
  const auto* map = std::get_if<config::YamlValue::Map>(&value.data);
  if (map == nullptr) return absl::InvalidArgumentError("not a pair of \"key\" and \"value\"");
  PairFields fields;
  for (const config::YamlEntry& entry : *map) {
    const auto* text = std::get_if<std::string>(&entry.value.data);
    KVORUM_RETURN_IF_ERROR(fields.Set(entry.key, text == nullptr ? std::nullopt : std::optional(*text)));
  }
  return fields.Take();
}

absl::Status Invalid(int line, const absl::Status& status) {
  return ExitWith(kExitInvalidInput, fmt::format("line {}: {}", line, std::string(status.message())));
}

}  // namespace

std::string PairJson(const std::string& key, const std::string& value) {
  return fmt::format("{{{},{}}}\n", Field("key", key, ":"), Field("value", value, ":"));
}

std::string PairYaml(const std::string& key, const std::string& value) {
  return fmt::format("- {}\n  {}\n", Field("key", key, ": "), Field("value", value, ": "));
}

absl::Status ReadPairs(std::istream& in,
                       absl::FunctionRef<absl::Status(std::string key, std::string value)> on_pair) {
  while (in.peek() == ' ' || in.peek() == '\n' || in.peek() == '\r' || in.peek() == '\t') in.get();
  if (in.peek() == std::char_traits<char>::eof()) return absl::OkStatus();
  if (in.peek() != '{') {
    const std::string text(std::istreambuf_iterator<char>(in), {});
    const auto file = config::ReadYaml(text);
    if (!file.ok()) return ExitWith(kExitInvalidInput, std::string(file.status().message()));
    const auto* list = std::get_if<config::YamlValue::List>(&file->root.data);
    if (list == nullptr) {
      return ExitWith(kExitInvalidInput, "the file has neither JSON objects nor a YAML list of pairs");
    }
    for (const config::YamlValue& item : *list) {
      auto pair = PairFromYaml(item);
      if (!pair.ok()) return Invalid(item.line, pair.status());
      KVORUM_RETURN_IF_ERROR(on_pair(std::move(pair->first), std::move(pair->second)));
    }
    return absl::OkStatus();
  }
  int number = 0;
  for (std::string line; std::getline(in, line);) {
    ++number;
    if (absl::StripAsciiWhitespace(line).empty()) continue;
    auto pair = PairFromJson(line);
    if (!pair.ok()) return Invalid(number, pair.status());
    KVORUM_RETURN_IF_ERROR(on_pair(std::move(pair->first), std::move(pair->second)));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::cli
