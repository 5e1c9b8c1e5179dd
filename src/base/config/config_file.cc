#include "base/config/config_file.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/config/go_text.h"
#include "base/config/protection.h"
#include "base/config/suggestion.h"
#include "base/config/yaml.h"
#include "base/status.h"

namespace kvorum::config {
namespace {

std::string_view NameOfType(const YamlValue& value) {
  constexpr std::string_view kNames[] = {"nothing",  "a boolean", "a number", "a number",
                                         "a number", "a string",  "a list",   "a map"};
  return kNames[value.data.index()];
}

/// A number as Go's JSON has it ("10000" for 1e4); nothing for another value.
std::optional<std::string> NumberText(const YamlValue& value) {
  if (const auto* integer = std::get_if<int64_t>(&value.data)) return fmt::format("{}", *integer);
  if (const auto* natural = std::get_if<uint64_t>(&value.data)) return fmt::format("{}", *natural);
  const auto* real = std::get_if<double>(&value.data);
  if (real == nullptr) return std::nullopt;
  constexpr double kLeastWithExponent = 1e21;
  const bool whole = std::trunc(*real) == *real && std::abs(*real) < kLeastWithExponent;
  return whole ? fmt::format("{:.0f}", *real) : fmt::format("{}", *real);
}

/// The keys of the file, and the names of its sections ("discovery-config.client"), in small letters.
struct Keys {
  std::map<std::string, const Flag*> flags;
  std::map<std::string, std::string> sections;  // with the name of a key in it, for the message
};

const Keys& KnownKeys() {
  static const auto* const keys = [] {
    auto* made = new Keys();
    for (const FlagSection& section : FlagSections()) {
      for (const Flag& flag : section.flags) {
        if (flag.file_key.empty()) continue;
        const std::string key(flag.file_key);
        made->flags.emplace(key, &flag);
        for (size_t dot = key.find('.'); dot != std::string::npos; dot = key.find('.', dot + 1)) {
          made->sections.emplace(key.substr(0, dot), key.substr(dot + 1));
        }
      }
    }
    return made;
  }();
  return *keys;
}

/// The name that the flag's kind is read by: its own, or that of the flag that replaces it.
Kind KindOf(const Flag& flag) {
  return flag.replaced_by.empty() ? flag.kind : FindFlag(flag.replaced_by)->kind;
}

std::string_view Expected(Kind kind) {
  if (kind == Kind::kBool) return "true or false";
  if (kind == Kind::kUint) return "an unsigned 64-bit integer";
  if (kind == Kind::kUint32) return "an unsigned 32-bit integer";
  if (kind == Kind::kInt) return "a 64-bit integer";
  if (kind == Kind::kDuration) return "a duration";
  return kind == Kind::kList || kind == Kind::kPaths ? "a list of strings" : "a string";
}

absl::Status TypeError(std::string_view key, int line, std::string_view found, std::string_view wanted,
                       std::string_view hint = "") {
  return absl::InvalidArgumentError(
      fmt::format("{}: expected {}, but found {} (line {}{})", key, wanted, found, line, hint));
}

absl::Status Unfit(const Flag& flag, const YamlValue& value) {
  const std::string_view expected = Expected(KindOf(flag));
  const bool needs_quotes = expected == "a string" && NumberText(value).has_value();
  return TypeError(flag.file_key, value.line, NameOfType(value), expected,
                   needs_quotes ? "; write it in quotes" : "");
}

/// A list as the flag's parser would have been given it.
absl::StatusOr<std::string> ListText(const Flag& flag, const YamlValue& value) {
  if (const auto* text = std::get_if<std::string>(&value.data)) return *text;
  const auto* list = std::get_if<YamlValue::List>(&value.data);
  if (list == nullptr) return Unfit(flag, value);
  std::vector<std::string> parts;
  for (const YamlValue& part : *list) {
    if (std::holds_alternative<std::monostate>(part.data)) continue;
    const auto* text = std::get_if<std::string>(&part.data);
    if (text == nullptr) return TypeError(flag.file_key, part.line, NameOfType(part), "a string");
    if (text->empty() && flag.kind == Kind::kPaths) {
      return absl::InvalidArgumentError(fmt::format(
          "open sink \"\": open : no such file or directory ({}, line {})", flag.file_key, part.line));
    }
    parts.push_back(*text);
  }
  return absl::StrJoin(parts, ",");
}

/// The text that a flag's parser would have been given.
absl::StatusOr<std::string> TextOf(const Flag& flag, const YamlValue& value) {
  const Kind kind = KindOf(flag);
  switch (kind) {
    case Kind::kBool:
      if (const bool* truth = std::get_if<bool>(&value.data)) return std::string(*truth ? "true" : "false");
      return Unfit(flag, value);
    case Kind::kUint:
    case Kind::kUint32:
    case Kind::kInt:
    case Kind::kDuration: {
      const auto* with_unit = std::get_if<std::string>(&value.data);
      if (with_unit != nullptr && (kind == Kind::kDuration || flag.IsSize())) return *with_unit;
      const std::optional<std::string> digits = NumberText(value);
      if (!digits.has_value()) return Unfit(flag, value);
      int64_t signed_value = 0;
      uint64_t natural = 0;
      const uint64_t max = kind == Kind::kUint32 ? UINT32_MAX : UINT64_MAX;
      const bool is_signed = kind == Kind::kInt || kind == Kind::kDuration;
      const NumberError error =
          is_signed ? ParseInt(*digits, &signed_value) : ParseUint(*digits, max, &natural);
      if (error != NumberError::kNone) {
        return TypeError(flag.file_key, value.line, *digits, Expected(kind));
      }
      return kind == Kind::kDuration ? *digits + "ns" : *digits;
    }
    case Kind::kList:
    case Kind::kPaths:
      return ListText(flag, value);
    case Kind::kString:
      // Without quotes YAML takes these words for truth values.
      if (const bool* truth = std::get_if<bool>(&value.data); truth != nullptr && flag.name == "proxy") {
        return std::string(*truth ? "on" : "off");
      }
      [[fallthrough]];
    case Kind::kPath:
    case Kind::kUrls:
    case Kind::kOptionalUrls:
    case Kind::kOrigins:
    case Kind::kGates:
    case Kind::kIgnored:
      if (const auto* text = std::get_if<std::string>(&value.data)) return *text;
      return Unfit(flag, value);
  }
  return Unfit(flag, value);
}

/// Keys that etcd accepts, and whose absence changes nothing that an operator relies on.
constexpr std::string_view kKeysWithoutEffect[] = {"client-transport-security.skip-client-san-verification",
                                                   "discovery-config.client.max-recv-bytes",
                                                   "discovery-config.client.max-request-bytes",
                                                   "discovery-config.client.secure.server-name",
                                                   "experimental-snapshot-catch-up-entries",
                                                   "grpc-additional-server-options"};

/// What to write instead of an unknown key. `meant` is for the log.
struct Correction {
  std::string meant{};
  std::string advice{};
};

Correction CorrectionOf(const std::string& section, const std::string& key) {
  const Flag* const protection =
      section.starts_with("discovery") ? nullptr : ProtectionNamed(key, section.starts_with("peer"));
  const std::string meant =
      protection != nullptr ? std::string(protection->file_key) : SimilarKey(section, key);
  if (const Flag* const flag = FlagNamed(key); flag != nullptr && flag->file_key.empty()) {
    return {.meant = fmt::format("--{}, which cannot be set in the file", flag->name),
            .advice = "this flag has no key in the file"};
  }
  if (meant.empty()) return {};
  const size_t dot = meant.rfind('.');
  const std::string meant_section = meant.substr(0, dot + 1);
  const std::string place = meant_section == section   ? ""
                            : dot == std::string::npos ? " at the top level"
                                                       : " under " + meant.substr(0, dot);
  return {.meant = meant, .advice = fmt::format("did you mean {}{}?", meant.substr(dot + 1), place)};
}

/// A bare number counts nanoseconds. One that was meant as days, seconds or milliseconds would delete the
/// archive, or copy the whole state without a pause.
bool IsMistakenUnit(const Flag& flag, const YamlValue& yaml, const Value& value) {
  const auto* duration = std::get_if<Duration>(&value);
  if (duration == nullptr || duration->count() <= 0 || !NumberText(yaml).has_value()) return false;
  return (flag.name == "archive-keep" && *duration < std::chrono::hours(1)) ||
         (flag.name == "archive-base-interval" && *duration < std::chrono::seconds(1));
}

/// Whether the value is something else than null, false or empty.
bool TurnsOn(const YamlValue& value) {
  if (const bool* truth = std::get_if<bool>(&value.data)) return *truth;
  if (const auto* text = std::get_if<std::string>(&value.data)) return !text->empty() && *text != "false";
  if (const auto* list = std::get_if<YamlValue::List>(&value.data)) return !list->empty();
  return !std::holds_alternative<std::monostate>(value.data);
}

/// The protections that an unknown key asks for: by itself, or as a misspelled section.
std::vector<std::string_view> ProtectionsOf(const std::string& section, const YamlEntry& entry) {
  const std::string meant = SimilarKey(section, entry.key);
  const Keys& known = KnownKeys();
  std::vector<std::string_view> protections;
  const auto add = [&](const std::string& key, const YamlEntry& written) {
    const auto flag = known.flags.find(key);
    if (flag != known.flags.end() && TurnsOn(written.value) && MeansProtection(written.key, *flag->second))
      protections.push_back(flag->second->name);
  };
  add(meant, entry);
  if (const auto* inner = std::get_if<YamlValue::Map>(&entry.value.data)) {
    for (const YamlEntry& child : *inner) add(meant + "." + absl::AsciiStrToLower(child.key), child);
  }
  return protections;
}

/// A protection that the file asks for in a place that is not read.
struct UnreadProtection {
  const Flag* flag = nullptr;
  std::string key;
  int line = 0;
  size_t note = 0;  ///< the index of the note about that place
};

class Reader {
 public:
  void ReadSection(const std::string& prefix, const YamlValue::Map& map) {
    for (const YamlEntry& entry : map) {
      IgnoreReplaced(prefix, entry);
      if (absl::Status read = ReadEntry(prefix, entry); !read.ok()) errors_.push_back(std::move(read));
    }
  }

