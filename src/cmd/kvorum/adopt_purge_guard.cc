#include "cmd/kvorum/adopt_purge_guard.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include "absl/strings/str_replace.h"
#include "base/env.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::cmd {
namespace {

namespace fs = std::filesystem;

constexpr char kPurgedFolder[] = "/var/lib/etcd";

/// `apt-mark hold` would only add a line to the question that a purge asks anyway.
constexpr std::string_view kAptHook =
    R"(// Purging etcd-server would delete the data of the service {0}, which runs Kvorum.
// `kvorum adopt --back` removes this file.
DPkg::Tools::Options::/bin/awk::Version "2";
DPkg::Pre-Install-Pkgs:: "/bin/awk '/^etcd-server .*REMOVE/ {{ found = 1 }} END {{ exit found }}' || {{ echo 'kvorum: the service {0} needs the package etcd-server, which owns its data' >&2; exit 1; }}";
)";

constexpr std::string_view kDropIn =
    R"(# The data is in {1}, which a purge of etcd's package spares. `kvorum adopt --back` removes this file.
[Unit]
# Without the link to that directory, the member would start without its data.
AssertPathIsSymbolicLink={0}
[Service]
ReadWritePaths="{1}"
)";

std::string Resolved(const std::string& path) {
  std::error_code error;
  const fs::path resolved = fs::weakly_canonical(path, error);
  return error ? path : resolved.string();
}

std::string WithoutFinalSlash(const std::string& path) {
  return path.substr(0, path.find_last_not_of('/') + 1);
}

bool IsWithin(const std::string& path, const std::string& folder) {
  return path == folder || path.starts_with(folder + "/");
}

bool IsLink(const std::string& path) {
  std::error_code error;
  return fs::is_symlink(path, error);
}

bool Exists(const std::string& path) { return PosixEnv().Exists(path).value_or(false); }

bool HasMountWithin(const std::string& folder) {
  std::ifstream mounts("/proc/self/mounts");
  for (std::string line; std::getline(mounts, line);) {
    std::string device;
    std::string point;
    std::istringstream(line) >> device >> point;
    if (IsWithin(absl::StrReplaceAll(point, {{"\\040", " "}}), folder)) return true;
  }
  return false;
}

absl::Status WriteFile(const std::string& path, const std::string& text) {
  KVORUM_RETURN_IF_ERROR(PosixEnv().CreateDirectories(ParentDirectory(path), 0755));
  KVORUM_ASSIGN_OR_RETURN(const auto file, PosixEnv().OpenForWriting(path, Env::Create::kTruncate, 0644));
  KVORUM_RETURN_IF_ERROR(file->Append(text));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  return PosixEnv().SyncDirectory(ParentDirectory(path));
}

absl::Status RemoveIfPresent(const std::string& path) {
  const absl::Status removed = PosixEnv().RemoveFile(path);
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

/// Swaps two names atomically, so that the service's path leads to the data at every moment.
absl::Status Exchange(const std::string& a, const std::string& b) {
  if (renameat2(AT_FDCWD, a.c_str(), AT_FDCWD, b.c_str(), RENAME_EXCHANGE) != 0)
    return absl::ErrnoToStatus(errno, fmt::format("exchange {} and {}", a, b));
  KVORUM_RETURN_IF_ERROR(PosixEnv().SyncDirectory(ParentDirectory(a)));
  return PosixEnv().SyncDirectory(ParentDirectory(b));
}

}  // namespace

PurgeGuard::PurgeGuard(std::string root, const std::string& service, const config::Config& config)
    : root_(std::move(root)),
      service_(service),
      data_dir_(WithoutFinalSlash(config.data_dir)),
      wal_dir_(IsWithin(config.wal_dir, data_dir_) ? "" : config.wal_dir),
      new_dir_("/var/lib/kvorum-" + service),
      drop_in_(fmt::format("/etc/systemd/system/{}.service.d/zz-kvorum-data.conf", service)),
      // apt ignores a file whose name has other characters.
      apt_hook_(fmt::format("/etc/apt/apt.conf.d/50kvorum-{}.conf",
                            absl::StrReplaceAll(service, {{"@", "_"}, {"\\", "_"}}))) {}

