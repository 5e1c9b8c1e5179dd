#include "cmd/kvorum/adopt_command.h"

#include <grp.h>
#include <linux/capability.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>
#include <iostream>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/arguments.h"
#include "base/config/command_line.h"
#include "base/config/config.h"
#include "base/config/flag_table.h"
#include "base/etcd_release.h"
#include "base/json_logger.h"
#include "base/manual.h"
#include "base/status.h"
#include "cmd/kvorum/adopt_purge_guard.h"
#include "cmd/kvorum/adopt_quorum.h"
#include "cmd/kvorum/adopt_service.h"
#include "cmd/kvorum/adopt_systemctl.h"
#include "cmd/kvorum/command_errors.h"
#include "cmd/kvorum/process.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/migrate.h"
#include "server/routes.h"

namespace kvorum::cmd {
namespace {

constexpr CommandFlag kFlags[] = {
    {.name = "yes", .default_value = "false", .help = "", .is_switch = true},
    {.name = "back", .default_value = "false", .help = "", .is_switch = true},
    {.name = "force", .default_value = "false", .help = "", .is_switch = true},
    {.name = "service", .default_value = "etcd", .help = ""},
    {.name = "root", .default_value = "", .help = ""},
};

constexpr std::string_view kUsage = R"(Usage:
  kvorum adopt [flags]

Replaces an etcd that is installed as a systemd service with Kvorum, which takes over its settings, data and
certificates. Without --yes, the command only shows what it would do.

Flags:
      --yes              make the change
      --back             go back to etcd, with everything that was written in the meantime
      --force            restart the member even if the cluster loses its quorum meanwhile
      --service string   name of etcd's service (default "etcd")
      --root string      work on the system that is mounted at this path, without starting or stopping services
  -h, --help             help for adopt
)";

/// Sorts after the usual names of drop-ins, and so overrides them.
constexpr std::string_view kDropInName = "zz-kvorum.conf";
constexpr bootstrap::Release kOldestEtcd{3, 4};
constexpr bootstrap::Release kOwnRelease{3, 7};
/// The system calls that a member makes, without the privileged ones of @system-service. One line adds them
/// to a list of allowed calls, or takes them from a list of forbidden ones.
constexpr std::string_view kSystemCalls =
    "@aio @basic-io @default @file-system @io-event @ipc @memlock @network-io @process @signal @sync @timer "
    "copy_file_range fadvise64 flock getcpu getpriority getrandom ioctl madvise mincore mprotect mremap "
    "readahead readdir sched_get_priority_max sched_get_priority_min sched_getaffinity sched_getparam "
    "sched_getscheduler sched_yield sendfile setpgid setpriority setrlimit setsid sysinfo umask uname";
constexpr std::string_view kVersionLimit = "ETCD_CLUSTER_VERSION_LIMIT";

/// The exit status of the `Migrate` child process if etcd was the last to use the directory.
constexpr int kNothingToDo = 3;

std::string Text(bootstrap::Release release) { return fmt::format("{}.{}", release.major, release.minor); }

/// Keeps a link to a folder, such as /opt/kvorum/current, because an upgrade may change the link's target.
std::string OwnPath() {
  const auto* const called =
      reinterpret_cast<const char*>(getauxval(AT_EXECFN));  // NOLINT(performance-no-int-to-ptr)
  return std::filesystem::is_symlink(called) ? std::filesystem::read_symlink("/proc/self/exe")
                                             : std::filesystem::absolute(called);
}

/// Keeps only the right to enter any folder. The service may reach its data through a group, or, with
/// DynamicUser=, through a mount that hides the closed /var/lib/private.
bool BecomeOwner(const struct stat& owner) {
  if (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) != 0 || setgroups(0, nullptr) != 0 || setgid(owner.st_gid) != 0 ||
      setuid(owner.st_uid) != 0)
    return false;
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> capabilities{};
  capabilities[0].effective = capabilities[0].permitted = CAP_TO_MASK(CAP_DAC_READ_SEARCH);
  // Root lacks the capability in some containers, and most paths do not need it.
  syscall(SYS_capset, &header, capabilities.data());
  return true;
}