  void NoteEmpty() {
    file_.notes.push_back(
        {LogLevel::kWarn, "the configuration file is empty, so all settings have their defaults", {}});
  }

  void IgnoreRest(int line, const std::vector<YamlValue>& documents) {
    for (const YamlValue& document : documents) FindUnread("", document, /*is_of_peers=*/false);
    file_.notes.push_back(
        {LogLevel::kWarn,
         "only the first document in the configuration file has an effect",
         {{"line", fmt::format("{}", line)}},
         fmt::format("a second YAML document from line {} on: only the first is read", line)});
  }

  ConfigFile Take() {
    for (const UnreadProtection& unread : unread_) {
      // An alias has brought the key to a place that is read.
      if (read_.contains({unread.line, unread.key})) continue;
      Note& note = file_.notes[unread.note];
      if (note.protections.empty() && note.mistake.find("did you mean") == std::string::npos)
        note.mistake += fmt::format("; {} is read only as {}", ShownName(unread.key), unread.flag->file_key);
      note.protections.push_back(unread.flag->name);
    }
    return std::move(file_);
  }
  const std::vector<absl::Status>& errors() const { return errors_; }

 private:
  /// A search costs about a thousand comparisons, and a wrong file may have any number of keys.
  static constexpr size_t kMaxCorrections = 100;

