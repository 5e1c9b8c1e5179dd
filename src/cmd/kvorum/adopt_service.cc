#include "cmd/kvorum/adopt_service.h"

#include <map>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/manual.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::cmd {
namespace {

/// The search path for units, by decreasing precedence.
constexpr std::string_view kUnitFolders[] = {"/etc/systemd/system", "/run/systemd/system",
                                             "/usr/local/lib/systemd/system", "/usr/lib/systemd/system",
                                             "/lib/systemd/system"};

std::string Trimmed(std::string text) {
  absl::StripAsciiWhitespace(&text);
  return text;
}

/// Splits `text` into lines, drops comments, and joins lines that end with a backslash.
std::vector<std::string> Lines(const std::string& text) {
  std::vector<std::string> lines;
  bool is_continued = false;
  const std::vector<std::string> written = absl::StrSplit(text, '\n');
  for (std::string line : written) {
    absl::StripAsciiWhitespace(&line);
    if (line.starts_with('#') || line.starts_with(';')) continue;
    const bool more = line.ends_with('\\');
    if (more) line.pop_back();
    if (is_continued) {
      lines.back().append(" ").append(line);
    } else if (!line.empty()) {
      lines.push_back(line);
    }
    is_continued = more;
  }
  return lines;
}

/// The position of `program` as a whole word in `command`, or npos.
size_t ProgramAt(std::string_view command, std::string_view program) {
  constexpr std::string_view kBefore = " \t\"'@-:+!";
  constexpr std::string_view kBehind = " \t\"'";
  for (size_t at = command.find(program); at != std::string_view::npos; at = command.find(program, at + 1)) {
    const size_t end = at + program.size();
    const bool begins = at == 0 || kBefore.find(command[at - 1]) != std::string_view::npos;
    const bool ends = end == command.size() || kBehind.find(command[end]) != std::string_view::npos;
    if (begins && ends) return at;
  }
  return std::string_view::npos;
}

/// The end of the value in a variable assignment, including shell substitutions as in "GOMAXPROCS=$(nproc
/// --all) etcd".
size_t EndOfValue(std::string_view script) {
  int open = 0;
  char quote = 0;
  for (size_t i = 0; i < script.size(); ++i) {
    const char c = script[i];
    if (quote != 0) {
      if (c == quote) quote = 0;
    } else if (c == '"' || c == '\'') {
      quote = c;
    } else if (c == '(' || c == ')') {
      open += c == '(' ? 1 : -1;
    } else if (open == 0 && absl::ascii_isspace(static_cast<unsigned char>(c))) {
      return i;
    }
  }
  return script.size();
}

using Variables = std::map<std::string, std::string>;

/// Expands $NAME. Returns nothing if the script has any other substitution.
std::optional<std::string> ExpandVariables(std::string_view script, const Variables& variables) {
  std::string out;
  for (size_t i = 0; i < script.size(); ++i) {
    if (script[i] != '$') {
      out += script[i];
      continue;
    }
    std::string name;
    while (i + 1 < script.size() &&
           (absl::ascii_isalnum(static_cast<unsigned char>(script[i + 1])) || script[i + 1] == '_'))
      name += script[++i];
    if (name.empty()) return std::nullopt;
    if (const auto found = variables.find(name); found != variables.end()) out += found->second;
  }
  return out;
}

/// The words of the single command in `sh -c`, without variable assignments. Empty if the program is not a
/// shell, or the script does more.
std::vector<std::string> StartedByShell(const std::vector<std::string>& arguments,
                                        const Variables& variables) {
  const std::string_view shell = std::string_view(arguments.front());
  const std::string_view name = shell.substr(shell.rfind('/') + 1);
  const bool is_shell = name == "sh" || name == "bash" || name == "dash";
  if (!is_shell || arguments.size() != 3 || arguments[1] != "-c") return {};
  std::string_view script = arguments[2];
  const auto skip_spaces = [&script] {
    while (!script.empty() && absl::ascii_isspace(static_cast<unsigned char>(script.front())))
      script.remove_prefix(1);
  };
  const auto skip_exec = [&] {
    skip_spaces();
    if (script.starts_with("exec ")) script.remove_prefix(5);
    skip_spaces();
  };
  skip_exec();
  for (size_t equals = script.find('='); equals != std::string_view::npos; equals = script.find('=')) {
    const std::string_view variable = script.substr(0, equals);
    if (variable.find_first_of(" \t\n/-\"'") != std::string_view::npos) break;
    script.remove_prefix(equals + 1);
    script.remove_prefix(EndOfValue(script));
    skip_spaces();
  }
  skip_exec();
  if (script.find_first_of("`;|&<>()*?\n") != std::string_view::npos) return {};
  const std::optional<std::string> expanded = ExpandVariables(script, variables);
  return expanded ? SplitWords(*expanded) : std::vector<std::string>();
}

class Reader {
 public:
  Reader(const ServiceQuery& query, Env& env) : query_(query), env_(env) {}

