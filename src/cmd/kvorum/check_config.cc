#include "cmd/kvorum/check_config.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <set>

#include "absl/strings/ascii.h"
#include "base/config/flag_table.h"
#include "base/config/join.h"
#include "base/config/log_stream.h"
#include "base/config/protection.h"
#include "base/config/root_password.h"
#include "base/counted.h"
#include "base/piped_input.h"
#include "base/plain_log_line.h"
#include "base/standard_streams.h"
#include "base/status.h"
#include "cmd/kvorum/check_certificates.h"
#include "cmd/kvorum/command_errors.h"
#include "cmd/kvorum/gardener_volume.h"
#include "cmd/kvorum/name_service.h"
#include "cmd/kvorum/process.h"
#include "cmd/kvorum/proxy_mode.h"
#include "cmd/kvorum/startup_log.h"
#include "consensus/wal/segments.h"
#include "consensus/wal/wal.h"
#include "node/health/problems.h"
#include "operations/archive/format/encryption.h"
#include "operations/archive/target/target.h"
#include "operations/bootstrap/config_check.h"
#include "operations/bootstrap/inspect.h"
#include "operations/bootstrap/shadow_directory.h"
#include "operations/restore/at_start.h"
#include "server/certificate_metrics.h"
#include "server/initial_cluster.h"
#include "server/joining.h"
#include "server/login.h"
#include "server/root_account.h"
#include "server/routes.h"
#include "server/settings.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_version.h"

namespace kvorum::cmd {
namespace {

/// Replaces each flag in `text` with its key in the configuration file.
std::string WithKeys(std::string text) {
  for (size_t at = text.find("--"); at != std::string::npos; at = text.find("--", at + 1)) {
    const size_t end =
        std::min(text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-", at), text.size());
    const config::Flag* const flag = config::FindFlag(std::string_view(text).substr(at + 2, end - at - 2));
    const bool starts_word = at == 0 || text[at - 1] == ' ' || text[at - 1] == '(';
    if (starts_word && flag != nullptr && !flag->file_key.empty()) text.replace(at, end - at, flag->file_key);
  }
  return text;
}

std::string WithoutControls(std::string_view text) {
  std::string line;
  for (const char byte : text) {
    line +=
        absl::ascii_iscntrl(byte) ? fmt::format("\\x{:02x}", static_cast<int>(byte)) : std::string(1, byte);
  }
  return line;
}

/// Prints each finding once. The warnings that a start would log are findings too.
class Findings final : public Logger {
 public:
  Findings(bool has_file, FailsOn fails_on) : has_file_(has_file), fails_on_(fails_on) {}

  void Error(const std::string& text) { errors_ += Print("error", InOwnTerms(text)) ? 1 : 0; }
  void Warn(const std::string& text) { Print("warning", InOwnTerms(text)); }
  /// For a mistake with which the member still serves.
  void Mistake(const std::string& text) { fails_on_ == FailsOn::kAnyMistake ? Error(text) : Warn(text); }
  void Check(const absl::Status& status) {
    if (!status.ok()) Error(std::string(status.message()));
  }
  size_t errors() const { return errors_; }

  bool Enabled(LogLevel level) const override { return level >= LogLevel::kWarn; }
  void Write(LogLevel level, const char* /*file*/, int /*line*/, std::string_view message,
             std::initializer_list<LogField> fields) override {
    const std::string line = PlainLogLine(InOwnTerms(std::string(message)), fields);
    if (Print(level == LogLevel::kWarn ? "warning" : "error", line) && level != LogLevel::kWarn) ++errors_;
  }

 private:
  std::string InOwnTerms(const std::string& text) const { return has_file_ ? WithKeys(text) : text; }
  bool Print(std::string_view kind, const std::string& text) {
    if (!printed_.emplace(kind, text).second) return false;
    PrintError(fmt::format("{}: {}\n", kind, WithoutControls(text)));
    return true;
  }

  const bool has_file_;
  const FailsOn fails_on_;
  size_t errors_ = 0;
  std::set<std::pair<std::string, std::string>> printed_;
};

absl::Status PathError(std::string_view flag, const std::string& path, int error) {
  return absl::FailedPreconditionError(
      fmt::format("--{}: cannot write to {}: {}", flag, path, std::strerror(error)));
}

enum class IfMissing : uint8_t { kFail, kCreate };

absl::Status CheckWritableFolder(std::string_view flag, const std::string& path, IfMissing if_missing) {
  struct stat status{};
  if (stat(path.c_str(), &status) != 0) {
    const int error = errno;
    const std::string parent = ParentDirectory(path);
    // A dangling symbolic link cannot be replaced with a folder.
    if (error != ENOENT || if_missing == IfMissing::kFail || parent == path ||
        lstat(path.c_str(), &status) == 0)
      return PathError(flag, path, error);
    return CheckWritableFolder(flag, parent, if_missing);
  }
  if (!S_ISDIR(status.st_mode)) return PathError(flag, path, ENOTDIR);
  return access(path.c_str(), W_OK | X_OK) == 0 ? absl::OkStatus() : PathError(flag, path, errno);
}

absl::Status CheckWritableFile(std::string_view flag, const std::string& path,
                               IfMissing if_folder_is_missing) {
  struct stat status{};
  if (stat(path.c_str(), &status) != 0)
    return CheckWritableFolder(flag, ParentDirectory(path), if_folder_is_missing);
  if (S_ISDIR(status.st_mode)) return PathError(flag, path, EISDIR);
  return access(path.c_str(), W_OK) == 0 ? absl::OkStatus() : PathError(flag, path, errno);
}

absl::Status CheckReadableIfPresent(const std::string& path) {
  if (access(path.c_str(), R_OK) == 0 || errno != EACCES) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("--data-dir: cannot read {}: {}", path, std::strerror(EACCES)));
}

/// Whether two listeners cannot both be bound. A wildcard covers IPv4 and IPv6.
bool Overlap(const config::Url& a, const config::Url& b) {
  const auto address = [](const config::Url& url) {
    return ResolveHost(url.Hostname()).value_or(url.Hostname());
  };
  return a.Port() == b.Port() && a.Port() != "0" &&
         (config::IsWildcard(a) || config::IsWildcard(b) || address(a) == address(b));
}

/// Calls the functions with which a start reads its files, and predicts the steps that would change
/// something.
class FileChecks {
 public:
  FileChecks(const config::Config& config, Findings* findings) : config_(config), findings_(*findings) {}