  absl::Status ReadEntry(const std::string& prefix, const YamlEntry& entry) {
    const bool nested_in_one = entry.key.find('.') != std::string::npos;
    const std::string key = prefix + absl::AsciiStrToLower(entry.key);
    const Keys& known = KnownKeys();
    if (const auto flag = known.flags.find(key); flag != known.flags.end() && !nested_in_one) {
      if (TurnsOn(entry.value)) read_.emplace(entry.value.line, entry.key);
      return ReadFlag(*flag->second, entry.value);
    }
    const auto section = known.sections.find(key);
    if (section == known.sections.end() || nested_in_one) {
      IgnoreKey(prefix, entry);
      return absl::OkStatus();
    }
    if (std::holds_alternative<std::monostate>(entry.value.data)) return absl::OkStatus();
    const auto* inner = std::get_if<YamlValue::Map>(&entry.value.data);
    if (inner == nullptr) {
      return absl::InvalidArgumentError(fmt::format("invalid {} (line {}): it must contain keys such as '{}'",
                                                    key, entry.value.line, section->second));
    }
    ReadSection(key + ".", *inner);
    return absl::OkStatus();
  }

  /// Finds the protections in the ignored `value` of `key`, for the note that is added next.
  void FindUnread(const std::string& key, const YamlValue& value, bool is_of_peers) {
    if (absl::StrContains(absl::AsciiStrToLower(key), "discovery")) return;  // the settings of a client
    is_of_peers = is_of_peers || absl::StrContains(absl::AsciiStrToLower(key), "peer");
    if (const auto* map = std::get_if<YamlValue::Map>(&value.data)) {
      for (const YamlEntry& entry : *map) {
        FindUnread(entry.key, entry.value, is_of_peers);
        for (const YamlValue& replaced : entry.replaced) FindUnread(entry.key, replaced, is_of_peers);
      }
      return;
    }
    // The key may include its sections.
    const Flag* const flag = ProtectionNamed(key.substr(key.rfind('.') + 1), is_of_peers);
    if (flag != nullptr && TurnsOn(value)) unread_.push_back({flag, key, value.line, file_.notes.size()});
  }

