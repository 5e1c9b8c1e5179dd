#include "cmd/cli/contexts.h"

#include <unistd.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "base/config/go_text.h"
#include "base/config/yaml.h"
#include "base/env.h"
#include "base/go_json.h"
#include "base/status.h"
#include "base/utf8.h"
#include "cmd/cli/exit.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

constexpr std::string_view kExtension = ".yaml";

std::string ValueIn(const Environment& environment, const std::string& name) {
  const auto found = std::ranges::find_if(
      environment, [&](const std::string& line) { return line.starts_with(name + "="); });
  return found == environment.end() ? "" : found->substr(name.size() + 1);
}

}  // namespace

Contexts::Contexts(const Environment& environment) {
  const std::string home = ValueIn(environment, "HOME");
  const std::string config = ValueIn(environment, "XDG_CONFIG_HOME");
  if (!config.empty() || !home.empty())
    folder_ = (config.empty() ? home + "/.config" : config) + "/kvorum/contexts";
}

bool Contexts::Saves(std::string_view flag) {
  return flag != "context" && flag != "write-out" && flag != "hex" && flag != "debug" &&
         std::ranges::contains(GlobalFlags(), flag, &CommandFlag::name);
}

absl::StatusOr<std::string> Contexts::PathOf(const std::string& name) const {
  if (folder_.empty()) return ExitWith(kExitError, "contexts need HOME or XDG_CONFIG_HOME to be set");
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  if (name.empty() || name[0] == '.' || !std::ranges::all_of(name, is_allowed)) {
    return ExitWith(
        kExitBadArguments,
        fmt::format("{} is not a valid context name: use letters, digits and - _ .", config::Quoted(name)));
  }
  return fmt::format("{}/{}{}", folder_, name, kExtension);
}

std::vector<std::string> Contexts::Names() const {
  std::vector<std::string> names;
  for (const std::string& file : PosixEnv().ListDirectory(folder_).value_or(names)) {
    if (file.ends_with(kExtension)) names.push_back(file.substr(0, file.size() - kExtension.size()));
  }
  return names;
}

absl::StatusOr<Contexts::Flags> Contexts::Read(const std::string& name) const {
  KVORUM_ASSIGN_OR_RETURN(const std::string path, PathOf(name));
  KVORUM_ASSIGN_OR_RETURN(const bool exists, PosixEnv().Exists(path));
  if (!exists)
    return ExitWith(kExitBadArguments, fmt::format("there is no context {}", name),
                    "Run `kvorumctl context list` to see the saved contexts.");
  KVORUM_ASSIGN_OR_RETURN(const std::string content, PosixEnv().ReadFile(path));
  const auto invalid = [&path](std::string_view reason) {
    return ExitWith(kExitError, fmt::format("{}: {}", path, reason));
  };
  const absl::StatusOr<config::YamlFile> file = config::ReadYaml(content);
  if (!file.ok()) return invalid(std::string(file.status().message()));
  const auto* const entries = std::get_if<config::YamlValue::Map>(&file->root.data);
  if (entries == nullptr || file->rest_line != 0) return invalid("expected a single YAML map of flags");
  Flags flags;
  for (const config::YamlEntry& entry : *entries) {
    if (!Saves(entry.key))
      return invalid(fmt::format("line {}: unknown flag {}", entry.line, config::Quoted(entry.key)));
    const auto* const text = std::get_if<std::string>(&entry.value.data);
    if (text == nullptr) return invalid(fmt::format("line {}: put the value in quotes", entry.line));
    flags[entry.key] = *text;
  }
  return flags;
}

absl::StatusOr<std::string> Contexts::FileText(const Flags& flags) {
  std::string content;
  for (const auto& [flag, value] : flags) {
    if (!IsUtf8(value)) return ExitWith(kExitBadArguments, fmt::format("--{} is not UTF-8", flag));
    content += flag + ": ";
    AppendJsonString(content, value);
    content += '\n';
  }
  return content;
}

absl::Status Contexts::Write(const std::string& name, const Flags& flags) const {
  KVORUM_ASSIGN_OR_RETURN(const std::string path, PathOf(name));
  KVORUM_ASSIGN_OR_RETURN(const std::string content, FileText(flags));
  return Replace(path, content);
}

absl::Status Contexts::Remove(const std::string& name) const {
  KVORUM_ASSIGN_OR_RETURN(const std::string path, PathOf(name));
  KVORUM_ASSIGN_OR_RETURN(const bool exists, PosixEnv().Exists(path));
  if (!exists) return Read(name).status();
  if (Current().value_or("") == name) KVORUM_RETURN_IF_ERROR(SetCurrent(""));
  return PosixEnv().RemoveFile(path);
}

absl::StatusOr<std::string> Contexts::Current() const {
  const std::string path = folder_ + "/current";
  const absl::StatusOr<bool> exists = folder_.empty() ? false : PosixEnv().Exists(path);
  // Under sudo, the home directory may be somebody else's.
  if (!exists.value_or(!absl::IsPermissionDenied(exists.status()))) return "";
  KVORUM_ASSIGN_OR_RETURN(const std::string content, PosixEnv().ReadFile(path));
  return std::string(absl::StripAsciiWhitespace(content));
}

absl::Status Contexts::SetCurrent(const std::string& name) const {
  if (!name.empty()) KVORUM_RETURN_IF_ERROR(Read(name).status());
  return folder_.empty() ? absl::OkStatus() : Replace(folder_ + "/current", name + "\n");
}

absl::Status Contexts::Replace(const std::string& path, const std::string& content) const {
  Env& env = PosixEnv();
  const std::string unfinished = fmt::format("{}.{}", path, getpid());
  KVORUM_RETURN_IF_ERROR(env.CreateDirectories(folder_));
  KVORUM_ASSIGN_OR_RETURN(const auto file, env.OpenForWriting(unfinished, Env::Create::kTruncate));
  KVORUM_RETURN_IF_ERROR(file->Append(content));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  return env.Rename(unfinished, path);
}

}  // namespace kvorum::cli