/// The settings that name the files of the security flags, except for the audit log.
std::vector<std::string config::Config::*> CertificateSettings() {
  std::vector<std::string config::Config::*> settings;
  for (const config::FlagSection& section : config::FlagSections()) {
    if (section.title != "Security") continue;
    for (const config::Flag& flag : section.flags) {
      const auto* const member = std::get_if<std::string config::Config::*>(&flag.target);
      if (flag.kind == config::Kind::kPath && member != nullptr && flag.name != "audit-log-file")
        settings.push_back(*member);
    }
  }
  return settings;
}

/// An etcd that is installed as a service, with the settings as Kvorum parses them.
struct Etcd {
  ServiceFiles files;
  std::string version;  ///< "3.4.23"
  bootstrap::Release release;
  bool has_open_member_list = false;
  bool has_json_error_field = false;
  config::Loaded settings;
  std::string drop_in_path;  ///< below the root
};

class Adoption {
 public:
  Adoption(std::string own_path, std::string root, std::string service, JsonLogger& logger)
      : own_path_(std::move(own_path)),
        root_(std::move(root)),
        service_(std::move(service)),
        logger_(logger) {}

  absl::Status Find() {
    char host[256] = {};
    gethostname(host, sizeof host - 1);
    KVORUM_ASSIGN_OR_RETURN(etcd_.files,
                            ReadServiceFiles({.root = root_,
                                              .name = service_,
                                              .host_name = host,
                                              .ignored_drop_in = std::string(kDropInName),
                                              .loaded = HasSystemd() ? AskSystemd(service_) : std::nullopt},
                                             PosixEnv()));
    etcd_.drop_in_path = fmt::format("/etc/systemd/system/{}.service.d/{}", service_, kDropInName);
    const std::string& program = etcd_.files.arguments.front();
    if (std::filesystem::path(program).filename() != "etcd") {
      return absl::FailedPreconditionError(fmt::format(
          "{} does not start etcd directly, but runs {}: replace etcd with kvorum in that command, and add "
          "cluster-version-limit and the other settings of {}",
          etcd_.files.unit_path, absl::StrJoin(etcd_.files.arguments, " "),
          InManual("Before you start", "guide/migration.md")));
    }
    KVORUM_RETURN_IF_ERROR(ReadVersion(program));
    KVORUM_RETURN_IF_ERROR(ReadSettings());
    KVORUM_ASSIGN_OR_RETURN(const bool is_confirmed, CompareWithProcess());
    if (is_confirmed) etcd_.files.doubt = absl::OkStatus();
    return absl::OkStatus();
  }

  /// Lets systemd see the latest files, as the restart will. Call this before Find.
  void Reload() const {
    if (HasSystemd()) RunProgram({"systemctl", "daemon-reload"});
  }

  /// Going back needs no such certainty, because finding the database confirms the data directory.
  absl::Status CheckCanAdopt() const {
    if (const absl::Status& doubt = etcd_.files.doubt; !doubt.ok()) {
      return absl::FailedPreconditionError(fmt::format(
          "{}. Change that line, or run this command as root while the service is running", doubt));
    }
    const config::Config& config = etcd_.settings.config;
    if (IgnoresEnableV2() &&
        (!config.config_file.empty() || etcd_.files.command.contains("ETCD_ENABLE_V2"))) {
      return absl::FailedPreconditionError(fmt::format(
          "etcd {} ignores enable-v2, but Kvorum would serve the v2 API: remove that setting from {}",
          etcd_.version, config.config_file.empty() ? etcd_.files.command_path : config.config_file));
    }
    const std::string& path = etcd_.files.command_path;
    if (path == etcd_.files.unit_path || std::filesystem::path(path).filename() < kDropInName)
      return absl::OkStatus();
    return absl::FailedPreconditionError(fmt::format(
        "{} would override the command of {}: give that file a name that sorts earlier", path, kDropInName));
  }

