#include "cmd/kvorum/adopt_service.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/status.h"
#include "cmd/kvorum/adopt_shell.h"
#include "cmd/kvorum/systemd_files.h"
#include "fmt/format.h"

namespace kvorum::cmd {
namespace {

/// systemd or a shell may set these variables when the service starts.
constexpr std::string_view kRuntimeVariables[] = {"CACHE_DIRECTORY",
                                                  "CONFIGURATION_DIRECTORY",
                                                  "CREDENTIALS_DIRECTORY",
                                                  "HOME",
                                                  "HOSTNAME",
                                                  "INVOCATION_ID",
                                                  "LOGNAME",
                                                  "LOGS_DIRECTORY",
                                                  "PWD",
                                                  "RUNTIME_DIRECTORY",
                                                  "SHELL",
                                                  "STATE_DIRECTORY",
                                                  "USER"};
bool IsRuntimeVariable(std::string_view name) { return std::ranges::contains(kRuntimeVariables, name); }

absl::Status Uncertain(std::string_view path, std::string_view why) {
  return absl::InvalidArgumentError(fmt::format("{} cannot be interpreted: {}", path, why));
}

/// The position of `program` as a whole word in `command`, or npos.
size_t ProgramAt(std::string_view command, std::string_view program) {
  constexpr std::string_view kBefore = " \t\"'@-:+!";
  constexpr std::string_view kBehind = " \t\"'";
  for (size_t at = command.find(program); at != std::string_view::npos; at = command.find(program, at + 1)) {
    const size_t end = at + program.size();
    const bool begins = at == 0 || kBefore.contains(command[at - 1]);
    const bool ends = end == command.size() || kBehind.contains(command[end]);
    if (begins && ends) return at;
  }
  return std::string_view::npos;
}

class Reader {
 public:
  Reader(const ServiceQuery& query, LoadedUnit unit, Env& env)
      : query_(query), unit_(std::move(unit)), system_(query.root, &env) {}

  absl::StatusOr<ServiceFiles> Read() {
    files_.unit_path = unit_.unit_path;
    KVORUM_RETURN_IF_ERROR(ReadUnit(unit_.unit_path));
    for (const std::string& path : unit_.drop_in_paths) {
      if (path.ends_with("/" + query_.ignored_drop_in)) continue;
      files_.drop_in_paths.push_back(path);
      KVORUM_RETURN_IF_ERROR(ReadUnit(path));
    }
    if (commands_.size() != 1) {
      return absl::FailedPreconditionError(
          fmt::format("{} has {} commands (ExecStart=), but there must be exactly one", files_.unit_path,
                      commands_.size()));
    }
    for (const auto& [key, path] : unsupported_)
      files_.doubt.Update(Uncertain(path, key + "= is not supported"));
    files_.has_own_mounts = !mount_keys_.empty();
    KVORUM_RETURN_IF_ERROR(SettleEnvironment());
    files_.command = commands_.front();
    if (const absl::Status expanded = ExpandCommand(); !expanded.ok())
      return Uncertain(files_.command_path, "ExecStart=: " + std::string(expanded.message()));
    return std::move(files_);
  }

 private:
  absl::Status ReadUnit(const std::string& path) {
    KVORUM_ASSIGN_OR_RETURN(const std::string text, system_.Read(path));
    if (text.empty() && path == files_.unit_path) {
      return absl::FailedPreconditionError(fmt::format("the service {} is masked", query_.name));
    }
    for (const auto& [key, value] : ParseServiceSection(text)) {
      if (key == "ExecStart") files_.command_path = path;
      if (const absl::Status applied = ApplySetting(path, key, value); !applied.ok())
        files_.doubt.Update(Uncertain(path, fmt::format("{}=: {}", key, applied)));
    }
    return absl::OkStatus();
  }