  /// `is_valid`: the settings have no error, so those that follow from others can be trusted.
  void Run(bool is_valid) {
    const absl::StatusOr<bool> mode = IsProxyMode(config_, PosixEnv(), findings_);
    const bool is_proxy = mode.value_or(false);
    const size_t errors_before = findings_.errors();
    Folders();
    // The data directory's own errors would only repeat those of Folders.
    if (findings_.errors() == errors_before)
      mode.ok() && !is_proxy ? DataDirectory() : findings_.Check(mode.status());
    Tls(is_proxy, is_valid);
    findings_.Check(FilesForClients(ProcessKind::kMember, is_valid ? config_.io_threads : 1).status());
    findings_.Check(backend::CheckLmdbVersion());
    findings_.Check(server::ReadJoinSecrets(config_).status());
    RootPassword();
    findings_.Check(server::ReadLogin(config_, findings_).status());
    findings_.Check(server::CheckCapabilities(config_));
    findings_.Check(Archive());
    if (const absl::Status names = UseNameServer(config_.dns_server).status(); !names.ok())
      findings_.Error(fmt::format("--dns-server: {}", names));
    if (config_.force_new_cluster) findings_.Warn("--force-new-cluster is set: remove it after the recovery");
    if (!is_valid) return;
    Ports();
    // A member with a WAL ignores the settings for its first start.
    if (is_proxy) return;
    if (wal::Exists(PosixEnv(), config_.WalDirectory()).value_or(true)) {
      if (const absl::Status status = config::CheckNewCluster(config_); !status.ok())
        findings_.Warn(std::string(status.message()));
      return;
    }
    if (!HasDatabase()) return FirstStart();
    // Usually `wal-dir` has been changed, or its volume is not mounted.
    findings_.Error(
        fmt::format("{} has a database, but there is no WAL in {}: check --wal-dir. If the WAL is lost, "
                    "start the member, which resyncs or explains what to do",
                    config_.data_dir, config_.WalDirectory()));
  }

 private:
  std::string DatabasePath() const {
    return fmt::format("{}/{}", bootstrap::LayoutOf(config_.data_dir, config_.wal_dir).backend_dir,
                       backend::kDataFile);
  }

  void Folders() {
    findings_.Check(CheckWritableFolder("data-dir", config_.data_dir, IfMissing::kCreate));
    findings_.Check(CheckIsNoGardenerVolume(config_, PosixEnv()));
    findings_.Check(MemberFiles());
    if (!config_.wal_dir.empty())
      findings_.Check(CheckWritableFolder("wal-dir", config_.wal_dir, IfMissing::kCreate));
    for (const std::string& output : config_.log_outputs) {
      if (config::IsLogStream(output)) continue;
      findings_.Check(CheckWritableFile("log-outputs", output,
                                        config_.enable_log_rotation ? IfMissing::kCreate : IfMissing::kFail));
    }
    if (config_.audit_log != "off" && !config_.audit_log_file.empty())
      findings_.Check(CheckWritableFile("audit-log-file", config_.audit_log_file, IfMissing::kCreate));
    struct stat data{};
    if (geteuid() == 0 && stat(config_.data_dir.c_str(), &data) == 0 && data.st_uid != 0) {
      findings_.Warn(
          fmt::format("root can open every file; to check the permissions, run this command as the "
                      "owner of {}, with sudo -u",
                      config_.data_dir));
    }
  }