bool PurgeGuard::IsPurged(const std::string& path) const {
  // A purge does not follow links, not even /var/lib/etcd itself.
  return !path.empty() && IsWithin(Resolved(root_ + path), Resolved(root_ + "/var/lib") + "/etcd");
}

bool PurgeGuard::IsExposed() const {
  // A system that cannot be identified may have the package.
  const bool may_have_package =
      Exists(root_ + "/var/lib/dpkg/info/etcd-server.postrm") || !Exists(root_ + "/etc/os-release");
  return may_have_package && (IsPurged(data_dir_) || IsPurged(wal_dir_)) && !Exists(root_ + apt_hook_);
}

bool PurgeGuard::CanRename() const {
  // Without `member`, the directory may be waiting for its volume.
  return !IsPurged(wal_dir_) && !IsLink(root_ + data_dir_) && Exists(root_ + data_dir_ + "/member") &&
         !HasMountWithin(Resolved(root_ + kPurgedFolder)) &&
         (IsLink(root_ + new_dir_) || !Exists(root_ + new_dir_));
}

bool PurgeGuard::IsRenamed() const {
  return IsLink(root_ + data_dir_) && !IsLink(root_ + new_dir_) &&
         Resolved(root_ + data_dir_) == Resolved(root_ + new_dir_);
}

std::string PurgeGuard::Plan() const {
  if (!IsExposed()) return "";
  return fmt::format("Purging etcd's package would delete {}, so adoption {}.\n", kPurgedFolder,
                     CanRename() ? fmt::format("renames the data directory to {}", new_dir_)
                                 : "makes apt keep that package");
}

absl::Status PurgeGuard::Rename() const {
  const std::string from = root_ + data_dir_;
  const std::string to = root_ + new_dir_;
  KVORUM_RETURN_IF_ERROR(RemoveIfPresent(to));  // the link of an interrupted run
  // A relative link also works below another root.
  const fs::path link = (fs::path(Resolved(ParentDirectory(to))) / fs::path(to).filename())
                            .lexically_relative(Resolved(ParentDirectory(from)));
  if (symlink(link.c_str(), to.c_str()) != 0) return absl::ErrnoToStatus(errno, "symlink " + to);
  absl::Status exchanged = Exchange(from, to);
  if (IsLink(to)) exchanged.Update(PosixEnv().RemoveFile(to));
  return exchanged;
}

absl::Status PurgeGuard::WriteDropIn() const {
  const auto escaped = [](const std::string& path) { return absl::StrReplaceAll(path, {{"%", "%%"}}); };
  return WriteFile(root_ + drop_in_, fmt::format(kDropIn, escaped(data_dir_), escaped(new_dir_)));
}

absl::Status PurgeGuard::HoldPackage() const {
  return WriteFile(root_ + apt_hook_, fmt::format(kAptHook, service_));
}

absl::StatusOr<std::string> PurgeGuard::Install() const {
  if (IsExposed() && CanRename()) {
    // Some file systems cannot exchange names, and the package is then held.
    if (const absl::Status renamed = Rename(); IsRenamed()) KVORUM_RETURN_IF_ERROR(renamed);
  }
  if (IsRenamed()) {
    KVORUM_RETURN_IF_ERROR(WriteDropIn());
    return fmt::format("The data is in {}, and {} is a link to that directory.\n", new_dir_, data_dir_);
  }
  if (!IsExposed()) return "";
  KVORUM_RETURN_IF_ERROR(HoldPackage());
  return fmt::format("{} keeps apt from removing etcd-server, whose purge would delete the data.\n",
                     apt_hook_);
}

absl::Status PurgeGuard::Remove() const {
  KVORUM_RETURN_IF_ERROR(RemoveIfPresent(root_ + drop_in_));
  if (IsRenamed()) KVORUM_RETURN_IF_ERROR(Exchange(root_ + data_dir_, root_ + new_dir_));
  if (IsLink(root_ + new_dir_)) KVORUM_RETURN_IF_ERROR(PosixEnv().RemoveFile(root_ + new_dir_));
  return RemoveIfPresent(root_ + apt_hook_);
}

}  // namespace kvorum::cmd