  /// As in etcd, the last value of a key counts. That is a mistake only if a protection is lost.
  void IgnoreReplaced(const std::string& prefix, const YamlEntry& entry) {
    const size_t before = unread_.size();
    for (const YamlValue& replaced : entry.replaced)
      FindUnread(entry.key, replaced, prefix.starts_with("peer"));
    if (unread_.size() == before) return;
    Note note{LogLevel::kWarn,
              "only the last value of a repeated key in the configuration file has an effect",
              {{"key", prefix + entry.key}, {"line", fmt::format("{}", entry.line)}},
              fmt::format("{} is repeated in line {}, and only the last value is read", ShownName(entry.key),
                          entry.line)};
    for (size_t i = before; i < unread_.size(); ++i) note.protections.push_back(unread_[i].flag->name);
    unread_.resize(before);
    file_.notes.push_back(std::move(note));
  }

  void IgnoreKey(const std::string& prefix, const YamlEntry& entry) {
    Note note{LogLevel::kWarn,
              "unknown key in the configuration file has no effect",
              {{"key", prefix + entry.key}, {"line", fmt::format("{}", entry.line)}}};
    if (std::ranges::count(kKeysWithoutEffect, prefix + absl::AsciiStrToLower(entry.key)) > 0) {
      note.message = "this key of etcd's configuration file has no effect";
    } else {
      Correction correction =
          file_.notes.size() < kMaxCorrections ? CorrectionOf(prefix, entry.key) : Correction();
      note.mistake = fmt::format("unknown key {} in line {}{}{}", ShownName(entry.key), entry.line,
                                 correction.advice.empty() ? "" : ": ", correction.advice);
      if (!correction.meant.empty()) {
        note.fields.emplace_back("meant", std::move(correction.meant));
        note.protections = ProtectionsOf(prefix, entry);
      }
      if (!prefix.starts_with("discovery")) FindUnread(entry.key, entry.value, prefix.starts_with("peer"));
    }
    file_.notes.push_back(std::move(note));
  }

  absl::Status ReadFlag(const Flag& flag, const YamlValue& yaml) {
    if (std::holds_alternative<std::monostate>(yaml.data)) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(const std::string text, TextOf(flag, yaml));
    const Kind kind = KindOf(flag);
    const bool empty_counts = kind == Kind::kPath || (kind == Kind::kString && flag.choices.empty());
    if (text.empty() && !empty_counts) return absl::OkStatus();
    absl::StatusOr<Value> value = ParseValue(flag, text);
    if (!value.ok()) {
      return absl::InvalidArgumentError(fmt::format("unexpected error setting up {}: {} (line {})",
                                                    flag.file_key, value.status(), yaml.line));
    }
    if (IsMistakenUnit(flag, yaml, *value)) {
      file_.notes.push_back(
          {LogLevel::kWarn,
           "ignoring a duration that is too short, because a number without a unit means "
           "nanoseconds; write it like 30d or 12h",
           {{"key", std::string(flag.file_key)}, {"line", fmt::format("{}", yaml.line)}},
           fmt::format("{} without a unit in line {}: write it like 30d or 12h", flag.file_key, yaml.line)});
      if (flag.name != "archive-keep") return absl::OkStatus();
      value = Value(Duration(0));  // the default could delete what the number was meant to keep
    }
    file_.settings.emplace_back(&flag, *std::move(value));
    return absl::OkStatus();
  }

  ConfigFile file_;
  std::vector<UnreadProtection> unread_;
  std::set<std::pair<int, std::string>> read_;  // the line and key of each value that turns something on
  std::vector<absl::Status> errors_;
};

}  // namespace

absl::StatusOr<ConfigFile> ParseConfigFile(std::string_view content, std::vector<absl::Status>* errors) {
  KVORUM_ASSIGN_OR_RETURN(const YamlFile yaml, ReadYaml(content));
  Reader reader;
  if (const auto* map = std::get_if<YamlValue::Map>(&yaml.root.data)) {
    reader.ReadSection("", *map);
  } else if (std::holds_alternative<std::monostate>(yaml.root.data)) {
    reader.NoteEmpty();
  } else {
    return absl::InvalidArgumentError(
        fmt::format("expected a map of settings, but found {} (line {}: a key ends with a colon and a space)",
                    NameOfType(yaml.root), yaml.root.line));
  }
  if (yaml.rest_line > 0) reader.IgnoreRest(yaml.rest_line, yaml.rest);
  if (errors == nullptr && !reader.errors().empty()) return reader.errors().front();
  if (errors != nullptr) errors->insert(errors->end(), reader.errors().begin(), reader.errors().end());
  return reader.Take();
}

}  // namespace kvorum::config