  /// A copy or a tool's run by another user often leaves only the inner folders or files unusable.
  absl::Status MemberFiles() const {
    const auto exists = [](const std::string& path) { return PosixEnv().Exists(path).value_or(false); };
    const bootstrap::Layout layout = bootstrap::LayoutOf(config_.data_dir, config_.wal_dir);
    const std::string_view wal_flag = config_.wal_dir.empty() ? "data-dir" : "wal-dir";
    for (const std::string& folder :
         {layout.member_dir, layout.snap_dir, layout.backend_dir, layout.wal_dir}) {
      if (!exists(folder)) continue;
      KVORUM_RETURN_IF_ERROR(
          CheckWritableFolder(folder == layout.wal_dir ? wal_flag : "data-dir", folder, IfMissing::kFail));
    }
    const auto in_backend = [&](std::string_view name) {
      return fmt::format("{}/{}", layout.backend_dir, name);
    };
    for (const std::string& file :
         {DatabasePath(), layout.member_dir + "/kvorum.lock", in_backend(backend::kOwnerLockFile),
          in_backend(backend::kLmdbLockFile)}) {
      if (exists(file)) KVORUM_RETURN_IF_ERROR(CheckWritableFile("data-dir", file, IfMissing::kFail));
    }
    KVORUM_RETURN_IF_ERROR(CheckReadableIfPresent(layout.member_dir + "/identity"));
    auto snapshots = PosixEnv().ListDirectory(layout.snap_dir).value_or(std::vector<std::string>());
    std::erase_if(snapshots, [](const std::string& name) { return !name.ends_with(".snap"); });
    if (!snapshots.empty())
      KVORUM_RETURN_IF_ERROR(CheckReadableIfPresent(layout.snap_dir + "/" + std::ranges::max(snapshots)));
    const auto segments = wal::ListSegments(PosixEnv(), layout.wal_dir, NullLogger());
    if (!segments.ok()) return absl::OkStatus();
    return CheckWritableFile(wal_flag, wal::PathOf(layout.wal_dir, segments->back().name), IfMissing::kFail);
  }

  void Tls(bool is_proxy, bool is_valid) {
    std::vector<absl::Status> errors;
    const server::ProcessTls tls = server::CheckProcessTls(config_, is_proxy, &findings_, errors);
    for (const absl::Status& error : errors) findings_.Check(error);
    server::WarnOfPlainUrls(config_, tls, findings_);
    const size_t errors_before = findings_.errors();
    const auto now = std::chrono::floor<std::chrono::seconds>(SystemClock().WallNow().time_since_epoch());
    for (const auto& [kind, validity] : server::CertificatesInUse(tls)) {
      const int64_t seconds_left = (validity.end.time_since_epoch() - now).count();
      const std::optional<health::Problem> problem =
          health::FindCertificateProblem(kind, {seconds_left, validity.lifetime.count()}, "this member");
      if (!problem) continue;
      // A bundle may still hold a CA that is no longer used.
      seconds_left < 0 && !kind.ends_with("ca") ? findings_.Error(problem->what)
                                                : findings_.Warn(problem->what);
    }
    // An expired certificate would be reported twice.
    if (!is_valid || is_proxy || findings_.errors() > errors_before) return;
    // The member starts with such a fault, and the member list may have other peer URLs than the settings.
    for (const CertificateFault& fault : FindCertificateFaults(config_, tls))
      fault.prevents_cluster ? findings_.Mistake(fault.text) : findings_.Warn(fault.text);
  }

  absl::Status Archive() {
    if (!config_.archive_key_file.empty())
      findings_.Check(
          archive::ReadKeys(PosixEnv(), Rereadable(config_.archive_key_file), "--archive-key-file").status());
    KVORUM_RETURN_IF_ERROR(server::OpenArchiveTarget(config_).status());
    if (config_.archive.empty()) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(const archive::Location location, archive::ParseLocation(config_.archive));
    if (!location.bucket.empty()) {
      findings_.Warn(
          "the archive's bucket was not contacted; `kvorumctl doctor` checks it once the member runs");
      return absl::OkStatus();
    }
    const absl::Status writable = CheckWritableFolder("archive", location.path, IfMissing::kCreate);
    if (!writable.ok())
      findings_.Mistake(std::string(writable.message()));
    else if (!PosixEnv().Exists(location.path).value_or(true))
      findings_.Warn(
          fmt::format("--archive: {} does not exist yet; check that its volume is mounted", location.path));
    return absl::OkStatus();
  }