  void Show() const {
    const config::Config& config = etcd_.settings.config;
    std::string text = fmt::format("etcd {} is installed as the service {}:\n", etcd_.version, service_);
    const auto line = [&text](std::string_view name, const std::string& value) {
      if (!value.empty()) text += fmt::format("  {:<16}{}\n", name, value);
    };
    std::vector<std::string> files = {etcd_.files.unit_path};
    files.append_range(etcd_.files.drop_in_paths);
    files.append_range(etcd_.files.environment_paths);
    line("settings from", absl::StrJoin(files, ", "));
    line("configuration", config.config_file);
    line("runs as", etcd_.files.has_dynamic_user ? "a dynamic user"
                    : etcd_.files.user.empty()   ? "root"
                                                 : etcd_.files.user);
    line("name", config.name);
    line("data directory", config.data_dir);
    line("log directory", config.wal_dir);
    line("clients", absl::StrJoin(config::Texts(config.listen_client_urls), ", "));
    line("other members", absl::StrJoin(config::Texts(config.listen_peer_urls), ", "));
    line("certificates", absl::StrJoin(CertificateFiles(), ", "));
    for (const config::Note& note : etcd_.settings.notes) {
      if (note.level < LogLevel::kWarn) continue;
      std::string fields;
      for (const auto& [name, value] : note.fields) fields += fmt::format(" ({}: {})", name, value);
      line("note", note.message + fields);
    }
    std::cout << text;
  }

  void ShowPlan() const {
    std::cout << fmt::format(
        "\n{}Kvorum can take over all of this unchanged. Adoption writes {}:\n\n{}\nand restarts the "
        "service. "
        "Nothing has been changed yet.\n  kvorum adopt --yes    makes the change\n  kvorum adopt --back   "
        "goes back to etcd at any time\n",
        Guard().Plan(), etcd_.drop_in_path, DropIn());
  }

  void ExplainOlderClients() const {
    if (etcd_.has_open_member_list) {
      std::cout << fmt::format(
          "\nAdoption turns on older-clients for the clients of etcd {}: JSON errors have the field "
          "\"error\", "
          "and\nthe member list needs no login. `kvorumctl doctor` shows who depends on that.\n",
          etcd_.version);
    } else if (etcd_.has_json_error_field) {
      std::cout << fmt::format(
          "\nAdoption turns on json-error-field: as with etcd {}, JSON errors have the field \"error\".\n",
          etcd_.version);
    }
  }

  /// A service that is not running, or not ready, is no part of the quorum.
  absl::Status CheckMayRestart() const {
    const std::string state = HasSystemd() ? StateOf(service_) : "";
    if (!IsActive(state) || state == "activating") return absl::OkStatus();
    const absl::Status survives = CheckQuorumSurvivesRestart(etcd_.settings.config);
    if (survives.ok()) return absl::OkStatus();
    return absl::FailedPreconditionError(fmt::format(
        "{}. Nothing was changed. Wait until the members are healthy, or add --force to accept an outage",
        survives));
  }

  absl::StatusOr<bool> IsAdopted() const { return PosixEnv().Exists(root_ + etcd_.drop_in_path); }

  PurgeGuard Guard() const { return {root_, service_, etcd_.settings.config}; }

  /// For a service that has been adopted without the guard.
  absl::Status AddGuard() const {
    const bool active = HasSystemd() && IsActive(StateOf(service_));
    KVORUM_RETURN_IF_ERROR(InstallGuard(active));
    Reload();
    if (!active || RestartService(service_)) return absl::OkStatus();
    return absl::UnavailableError(fmt::format("Kvorum did not start: see journalctl -u {}", service_));
  }

