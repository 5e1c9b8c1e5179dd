#include "base/arguments.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum {
namespace {

absl::Status Bad(std::string text) { return absl::InvalidArgumentError(std::move(text)); }

/// "true" or "false" for one of Go's words for it; else nothing.
std::string_view BooleanFrom(std::string_view text) {
  for (const std::string_view word : {"1", "t", "T", "TRUE", "true", "True"}) {
    if (text == word) return "true";
  }
  for (const std::string_view word : {"0", "f", "F", "FALSE", "false", "False"}) {
    if (text == word) return "false";
  }
  return "";
}

}  // namespace

absl::StatusOr<Arguments> Arguments::Parse(std::span<const CommandFlag> flags,
                                           std::span<const std::string> words) {
  Arguments arguments;
  for (const CommandFlag& flag : flags) {
    arguments.values_.emplace(flag.name, Value{.text = std::string(flag.default_value)});
  }
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word == "--") {
      arguments.before_dashes_ = arguments.rest_.size();
      arguments.rest_.insert(arguments.rest_.end(), words.begin() + static_cast<ptrdiff_t>(i) + 1,
                             words.end());
      break;
    }
    if (word == "-h" || word == "--help") {
      arguments.help_ = true;
    } else if (word.size() < 2 || word.front() != '-') {
      arguments.rest_.push_back(word);
    } else {
      KVORUM_RETURN_IF_ERROR(arguments.Take(flags, words, &i));
    }
  }
  return arguments;
}

absl::Status Arguments::Take(std::span<const CommandFlag> flags, std::span<const std::string> words,
                             size_t* at) {
  const std::string_view word = words[*at];
  const bool is_long = word.starts_with("--");
  std::string_view name = is_long ? word.substr(2) : word.substr(1, 1);
  std::string_view value;
  bool has_value = false;
  if (is_long) {
    if (const size_t equals = name.find('='); equals != std::string_view::npos) {
      value = name.substr(equals + 1);
      name = name.substr(0, equals);
      has_value = true;
    }
  } else if (word.size() > 2) {
    value = word.substr(word[2] == '=' ? 3 : 2);
    has_value = true;
  }
  const auto flag = std::find_if(flags.begin(), flags.end(), [&](const CommandFlag& f) {
    return is_long ? f.name == name : f.shorthand != 0 && f.shorthand == name.front();
  });
  if (!is_long && flag != flags.end() && flag->is_switch && word.size() > 2 && word[2] != '=') {
    KVORUM_RETURN_IF_ERROR(Set(*flag, "true"));  // "-ab": two switches
    const std::string others = "-" + std::string(word.substr(2));
    size_t first = 0;
    return Take(flags, std::span(&others, 1), &first);
  }
  if (flag == flags.end()) {
    return Bad(is_long ? fmt::format("unknown flag: --{}", name)
                       : fmt::format("unknown shorthand flag: '{}' in {}", name, word));
  }
  if (has_value) return Set(*flag, value);
  if (flag->is_switch) return Set(*flag, "true");
  if (*at + 1 == words.size()) {
    return Bad(is_long ? fmt::format("flag needs an argument: --{}", name)
                       : fmt::format("flag needs an argument: '{}' in {}", name, word));
  }
  return Set(*flag, words[++*at]);
}

absl::Status Arguments::Set(const CommandFlag& flag, std::string_view text) {
  const std::string_view boolean = flag.is_switch ? BooleanFrom(text) : "";
  if (flag.is_switch && boolean.empty()) {
    return Bad(fmt::format("invalid argument \"{}\" for \"--{}\" flag: not true or false", text, flag.name));
  }
  if (flag.is_switch) text = boolean;
  Value& value = values_.find(flag.name)->second;
  const bool adds = flag.is_list && value.given && !value.text.empty();
  value.text = adds ? fmt::format("{},{}", value.text, text) : std::string(text);
  value.given = true;
  value.all.emplace_back(text);
  return absl::OkStatus();
}

const std::string& Arguments::Text(std::string_view name) const {
  const auto it = values_.find(name);
  KVORUM_CHECK(it != values_.end(), "no flag {}", name);
  return it->second.text;
}

const std::vector<std::string>& Arguments::All(std::string_view name) const {
  const auto it = values_.find(name);
  KVORUM_CHECK(it != values_.end(), "no flag {}", name);
  return it->second.all;
}

bool Arguments::IsGiven(std::string_view name) const {
  const auto it = values_.find(name);
  KVORUM_CHECK(it != values_.end(), "no flag {}", name);
  return it->second.given;
}

absl::StatusOr<uint64_t> Arguments::Number(std::string_view name) const {
  const std::string& text = Text(name);
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error == std::errc() && end == text.data() + text.size()) return number;
  return Bad(
      fmt::format("invalid argument \"{}\" for \"--{}\" flag: {}", text, name,
                  error == std::errc::result_out_of_range ? "value out of range" : "not a valid number"));
}

std::vector<std::string> SplitList(std::string_view text) {
  std::vector<std::string> parts = absl::StrSplit(std::string(text), ',');
  if (parts.back().empty()) parts.pop_back();
  return parts;
}

}  // namespace kvorum
