#include "cmd/kvorum/adopt_systemctl.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <fstream>

#include "absl/strings/str_split.h"
#include "absl/time/clock.h"

namespace kvorum::cmd {
namespace {

/// The lines NAME=value that systemctl prints. Empty if systemctl fails.
Variables Systemctl(std::vector<std::string> words) {
  words.insert(words.begin(), "systemctl");
  std::string text;
  if (RunProgram(words, &text) != 0) return {};
  Variables variables;
  for (const auto line : absl::StrSplit(text, '\n', absl::SkipEmpty()))
    variables.insert(absl::StrSplit(line, absl::MaxSplits('=', 1)));
  return variables;
}

Variables Show(const std::string& service, const std::string& properties) {
  return Systemctl({"show", "--property=" + properties, "--", service + ".service"});
}

/// Reads a file of /proc whose strings end with a zero byte.
std::vector<std::string> ReadStrings(const std::string& path) {
  std::vector<std::string> strings;
  std::ifstream file(path);
  for (std::string one; std::getline(file, one, '\0');) strings.push_back(one);
  return strings;
}

}  // namespace

int RunProgram(const std::vector<std::string>& words, std::string* out) {
  int ends[2];
  if (pipe(ends) != 0) return -1;
  const pid_t child = fork();
  if (child == 0) {
    if (out != nullptr) dup2(ends[1], STDOUT_FILENO);
    close(ends[0]);
    close(ends[1]);
    std::vector<char*> arguments;
    for (const std::string& word : words) arguments.push_back(const_cast<char*>(word.c_str()));
    arguments.push_back(nullptr);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
    execvp(arguments[0], arguments.data());
    _exit(127);
  }
  close(ends[1]);
  char buffer[4096];
  for (ssize_t size = read(ends[0], buffer, sizeof buffer); size > 0;
       size = read(ends[0], buffer, sizeof buffer)) {
    if (out != nullptr) out->append(buffer, static_cast<size_t>(size));
  }
  close(ends[0]);
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) < 0) return -1;
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

std::optional<LoadedUnit> AskSystemd(const std::string& service) {
  Variables unit = Show(service, "Id,LoadState,NeedDaemonReload,FragmentPath,DropInPaths");
  if (unit["LoadState"] != "loaded" || unit["NeedDaemonReload"] != "no") return std::nullopt;
  // systemctl puts a path into double quotes where a shell would need them.
  auto drop_ins = SplitWords(unit["DropInPaths"], Escapes::kLiteral);
  if (!drop_ins.ok()) return std::nullopt;
  LoadedUnit loaded{.name = unit["Id"].substr(0, unit["Id"].rfind('.')),
                    .unit_path = unit["FragmentPath"],
                    .drop_in_paths = *std::move(drop_ins),
                    .default_environment = Systemctl({"show-environment"})};
  for (auto& [name, value] : loaded.default_environment) {
    if (!value.starts_with("$'")) continue;
    const auto words = SplitWords(value.substr(1), Escapes::kLenient);
    if (words.ok() && words->size() == 1) value = words->front();
  }
  return loaded;
}

std::string StateOf(const std::string& service) { return Show(service, "ActiveState")["ActiveState"]; }

bool RestartService(const std::string& service) {
  constexpr absl::Duration kProbation = absl::Seconds(3);
  if (RunProgram({"systemctl", "restart", "--", service + ".service"}) != 0) return false;
  Variables started = Show(service, "Type,MainPID");
  if (started["Type"].starts_with("notify")) return true;
  for (const absl::Time end = absl::Now() + kProbation; absl::Now() < end;
       absl::SleepFor(absl::Milliseconds(200))) {
    if (started["MainPID"] == "0" || Show(service, "Type,MainPID") != started) return false;
  }
  return true;
}

ServiceGroups GroupsOf(const std::string& service) {
  Variables unit = Show(service, "Group,SupplementaryGroups");
  return {.primary = unit["Group"], .supplementary = unit["SupplementaryGroups"]};
}

std::optional<RunningProcess> InspectService(const std::string& service) {
  const std::string folder = "/proc/" + Show(service, "MainPID")["MainPID"];
  RunningProcess process{ReadStrings(folder + "/cmdline"), ReadStrings(folder + "/environ"),
                         folder + "/root"};
  if (process.arguments.empty() || process.environment.empty()) return std::nullopt;
  return process;
}

}  // namespace kvorum::cmd