  absl::Status Adopt() {
    const bool active = HasSystemd() && IsActive(StateOf(service_));
    KVORUM_RETURN_IF_ERROR(WriteDropIn());
    KVORUM_RETURN_IF_ERROR(InstallGuard(active));
    Reload();
    if (!active) {
      std::cout << fmt::format("\nThe service {} will run Kvorum when it is next started.\n", service_);
      return absl::OkStatus();
    }
    if (RestartService(service_)) {
      std::cout << fmt::format("\nThe service {} runs Kvorum.\n", service_);
      return absl::OkStatus();
    }
    std::cout << fmt::format("\nKvorum did not start (journalctl -u {}): going back to etcd.\n", service_);
    KVORUM_RETURN_IF_ERROR(GoBack());
    return absl::UnavailableError("nothing was changed");
  }

  absl::Status GoBack() {
    KVORUM_RETURN_IF_ERROR(CheckEtcdKnowsTheFlags());
    const std::string state = HasSystemd() ? StateOf(service_) : "";
    const bool active = IsActive(state);
    const bool failed = state == "failed";
    if (HasSystemd()) RunProgram({"systemctl", "stop", service_});
    if (absl::Status migrated = MigrateAsOwner(); !migrated.ok()) {
      if (active) RunProgram({"systemctl", "start", service_});
      return migrated;
    }
    KVORUM_RETURN_IF_ERROR(Guard().Remove());
    KVORUM_RETURN_IF_ERROR(PosixEnv().RemoveFile(root_ + etcd_.drop_in_path));
    Reload();
    if ((active || failed) && !RestartService(service_)) {
      return absl::UnavailableError(fmt::format("etcd did not start: see journalctl -u {}", service_));
    }
    std::cout << fmt::format("The service {} runs etcd {}{}.\n", service_, etcd_.version,
                             active || failed ? "" : " when it is next started");
    return absl::OkStatus();
  }

 private:
  bool HasSystemd() const { return root_.empty() && PosixEnv().Exists("/run/systemd/system").value_or(true); }

  /// May leave an active service stopped, unless there is an error.
  absl::Status InstallGuard(bool active) const {
    const bool stops = active && !Guard().Plan().empty();
    if (stops) RunProgram({"systemctl", "stop", service_});
    const absl::StatusOr<std::string> done = Guard().Install();
    if (stops && !done.ok()) RunProgram({"systemctl", "start", service_});
    if (done.ok() && !done->empty()) std::cout << '\n' << *done;
    return done.status();
  }

  absl::Status ReadVersion(const std::string& program) {
    std::string text;
    const int status = RunProgram({root_ + program, "--version"}, &text);
    constexpr std::string_view kBegin = "etcd Version: ";
    if (status != 0 || !text.starts_with(kBegin)) {
      return absl::FailedPreconditionError(fmt::format("{} does not report its version", program));
    }
    etcd_.version = text.substr(kBegin.size(), text.find('\n') - kBegin.size());
    const std::vector<std::string> parts = absl::StrSplit(etcd_.version, '.');
    const auto release = bootstrap::ReleaseFrom(parts.size() < 2 ? "" : parts[0] + "." + parts[1]);
    if (!release.ok()) {
      return absl::FailedPreconditionError(
          fmt::format("etcd {} cannot be replaced: only releases {} to {} can", etcd_.version,
                      Text(kOldestEtcd), Text(kOwnRelease)));
    }
    etcd_.release = *release;
    const EtcdRelease exact = EtcdRelease::Parse(etcd_.version).value_or(EtcdRelease());
    etcd_.has_open_member_list = exact.has_open_member_list();
    etcd_.has_json_error_field = exact.has_json_error_field();
    return absl::OkStatus();
  }