  void Ports() {
    const std::pair<std::string_view, const std::vector<config::Url>*> listeners[] = {
        {"listen-peer-urls", &config_.listen_peer_urls},
        {"listen-client-urls", &config_.listen_client_urls},
        {"listen-client-http-urls", &config_.listen_client_http_urls},
        {"listen-metrics-urls", &config_.listen_metrics_urls}};
    std::vector<std::pair<std::string_view, config::Url>> taken;
    for (const auto& [flag, urls] : listeners) {
      for (const config::Url& url : *urls) {
        if (url.IsSocket()) {
          findings_.Check(CheckWritableFolder(flag, ParentDirectory(url.host + url.path), IfMissing::kFail));
          continue;
        }
        if (!config::IsWildcard(url) && !server::IsLocalHost(url.Hostname()))
          findings_.Error(fmt::format("--{}: {} is not an address of this machine", flag, url.Hostname()));
        for (const auto& [other_flag, other] : taken) {
          const bool is_repetition = flag == other_flag && url == other;
          if (config_.socket_reuse_port || is_repetition || !Overlap(url, other)) continue;
          findings_.Error(fmt::format("--{} {} and --{} {} both use the same address and port", other_flag,
                                      other.Text(), flag, url.Text()));
        }
        taken.emplace_back(flag, url);
      }
    }
  }

  /// The checks of a start that write nothing and need no lock.
  void DataDirectory() {
    const bootstrap::Options options = server::BootstrapOptions(config_, &NullLogger(), nullptr);
    findings_.Check(
        bootstrap::CheckDirectory(options, bootstrap::LayoutOf(config_.data_dir, config_.wal_dir)));
    if (!config_.is_shadow()) findings_.Check(bootstrap::CheckShadowDirectory(options));
  }

  void RootPassword() {
    const absl::StatusOr<std::string> password = server::ReadRootPassword(config_);
    findings_.Check(password.status());
    if (password.ok() && config::HasOuterSpace(*password))
      findings_.Warn("--root-password-file: a space at the beginning or the end is part of the password");
  }

  absl::Status RestoreSource() {
    KVORUM_RETURN_IF_ERROR(restore::CheckRestoreFlags(config_, {.env = PosixEnv(), .logger = findings_}));
    KVORUM_ASSIGN_OR_RETURN(const archive::Location source, archive::ParseLocation(config_.restore_from));
    if (!source.bucket.empty() || access(source.path.c_str(), R_OK) == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("--restore-from: cannot read {}: {}", source.path, std::strerror(errno)));
  }

  /// Kvorum's database, or etcd's.
  bool HasDatabase() const {
    const std::string etcds = bootstrap::LayoutOf(config_.data_dir, config_.wal_dir).snap_dir + "/db";
    return PosixEnv().Exists(DatabasePath()).value_or(false) || PosixEnv().Exists(etcds).value_or(false);
  }

  void FirstStart() {
    if (!config_.restore_from.empty()) findings_.Check(RestoreSource());
    findings_.Check(server::DiscoveryTls(config_).status());
    if (config_.initial_cluster_state != "existing") findings_.Check(config::CheckNewCluster(config_));
    // With discovery-srv, the members come from DNS.
    if (!config_.join.empty() || !config_.discovery_srv.empty()) return;
    bootstrap::Options options = server::BootstrapOptions(config_, &findings_, nullptr);
    options.resolve = &ResolveHost;
    const absl::Status members = server::SetFirstMembers(config_, nullptr, &findings_, &options);
    findings_.Check(members.ok() ? bootstrap::CheckConfiguration(options) : members);
  }

  const config::Config& config_;
  Findings& findings_;
};

}  // namespace

int CheckConfig(const config::Loaded& loaded, FailsOn fails_on) {
  const std::string& file = loaded.config.config_file;
  Findings findings(!file.empty(), fails_on);
  for (const config::Note& note : loaded.notes)
    note.mistake.empty() ? WriteNote(note, findings) : findings.Mistake(note.mistake);
  for (const absl::Status& error : loaded.errors) {
    // A fatal note or a mistake has said the same.
    const auto says_the_same = [text = std::string(error.message())](const config::Note& note) {
      return note.message == text || (!note.mistake.empty() && text.ends_with(note.mistake));
    };
    if (fails_on == FailsOn::kOutage || std::ranges::none_of(loaded.notes, says_the_same))
      findings.Check(error);
  }
  if (loaded.is_read) FileChecks(loaded.config, &findings).Run(loaded.errors.empty());
  const std::string subject = file.empty() ? "the flags and the environment" : WithoutControls(file);
  if (findings.errors() == 0) {
    std::cout << fmt::format("No errors found in {}.\n", subject);
    return 0;
  }
  PrintError(fmt::format("{} found in {}.\n", Counted(findings.errors(), "error"), subject));
  return kExitFailure;
}

}  // namespace kvorum::cmd