  absl::StatusOr<ServiceFiles> Read() {
    KVORUM_RETURN_IF_ERROR(FindUnit());
    KVORUM_RETURN_IF_ERROR(ReadUnit(files_.unit_path));
    for (const auto& [name, path] : DropIns()) {
      files_.drop_in_paths.push_back(path);
      KVORUM_RETURN_IF_ERROR(ReadUnit(path));
    }
    if (commands_.size() != 1) {
      return absl::FailedPreconditionError(
          fmt::format("{} has {} commands (ExecStart=), but there must be exactly one", files_.unit_path,
                      commands_.size()));
    }
    // Environment files override Environment=, regardless of the order in the unit.
    for (const std::string& path : environment_files_) KVORUM_RETURN_IF_ERROR(ReadEnvironmentFile(path));
    for (const auto& [name, value] : variables_)
      files_.environment.push_back(fmt::format("{}={}", name, value));
    files_.command = commands_.front();
    KVORUM_RETURN_IF_ERROR(ExpandCommand());
    const std::vector<std::string> started = StartedByShell(files_.arguments, variables_);
    if (!started.empty() && ProgramAt(files_.command, started.front()) != std::string::npos) {
      files_.arguments = started;
    }
    return std::move(files_);
  }

 private:
  std::string Path(std::string_view path) const { return query_.root + std::string(path); }

  /// The files of "etcd@a" take precedence over those of the template "etcd@".
  std::vector<std::string> FileNames() const {
    const size_t at = query_.name.find('@');
    if (at == std::string::npos) return {query_.name};
    return {query_.name, query_.name.substr(0, at + 1)};
  }

  absl::Status FindUnit() {
    for (const std::string& name : FileNames()) {
      for (const std::string_view folder : kUnitFolders) {
        const std::string path = fmt::format("{}/{}.service", folder, name);
        KVORUM_ASSIGN_OR_RETURN(const bool exists, env_.Exists(Path(path)));
        if (!exists) continue;
        files_.unit_path = path;
        return absl::OkStatus();
      }
    }
    return absl::NotFoundError(
        fmt::format("there is no service {} in systemd. Name the service with --service, or see "
                    "{} for machines without systemd",
                    query_.name, InManual("Migration", "guide/migration.md")));
  }

  /// Paths by file name, which is the order of application. For equal names, the earlier folder wins.
  std::map<std::string, std::string> DropIns() const {
    std::map<std::string, std::string> paths;
    for (const std::string& unit : FileNames()) {
      for (const std::string_view folder : kUnitFolders) {
        const std::string drop_ins = fmt::format("{}/{}.service.d", folder, unit);
        const auto names = env_.ListDirectory(Path(drop_ins));
        if (!names.ok()) continue;
        for (const std::string& name : *names) {
          if (name.ends_with(".conf") && name != query_.ignored_drop_in) {
            paths.emplace(name, fmt::format("{}/{}", drop_ins, name));
          }
        }
      }
    }
    return paths;
  }

  absl::Status ReadUnit(const std::string& path) {
    KVORUM_ASSIGN_OR_RETURN(const std::string text, env_.ReadFile(Path(path)));
    if (text.empty() && path == files_.unit_path) {
      return absl::FailedPreconditionError(fmt::format("the service {} is masked", query_.name));
    }
    std::string section;
    for (const std::string& line : Lines(text)) {
      if (line.starts_with('[')) section = line;
      const size_t equals = line.find('=');
      if (section != "[Service]" || equals == std::string::npos) continue;
      KVORUM_RETURN_IF_ERROR(ApplySetting(Trimmed(line.substr(0, equals)), Trimmed(line.substr(equals + 1))));
    }
    return absl::OkStatus();
  }

  /// An empty value resets the setting.
  absl::Status ApplySetting(const std::string& key, const std::string& value) {
    if (key == "ExecStart") {
      if (value.empty()) commands_.clear();
      if (!value.empty()) commands_.push_back(value);
    } else if (key == "User") {
      KVORUM_ASSIGN_OR_RETURN(files_.user, ExpandSpecifiers(value));
    } else if (key == "WorkingDirectory") {
      KVORUM_ASSIGN_OR_RETURN(files_.working_directory, ExpandSpecifiers(value));
      if (files_.working_directory.starts_with('-')) files_.working_directory.erase(0, 1);  // may be missing
      if (files_.working_directory.empty()) files_.working_directory = "/";
    } else if (key == "Environment") {
      if (value.empty()) variables_.clear();
      for (const std::string& word : SplitWords(value)) {
        KVORUM_ASSIGN_OR_RETURN(const std::string variable, ExpandSpecifiers(word));
        SetVariable(variable);
      }
    } else if (key == "EnvironmentFile") {
      if (value.empty()) environment_files_.clear();
      KVORUM_ASSIGN_OR_RETURN(const std::string path, ExpandSpecifiers(value));
      if (!path.empty()) environment_files_.push_back(path);
    }
    return absl::OkStatus();
  }

