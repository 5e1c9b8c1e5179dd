#include "operations/bootstrap/set_aside.h"

#include <algorithm>
#include <array>

#include "base/damaged_files.h"
#include "base/status.h"
#include "consensus/snap/snapshotter.h"
#include "consensus/wal/segments.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"

namespace kvorum::bootstrap {
namespace {

/// Any of these directories may also hold files of the operator or of other programs.
struct Directory {
  std::string path;
  bool (*is_own)(std::string_view name);

  Directory Aside() const { return {fmt::format("{}/{}", path, kDamagedDirectory), is_own}; }
  std::string MismatchPath() const { return Aside().path + "/mismatch"; }
};

std::array<Directory, 3> Directories(const Layout& layout) {
  return {{{layout.backend_dir, &backend::IsOwnFile},
           {layout.snap_dir, &snap::IsOwnFile},
           {layout.wal_dir, &wal::IsOwnFile}}};
}

/// Removes Kvorum's files, or moves them to `destination` if that is given.
absl::Status Empty(Env& env, const Directory& directory, const std::string& destination = "") {
  const absl::StatusOr<std::vector<std::string>> names = env.ListDirectory(directory.path);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(names.status());
  for (const std::string& name : *names) {
    if (!directory.is_own(name)) continue;
    const std::string path = fmt::format("{}/{}", directory.path, name);
    if (!destination.empty())
      KVORUM_RETURN_IF_ERROR(env.Rename(path, fmt::format("{}/{}", destination, name)));
    // Also after a move: a power failure can leave a file with both names, and rename() then changes nothing.
    KVORUM_RETURN_IF_ERROR(env.RemoveTree(path));
  }
  if (!destination.empty()) KVORUM_RETURN_IF_ERROR(env.SyncDirectory(destination));
  return env.SyncDirectory(directory.path);
}

}  // namespace

absl::Status SetAside(Env& env, const Layout& layout, OldFiles old_files) {
  for (const Directory& directory : Directories(layout)) {
    const std::string aside =
        old_files == OldFiles::kMismatched ? directory.MismatchPath() : directory.Aside().path;
    KVORUM_RETURN_IF_ERROR(env.CreateDirectories(aside));
    KVORUM_RETURN_IF_ERROR(Empty(env, directory, old_files == OldFiles::kRemoved ? "" : aside));
  }
  return absl::OkStatus();
}

absl::Status SetDatabaseAside(Env& env, const Layout& layout) {
  const Directory directory = Directories(layout).front();
  KVORUM_RETURN_IF_ERROR(env.CreateDirectories(directory.Aside().path));
  return Empty(env, directory, directory.Aside().path);
}

absl::StatusOr<bool> HasMismatchedFiles(Env& env, const Layout& layout) {
  for (const Directory& directory : Directories(layout)) {
    const absl::StatusOr<std::vector<std::string>> names = env.ListDirectory(directory.MismatchPath());
    if (absl::IsNotFound(names.status())) continue;
    KVORUM_RETURN_IF_ERROR(names.status());
    if (std::ranges::any_of(*names, directory.is_own)) return true;
  }
  return false;
}

std::string MismatchedSnapshotsPath(const Layout& layout) { return Directories(layout)[1].MismatchPath(); }

absl::StatusOr<bool> HasAside(Env& env, const Layout& layout) {
  for (const Directory& directory : Directories(layout)) {
    KVORUM_ASSIGN_OR_RETURN(const bool exists, env.Exists(directory.Aside().path));
    if (exists) return true;
  }
  return false;
}

absl::Status RemoveAside(Env& env, const Layout& layout) {
  for (const Directory& directory : Directories(layout)) {
    const Directory aside = directory.Aside();
    KVORUM_RETURN_IF_ERROR(Empty(env, aside));
    const absl::StatusOr<std::vector<std::string>> left = env.ListDirectory(aside.path);
    if (absl::IsNotFound(left.status())) continue;
    KVORUM_RETURN_IF_ERROR(left.status());
    if (!left->empty()) continue;
    KVORUM_RETURN_IF_ERROR(env.RemoveTree(aside.path));
    KVORUM_RETURN_IF_ERROR(env.SyncDirectory(directory.path));
  }
  return absl::OkStatus();
}

absl::Status RemoveLog(Env& env, const Layout& layout) { return Empty(env, Directories(layout).back()); }

absl::Status RemoveData(Env& env, const Layout& layout) {
  // The WAL goes first, so that no member starts from what is left.
  KVORUM_RETURN_IF_ERROR(RemoveLog(env, layout));
  for (const Directory& directory : Directories(layout)) KVORUM_RETURN_IF_ERROR(Empty(env, directory));
  return absl::OkStatus();
}

}  // namespace kvorum::bootstrap