  /// The settings of a process of this service, with absolute paths. `arguments` begin with the
  /// program.
  absl::StatusOr<config::Loaded> Load(std::span<const std::string> arguments,
                                      const std::vector<std::string>& environment) const {
    KVORUM_ASSIGN_OR_RETURN(const config::CommandLine command_line,
                            config::ParseCommandLine(arguments.subspan(1)));
    config::Loaded settings = config::Load(
        command_line,
        {.environment = environment,
         .read_file =
             [this](const std::string& path) { return SystemFiles(root_, &PosixEnv()).Read(Absolute(path)); },
         .default_host = server::DefaultHost});
    if (!settings.status.ok()) {
      return absl::FailedPreconditionError(
          fmt::format("Kvorum does not accept etcd's settings: {}", settings.status));
    }
    // `adopt` has a different working directory than the service.
    std::vector<std::string config::Config::*> paths = CertificateSettings();
    paths.insert(paths.end(),
                 {&config::Config::data_dir, &config::Config::wal_dir, &config::Config::config_file});
    for (const auto setting : paths) {
      if (std::string& path = settings.config.*setting; !path.empty()) path = Absolute(path);
    }
    return settings;
  }

  /// The running process shows what systemd made of the files when the service last started. Returns whether
  /// there is a process that confirms the directories.
  absl::StatusOr<bool> CompareWithProcess() const {
    const std::optional<RunningProcess> process = HasSystemd() ? InspectService(service_) : std::nullopt;
    // The main process may also be a shell.
    const std::string program = process ? std::filesystem::path(process->arguments.front()).filename() : "";
    if (!process || (program != "etcd" && program != "kvorum")) return false;
    const absl::StatusOr<config::Loaded> running = Load(process->arguments, process->environment);
    if (!running.ok()) return false;
    const config::Config& wanted = etcd_.settings.config;
    if (running->config.data_dir == wanted.data_dir && running->config.wal_dir == wanted.wal_dir) return true;
    const auto describe = [](const config::Config& config) {
      return config.wal_dir.empty() ? config.data_dir
                                    : fmt::format("{} and {}", config.data_dir, config.wal_dir);
    };
    return absl::FailedPreconditionError(
        fmt::format("the service {} is running on {}, but its files name {}: correct the files first",
                    service_, describe(running->config), describe(wanted)));
  }

  absl::Status ReadSettings() {
    KVORUM_ASSIGN_OR_RETURN(etcd_.settings, Load(etcd_.files.arguments, etcd_.files.environment));
    const config::Config& config = etcd_.settings.config;
    if (!config.data_dir.starts_with('/')) {
      return absl::FailedPreconditionError(
          fmt::format("the data directory {} is relative to etcd's working directory: set --data-dir to an "
                      "absolute path first",
                      config.data_dir));
    }
    for (const std::string& path : CertificateFiles()) {
      KVORUM_ASSIGN_OR_RETURN(const bool exists, PosixEnv().Exists(root_ + path));
      // systemd provides credentials only while the service runs.
      if (!exists && !path.starts_with("/run/credentials/"))
        return absl::NotFoundError(fmt::format("{} is missing", path));
    }
    return absl::OkStatus();
  }

  /// Resolves `path` against the service's working directory.
  std::string Absolute(const std::string& path) const {
    return (std::filesystem::path(etcd_.files.working_directory) / path).lexically_normal().string();
  }

  std::vector<std::string> CertificateFiles() const {
    std::vector<std::string> paths;
    for (const auto setting : CertificateSettings()) {
      const std::string& path = etcd_.settings.config.*setting;
      if (!path.empty() && !std::ranges::contains(paths, path)) paths.push_back(path);
    }
    return paths;
  }

  bool IgnoresEnableV2() const {
    constexpr int kFirstMinorWithoutV2 = 6;
    return etcd_.release.minor >= kFirstMinorWithoutV2 && etcd_.settings.config.v2_requested;
  }

