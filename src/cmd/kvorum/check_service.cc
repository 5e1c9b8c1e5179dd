#include "cmd/kvorum/check_service.h"

#include <grp.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/arguments.h"
#include "base/standard_streams.h"
#include "base/status.h"
#include "cmd/kvorum/adopt_service.h"
#include "cmd/kvorum/adopt_systemctl.h"
#include "cmd/kvorum/check_config.h"
#include "cmd/kvorum/command_errors.h"
#include "cmd/kvorum/load_config.h"
#include "cmd/kvorum/process.h"
#include "fmt/format.h"

namespace kvorum::cmd {
namespace {

constexpr std::string_view kCheckServiceUsage = R"(Usage:
  kvorum check-service NAME

Runs --check-config with the settings and as the user of the systemd service NAME, which may be running.
Fails only if the member would not start, could not serve, or has lost its WAL. Changes nothing.
Run this command as root.
)";

/// Field `index` of the entry for `name`. A static program cannot use the system's name service itself.
absl::StatusOr<std::string> LookUp(const std::string& database, const std::string& name, size_t index) {
  std::string entry;
  RunProgram({"getent", database, name}, &entry);
  const std::vector<std::string> fields = absl::StrSplit(entry, ':');
  if (fields.size() <= index) return absl::NotFoundError(fmt::format("{} has no entry {}", database, name));
  return fields[index];
}

absl::StatusOr<uint32_t> LookUpId(const std::string& database, const std::string& name, size_t index = 2) {
  uint32_t id = 0;
  if (index == 2 && absl::SimpleAtoi(name, &id)) return id;
  KVORUM_ASSIGN_OR_RETURN(const std::string text, LookUp(database, name, index));
  if (absl::SimpleAtoi(text, &id)) return id;
  return absl::NotFoundError(fmt::format("{} has no ID for {}", database, name));
}

struct Account {
  uid_t uid = 0;
  gid_t gid = 0;
  std::vector<gid_t> groups;
};

absl::StatusOr<Account> LookUpAccount(const std::string& service, const std::string& user) {
  constexpr size_t kPrimaryGroupField = 3;
  const ServiceGroups named = GroupsOf(service);
  KVORUM_ASSIGN_OR_RETURN(const uid_t uid, LookUpId("passwd", user));
  KVORUM_ASSIGN_OR_RETURN(const gid_t gid, named.primary.empty()
                                               ? LookUpId("passwd", user, kPrimaryGroupField)
                                               : LookUpId("group", named.primary));
  std::string names;
  RunProgram({"id", "--groups", user}, &names);
  names += " " + named.supplementary;
  std::vector<gid_t> groups;
  for (const absl::string_view name : absl::StrSplit(names, absl::ByAnyChar(" \n"), absl::SkipEmpty())) {
    KVORUM_ASSIGN_OR_RETURN(groups.emplace_back(), LookUpId("group", std::string(name)));
  }
  return Account{.uid = uid, .gid = gid, .groups = std::move(groups)};
}

struct MemberService : ServiceFiles {
  std::string root{};  ///< see RunningProcess; empty if the service sees the same files as this process
};

/// Gives this process what systemd gives the service, except for the sandbox.
/// Errors: InvalidArgument if the service's own mounts cannot be entered.
absl::Status EnterService(const std::string& service, const MemberService& files) {
  std::optional<Account> account;
  // A dynamic user reaches the data only through the service's own mounts.
  if (geteuid() == 0 && !files.user.empty() && !files.has_dynamic_user) {
    KVORUM_ASSIGN_OR_RETURN(account, LookUpAccount(service, files.user));
  }
  if (!files.root.empty()) {
    if (chroot(files.root.c_str()) != 0)
      return absl::InvalidArgumentError(fmt::format("cannot enter {}: {}", files.root, std::strerror(errno)));
    PrintError(
        "warning: the check sees the mounts of the service's last start. Later changes to the unit or to "
        "mounted files may be missed\n");
  }
  // ErrnoToStatus would report some errors as InvalidArgument.
  const auto failure = [](const std::string& what) {
    return absl::FailedPreconditionError(fmt::format("{}: {}", what, std::strerror(errno)));
  };
  if (chdir(files.working_directory.c_str()) != 0) return failure("cannot enter " + files.working_directory);
  if (account && (setgroups(account->groups.size(), account->groups.data()) != 0 ||
                  setgid(account->gid) != 0 || setuid(account->uid) != 0))
    return failure("cannot become the user " + files.user);
  for (const std::string& variable : Environment()) unsetenv(variable.substr(0, variable.find('=')).c_str());
  for (const std::string& variable : files.environment) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(variable, absl::MaxSplits('=', 1));
    setenv(parts.first.c_str(), parts.second.c_str(), 1);
  }
  return absl::OkStatus();
}