  void SetVariable(std::string_view text) {
    const size_t equals = text.find('=');
    if (equals == std::string_view::npos) return;
    variables_[std::string(text.substr(0, equals))] = text.substr(equals + 1);
  }

  /// A leading dash means that the file may be missing.
  absl::Status ReadEnvironmentFile(std::string_view path) {
    const bool may_be_missing = path.starts_with('-');
    if (may_be_missing) path.remove_prefix(1);
    const absl::StatusOr<std::string> text = env_.ReadFile(Path(path));
    if (!text.ok()) return may_be_missing ? absl::OkStatus() : text.status();
    files_.environment_paths.emplace_back(path);
    for (const std::string& line : Lines(*text)) {
      const size_t equals = line.find('=');
      if (equals == std::string::npos) continue;
      const std::vector<std::string> words = SplitWords(line.substr(equals + 1));
      std::string value;
      for (const std::string& word : words) value.append(value.empty() ? "" : " ").append(word);
      variables_[Trimmed(line.substr(0, equals))] = value;
    }
    return absl::OkStatus();
  }

  /// Expands specifiers such as %H.
  absl::StatusOr<std::string> ExpandSpecifiers(std::string_view text) const {
    std::string out;
    for (size_t i = 0; i < text.size(); ++i) {
      if (text[i] != '%' || i + 1 == text.size()) {
        out += text[i];
        continue;
      }
      switch (text[++i]) {
        case '%':
          out += '%';
          break;
        case 'H':
        case 'l':
          out += query_.host_name;
          break;
        case 'S':
          out += "/var/lib";
          break;
        case 'N':
          out += query_.name;
          break;
        case 'p':
          out += query_.name.substr(0, query_.name.find('@'));
          break;
        case 'i':
        case 'I':
          if (query_.name.find('@') != std::string::npos)
            out += query_.name.substr(query_.name.find('@') + 1);
          break;
        case 'n':
          out += query_.name + ".service";
          break;
        default:
          return absl::InvalidArgumentError(
              fmt::format("{}: unknown specifier %{}", files_.unit_path, text[i]));
      }
    }
    return out;
  }

  std::string Variable(const std::string& name) const {
    const auto found = variables_.find(name);
    return found == variables_.end() ? "" : found->second;
  }

  /// Expands the command. A standalone $NAME is split into words, while ${NAME} stays within one word.
  absl::Status ExpandCommand() {
    bool own_name_follows = false;  // with "@", the next word is argv[0]
    for (const std::string& written : SplitWords(files_.command)) {
      KVORUM_ASSIGN_OR_RETURN(std::string word, ExpandSpecifiers(written));
      if (files_.arguments.empty()) {
        const size_t path = std::min(word.size(), word.find_first_not_of("@-:+!"));
        own_name_follows = word.find('@') < path;
        files_.arguments.emplace_back(word.substr(path));
        continue;
      }
      if (std::exchange(own_name_follows, false)) continue;
      if (word.starts_with('$') && !word.starts_with("${") && !word.starts_with("$$")) {
        for (std::string& part : SplitWords(Variable(word.substr(1)))) {
          files_.arguments.push_back(std::move(part));
        }
        continue;
      }
      for (size_t at = word.find("${"); at != std::string::npos; at = word.find("${", at)) {
        const size_t end = word.find('}', at);
        if (end == std::string::npos) break;
        const std::string value = Variable(word.substr(at + 2, end - at - 2));
        word.replace(at, end + 1 - at, value);
        at += value.size();
      }
      files_.arguments.push_back(std::move(word));
    }
    return absl::OkStatus();
  }

  const ServiceQuery& query_;
  Env& env_;
  ServiceFiles files_;
  std::vector<std::string> commands_;
  std::vector<std::string> environment_files_;
  Variables variables_;
};

}  // namespace

std::vector<std::string> SplitWords(std::string_view text) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (quote == 0 && absl::ascii_isspace(static_cast<unsigned char>(c))) {
      in_word = false;
      continue;
    }
    if (!in_word) words.emplace_back();
    in_word = true;
    if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else if (c == quote) {
      quote = 0;
    } else if (c == '\\' && quote != '\'' && i + 1 < text.size()) {
      words.back() += text[++i];
    } else {
      words.back() += c;
    }
  }
  return words;
}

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
  return Reader(query, env).Read();
}

}  // namespace kvorum::cmd
