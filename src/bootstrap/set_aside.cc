#include "bootstrap/set_aside.h"

#include <array>

#include "base/damaged_files.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::bootstrap {
namespace {

std::array<std::string, 3> Directories(const Layout& layout) {
  return {layout.backend_dir, layout.snap_dir, layout.wal_dir};
}

std::string AsideOf(const std::string& directory) {
  return fmt::format("{}/{}", directory, kDamagedDirectory);
}

absl::Status Empty(Env& env, const std::string& directory, OldFiles old_files) {
  const std::string aside = AsideOf(directory);
  KVORUM_RETURN_IF_ERROR(env.CreateDirectories(aside));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, env.ListDirectory(directory));
  for (const std::string& name : names) {
    if (name == kDamagedDirectory || name == "lost+found") continue;
    const std::string path = fmt::format("{}/{}", directory, name);
    KVORUM_RETURN_IF_ERROR(old_files == OldFiles::kRemoved
                               ? env.RemoveTree(path)
                               : env.Rename(path, fmt::format("{}/{}", aside, name)));
  }
  KVORUM_RETURN_IF_ERROR(env.SyncDirectory(aside));
  return env.SyncDirectory(directory);
}

}  // namespace

absl::Status SetAside(Env& env, const Layout& layout, OldFiles old_files) {
  for (const std::string& directory : Directories(layout))
    KVORUM_RETURN_IF_ERROR(Empty(env, directory, old_files));
  return absl::OkStatus();
}

absl::StatusOr<bool> HasAside(Env& env, const Layout& layout) {
  for (const std::string& directory : Directories(layout)) {
    KVORUM_ASSIGN_OR_RETURN(const bool exists, env.Exists(AsideOf(directory)));
    if (exists) return true;
  }
  return false;
}

absl::Status RemoveAside(Env& env, const Layout& layout) {
  for (const std::string& directory : Directories(layout)) {
    KVORUM_ASSIGN_OR_RETURN(const bool exists, env.Exists(AsideOf(directory)));
    if (!exists) continue;
    KVORUM_RETURN_IF_ERROR(env.RemoveTree(AsideOf(directory)));
    KVORUM_RETURN_IF_ERROR(env.SyncDirectory(directory));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::bootstrap