/// Errors: InvalidArgument if the member's settings or files are unknown; those of ReadServiceFiles.
absl::StatusOr<MemberService> ReadMemberService(const std::string& service) {
  char host[256] = {};
  gethostname(host, sizeof host - 1);
  KVORUM_ASSIGN_OR_RETURN(ServiceFiles read, ReadServiceFiles({.root = "",
                                                               .name = service,
                                                               .host_name = host,
                                                               .ignored_drop_in = "",
                                                               .loaded = AskSystemd(service)},
                                                              PosixEnv()));
  MemberService files{std::move(read)};
  if (!files.doubt.ok() || files.has_own_mounts) {
    std::optional<RunningProcess> process = InspectService(service);
    if (!process) {
      return absl::InvalidArgumentError(
          files.has_own_mounts ? "the service has its own mounts, and no process that can be inspected"
                               : files.doubt.message());
    }
    if (files.has_own_mounts) files.root = std::move(process->root);
    if (!files.doubt.ok()) {
      files.arguments = std::move(process->arguments);
      files.environment = std::move(process->environment);
    }
  }
  const std::string program = std::filesystem::path(files.arguments.front()).filename();
  const bool has_subcommand = files.arguments.size() > 1 && !files.arguments[1].starts_with('-');
  if ((program == "kvorum" || program == "etcd") && !has_subcommand) return files;
  return absl::InvalidArgumentError(fmt::format("{} does not start a member directly", files.command_path));
}

int ReportFailure(const absl::Status& status) {
  PrintError(fmt::format("error: {}\n", status));
  return kExitFailure;
}

}  // namespace

int RunCheckServiceCommand(const std::vector<std::string>& arguments) {
  const absl::StatusOr<Arguments> flags = Arguments::Parse({}, std::span(arguments).subspan(2));
  if (!flags.ok()) return UsageError(MessageView(flags.status()), kCheckServiceUsage);
  if (flags->help()) {
    std::cout << kCheckServiceUsage;
    return 0;
  }
  if (flags->rest().size() != 1) return UsageError("name one service", kCheckServiceUsage);
  const std::string service(absl::StripSuffix(flags->rest()[0], ".service"));

  const absl::StatusOr<MemberService> files = ReadMemberService(service);
  const auto skip_or_fail = [&](const absl::Status& status) {
    if (!absl::IsInvalidArgument(status)) return ReportFailure(status);
    PrintError(fmt::format("warning: the service {} was not checked: {}\n", service, status));
    return 0;
  };
  if (!files.ok()) return skip_or_fail(files.status());
  const absl::StatusOr<config::CommandLine> command_line =
      config::ParseCommandLine(std::span(files->arguments).subspan(1));
  if (!command_line.ok()) return ReportFailure(command_line.status());
  if (const absl::Status entered = EnterService(service, *files); !entered.ok()) return skip_or_fail(entered);
  return CheckConfig(LoadConfig(*command_line, files->arguments.front()), FailsOn::kOutage);
}

}  // namespace kvorum::cmd