  std::string DropIn() const {
    std::string text = fmt::format(
        "# Runs Kvorum instead of etcd {}. `kvorum adopt --back` removes this file.\n"
        "[Service]\nExecStart=\nExecStart={}\n",
        etcd_.version, CommandWith(etcd_.files, root_.empty() ? own_path_ : "/usr/bin/kvorum"));
    text += "# The v2 API is off by default, as in etcd.\nEnvironment=KVORUM_DEFAULT_ENABLE_V2=false\n";
    if (IgnoresEnableV2()) text += "# This etcd ignores the variable.\nUnsetEnvironment=ETCD_ENABLE_V2\n";
    if (etcd_.has_open_member_list) {
      text += "# For clients of older etcd releases.\nEnvironment=KVORUM_DEFAULT_OLDER_CLIENTS=true\n";
    } else if (etcd_.has_json_error_field) {
      text += "# For JSON clients of this etcd.\nEnvironment=KVORUM_DEFAULT_JSON_ERROR_FIELD=true\n";
    }
    if (etcd_.files.has_system_call_filter)
      text +=
          fmt::format("# Kvorum makes other system calls than etcd.\nSystemCallFilter={}\n", kSystemCalls);
    if (etcd_.release < kOwnRelease) {
      text += fmt::format("# Lets members of etcd {0} join, so that you can go back.\nEnvironment={1}={0}\n",
                          Text(etcd_.release), kVersionLimit);
    }
    return text;
  }

  absl::Status WriteDropIn() const {
    const std::string path = root_ + etcd_.drop_in_path;
    KVORUM_RETURN_IF_ERROR(PosixEnv().CreateDirectories(ParentDirectory(path), 0755));
    KVORUM_ASSIGN_OR_RETURN(const auto file, PosixEnv().OpenForWriting(path, Env::Create::kTruncate, 0644));
    KVORUM_RETURN_IF_ERROR(file->Append(DropIn()));
    KVORUM_RETURN_IF_ERROR(file->Sync());
    return PosixEnv().SyncDirectory(ParentDirectory(path));
  }