  /// An empty value resets the setting.
  absl::Status ApplySetting(const std::string& path, const std::string& key, const std::string& value) {
    const bool is_bind = key == "BindPaths" || key == "BindReadOnlyPaths";
    const bool moves_files =
        key == "RootDirectory" || key == "RootImage" || (is_bind && (value.empty() || value.contains(':')));
    if (moves_files) mount_keys_.insert(key);
    if (value.empty()) mount_keys_.erase(key);
    if (key == "ExecStart") {
      value.empty() ? commands_.clear() : commands_.push_back(value);
    } else if (key == "User") {
      KVORUM_ASSIGN_OR_RETURN(files_.user, ExpandSpecifiers(value));
    } else if (key == "DynamicUser") {
      if (!absl::SimpleAtob(value, &files_.has_dynamic_user)) files_.has_dynamic_user = value == "on";
    } else if (key == "SystemCallFilter") {
      files_.has_system_call_filter = !value.empty();
    } else if (key == "StateDirectory") {
      return AppendWords(value, state_directories_);
    } else if (key.starts_with("LoadCredential") || key.starts_with("SetCredential")) {
      has_credentials_ = has_credentials_ || !value.empty();
    } else if (key == "WorkingDirectory") {
      KVORUM_ASSIGN_OR_RETURN(files_.working_directory, ExpandSpecifiers(value));
      if (files_.working_directory.starts_with('-')) files_.working_directory.erase(0, 1);  // may be missing
      if (files_.working_directory.empty()) files_.working_directory = "/";
    } else if (key == "Environment") {
      return AppendWords(value, assignments_);
    } else if (key == "UnsetEnvironment") {
      return AppendWords(value, unset_);
    } else if (key == "EnvironmentFile") {
      KVORUM_ASSIGN_OR_RETURN(const std::string pattern, ExpandSpecifiers(value));
      pattern.empty() ? environment_files_.clear() : environment_files_.push_back(pattern);
    } else if (key == "PassEnvironment" || (moves_files && key != "BindReadOnlyPaths")) {
      // The service would see other files or variables than this process does.
      unsupported_[key] = path;
      if (value.empty()) unsupported_.erase(key);
    }
    return absl::OkStatus();
  }

  absl::Status AppendWords(const std::string& value, std::vector<std::string>& list) const {
    if (value.empty()) list.clear();
    KVORUM_ASSIGN_OR_RETURN(const auto words, SplitWords(value, Escapes::kAsInC));
    absl::Status doubt;
    for (const std::string& word : words) {
      absl::StatusOr<std::string> expanded = ExpandSpecifiers(word);
      doubt.Update(expanded.status());
      if (expanded.ok()) list.push_back(*std::move(expanded));
    }
    return doubt;
  }

  /// Each source overrides the earlier ones, regardless of the order in the unit.
  absl::Status SettleEnvironment() {
    variables_ = unit_.default_environment;
    if (state_directories_.size() == 1 && !state_directories_.front().contains(':'))
      variables_["STATE_DIRECTORY"] = "/var/lib/" + state_directories_.front();
    if (has_credentials_) variables_["CREDENTIALS_DIRECTORY"] = CredentialsDirectory();
    for (const std::string& assignment : assignments_) {
      const std::string name = assignment.substr(0, assignment.find('='));
      if (name != assignment && IsVariableName(name)) variables_[name] = assignment.substr(name.size() + 1);
    }
    for (const std::string& pattern : environment_files_)
      KVORUM_RETURN_IF_ERROR(ReadEnvironmentFiles(pattern));
    for (const std::string& unset : unset_) {
      std::erase_if(variables_, [&unset](const auto& variable) {
        return unset == variable.first || unset == variable.first + "=" + variable.second;
      });
    }
    for (const auto& [name, value] : variables_)
      files_.environment.push_back(fmt::format("{}={}", name, value));
    return absl::OkStatus();
  }

  /// A leading dash means that the files may be missing. An unreadable file is not missing: systemd is root.
  absl::Status ReadEnvironmentFiles(std::string pattern) {
    const bool may_be_missing = pattern.starts_with('-');
    if (may_be_missing) pattern.erase(0, 1);
    if (!pattern.starts_with('/')) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> paths, system_.Match(pattern));
    if (paths.empty() && !may_be_missing)
      return absl::NotFoundError(fmt::format("the environment file {} is missing", pattern));
    for (const std::string& path : paths) {
      KVORUM_ASSIGN_OR_RETURN(const std::string text, system_.Read(path));
      std::string doubt;
      for (const auto& [name, value] : ParseEnvironmentFile(text, &doubt)) variables_[name] = value;
      if (!doubt.empty()) files_.doubt.Update(Uncertain(path, doubt));
      files_.environment_paths.push_back(path);
    }
    return absl::OkStatus();
  }

  std::string CredentialsDirectory() const { return fmt::format("/run/credentials/{}.service", unit_.name); }