  /// etcd parses its flags before it prints its version.
  absl::Status CheckEtcdKnowsTheFlags() const {
    std::vector<std::string> words = etcd_.files.arguments;
    words.front().insert(0, root_);
    words.insert(words.begin() + 1, "--version");
    std::string version;
    if (!etcd_.files.doubt.ok() || RunProgram(words, &version) == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(fmt::format(
        "etcd {} does not accept the service's flags, so the service keeps Kvorum: remove the flag that "
        "etcd has named above",
        etcd_.version));
  }

  /// Without either database, the data may be elsewhere, in a format that etcd cannot read.
  absl::Status CheckEtcdHasData(const std::string& data_dir) const {
    KVORUM_ASSIGN_OR_RETURN(const bool has_data,
                            PosixEnv().Exists(bootstrap::LayoutOf(data_dir, "").snap_dir + "/db"));
    if (has_data) return absl::OkStatus();
    return absl::FailedPreconditionError(fmt::format(
        "there is no database in {}, so the service keeps Kvorum. If the service has no data yet, delete {}",
        data_dir, etcd_.drop_in_path));
  }

  /// Converts the directory for etcd. Runs as the database's owner, because etcd cannot read files that root
  /// creates.
  absl::Status MigrateAsOwner() {
    const config::Config& config = etcd_.settings.config;
    const std::string data_dir = root_ + config.data_dir;
    const std::string wal_dir = config.wal_dir.empty() ? "" : root_ + config.wal_dir;
    struct stat owner{};
    const std::string database = bootstrap::LayoutOf(data_dir, wal_dir).backend_dir + "/data.mdb";
    KVORUM_ASSIGN_OR_RETURN(const bool has_served, PosixEnv().Exists(database));
    if (!has_served) return CheckEtcdHasData(data_dir);
    if (stat(database.c_str(), &owner) != 0) return absl::NotFoundError(fmt::format("no {}", database));
    logger_.Flush();
    const pid_t child = fork();
    if (child == 0) {
      if (getuid() == 0 && owner.st_uid != 0 && !BecomeOwner(owner)) _exit(kExitFailure);
      umask(S_IRWXG | S_IRWXO);
      const absl::Status migrated = bootstrap::Migrate(
          {.data_dir = data_dir, .wal_dir = wal_dir, .target = etcd_.release}, PosixEnv(), NullLogger());
      if (absl::IsAlreadyExists(migrated)) _exit(kNothingToDo);
      if (!migrated.ok()) std::cerr << "kvorum adopt: " << migrated.message() << std::endl;
      _exit(migrated.ok() ? 0 : kExitFailure);
    }
    int status = 0;
    if (child < 0 || waitpid(child, &status, 0) < 0) return absl::InternalError(strerror(errno));
    if (WIFEXITED(status) && (WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == kNothingToDo)) {
      return absl::OkStatus();
    }
    return absl::FailedPreconditionError(
        fmt::format("etcd {} could not start from {}, so the service keeps Kvorum", etcd_.version, data_dir));
  }

  const std::string own_path_;
  const std::string root_;
  const std::string service_;
  JsonLogger& logger_;
  Etcd etcd_;
};

int Run(const std::string& own_path, const Arguments& flags, JsonLogger& logger) {
  Adoption adoption(own_path, flags.Text("root"),
                    std::string(absl::StripSuffix(flags.Text("service"), ".service")), logger);
  if (flags.IsOn("yes") || flags.IsOn("back")) adoption.Reload();
  absl::Status status = adoption.Find();
  if (!status.ok()) return Fail(status, logger);
  const absl::StatusOr<bool> is_adopted = adoption.IsAdopted();
  if (!is_adopted.ok()) return Fail(is_adopted.status(), logger);
  const auto check_quorum = [&] {
    return flags.IsOn("force") ? absl::OkStatus() : adoption.CheckMayRestart();
  };
  if (flags.IsOn("back")) {
    if (!*is_adopted) return Fail(absl::FailedPreconditionError("Kvorum has not replaced etcd here"), logger);
    status = check_quorum();
    if (status.ok()) status = adoption.GoBack();
    return status.ok() ? 0 : Fail(status, logger);
  }
  if (!*is_adopted) status = adoption.CheckCanAdopt();
  if (!status.ok()) return Fail(status, logger);
  adoption.Show();
  if (*is_adopted) {
    std::cout << "\nKvorum has already replaced this etcd. To go back to etcd, run `kvorum adopt --back`.\n";
    const std::string plan = adoption.Guard().Plan();
    if (plan.empty()) return 0;
    if (flags.IsOn("yes")) {
      status = check_quorum();
      if (status.ok()) status = adoption.AddGuard();
    } else {
      std::cout << plan << "Run `kvorum adopt --yes` to do that, with a restart of the service.\n";
    }
    return status.ok() ? 0 : Fail(status, logger);
  }
  adoption.ExplainOlderClients();
  if (!flags.IsOn("yes")) {
    adoption.ShowPlan();
    return 0;
  }
  status = check_quorum();
  if (status.ok()) status = adoption.Adopt();
  return status.ok() ? 0 : Fail(status, logger);
}

}  // namespace

int RunAdoptCommand(const std::vector<std::string>& arguments) {
  const absl::StatusOr<Arguments> flags = Arguments::Parse(kFlags, std::span(arguments).subspan(2));
  if (!flags.ok()) return UsageError(MessageView(flags.status()), kUsage);
  if (flags->help()) {
    std::cout << kUsage;
    return 0;
  }
  if (!flags->rest().empty())
    return UsageError(fmt::format("unknown argument \"{}\"", flags->rest()[0]), kUsage);
  if (flags->IsOn("yes") && flags->IsOn("back"))
    return UsageError("--yes and --back cannot be used together", kUsage);
  if (flags->IsOn("force") && !flags->IsOn("yes") && !flags->IsOn("back"))
    return UsageError("--force needs --yes or --back", kUsage);
  std::vector<std::unique_ptr<LogSink>> sinks;
  sinks.push_back(NewDescriptorSink(STDERR_FILENO));
  JsonLogger logger({}, std::move(sinks));
  return Run(OwnPath(), *flags, logger);
}

}  // namespace kvorum::cmd