  /// The value of a specifier such as %H. Null for those that are not supported.
  std::optional<std::string> Specifier(char letter) const {
    if (letter == 'm') {
      std::string id = system_.Read("/etc/machine-id").value_or("");
      absl::StripAsciiWhitespace(&id);
      return id.empty() ? std::nullopt : std::optional(id);
    }
    const std::string& name = unit_.name;
    const std::string prefix = name.substr(0, name.find('@'));
    const std::string instance = name.substr(std::min(prefix.size() + 1, name.size()));
    // %I undoes the escaping of unit names, in which a dash stands for a slash.
    if (letter == 'I' && instance.contains('\\')) return std::nullopt;
    std::string unescaped = instance;
    std::ranges::replace(unescaped, '-', '/');
    const std::map<char, std::string> values = {{'%', "%"},
                                                {'C', "/var/cache"},
                                                {'d', CredentialsDirectory()},
                                                {'E', "/etc"},
                                                {'H', query_.host_name},
                                                {'i', instance},
                                                {'I', unescaped},
                                                {'l', query_.host_name.substr(0, query_.host_name.find('.'))},
                                                {'L', "/var/log"},
                                                {'n', name + ".service"},
                                                {'N', name},
                                                {'p', prefix},
                                                {'S', "/var/lib"},
                                                {'t', "/run"}};
    const auto found = values.find(letter);
    return found == values.end() ? std::nullopt : std::optional(found->second);
  }

  absl::StatusOr<std::string> ExpandSpecifiers(std::string_view text) const {
    std::string out;
    for (size_t i = 0; i < text.size(); ++i) {
      if (text[i] != '%' || i + 1 == text.size()) {
        out += text[i];
      } else if (const std::optional<std::string> value = Specifier(text[++i])) {
        out += *value;
      } else {
        return absl::InvalidArgumentError(fmt::format("the specifier %{} is not supported", text[i]));
      }
    }
    return out;
  }

  absl::Status ExpandCommand() {
    KVORUM_ASSIGN_OR_RETURN(std::vector<std::string> words, SplitWords(files_.command, Escapes::kLenient));
    if (std::ranges::contains(words, ";") || std::ranges::contains(words, "\\;"))
      return absl::InvalidArgumentError("a semicolon may begin a second command");
    for (std::string& word : words) {
      KVORUM_ASSIGN_OR_RETURN(word, ExpandSpecifiers(word));
    }
    const std::string prefixes = words.front().substr(0, words.front().find_first_not_of("@-:+!"));
    const std::string program = words.front().substr(prefixes.size());
    // With "@", the second word is the name that the program sees.
    const size_t skipped = prefixes.contains('@') ? 2 : 1;
    words.erase(words.begin(), words.begin() + static_cast<ptrdiff_t>(std::min(skipped, words.size())));

    std::string unknown;
    const auto lookup = [this, &unknown](const std::string& name) {
      const auto found = variables_.find(name);
      if (found == variables_.end() && IsRuntimeVariable(name)) unknown = name;
      return found == variables_.end() ? std::string() : found->second;
    };
    if (!prefixes.contains(':')) {
      KVORUM_ASSIGN_OR_RETURN(words, ExpandVariables(words, lookup));
    }
    words.insert(words.begin(), program);
    std::vector<std::string> started = StartedByShell(words, lookup);
    const bool can_replace =
        !started.empty() && ProgramAt(files_.command, started.front()) != std::string::npos;
    files_.arguments = std::move(can_replace ? started : words);
    if (!unknown.empty()) {
      files_.doubt.Update(
          Uncertain(files_.command_path,
                    fmt::format("the value of ${} is known only when the service starts", unknown)));
    }
    return absl::OkStatus();
  }

  const ServiceQuery& query_;
  const LoadedUnit unit_;
  const SystemFiles system_;
  ServiceFiles files_;
  std::vector<std::string> commands_;
  std::vector<std::string> assignments_;
  std::vector<std::string> unset_;
  std::vector<std::string> state_directories_;
  bool has_credentials_ = false;
  std::vector<std::string> environment_files_;
  std::set<std::string> mount_keys_;
  std::map<std::string, std::string> unsupported_;  // the file of each such key
  Variables variables_;
};

}  // namespace

std::string CommandWith(const ServiceFiles& files, const std::string& program) {
  const std::string& command = files.command;
  const std::string& own = files.arguments.front();
  const size_t at = ProgramAt(command, own);
  if (at != std::string::npos) return command.substr(0, at) + program + command.substr(at + own.size());
  // The program's path contains specifiers.
  const size_t end = command.find_first_of(" \t");
  return program + (end == std::string::npos ? "" : command.substr(end));
}

absl::StatusOr<ServiceFiles> ReadServiceFiles(const ServiceQuery& query, Env& env) {
  if (query.loaded) return Reader(query, *query.loaded, env).Read();
  KVORUM_ASSIGN_OR_RETURN(LoadedUnit unit, SystemFiles(query.root, &env).FindUnit(query.name));
  return Reader(query, std::move(unit), env).Read();
}

}  // namespace kvorum::cmd
