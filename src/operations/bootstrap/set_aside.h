#pragma once

#include <cstdint>

#include "node/recovery/repair.h"
#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

// A member that resyncs or rejoins keeps the old database, snapshots and WAL for inspection, each in a
// subdirectory kDamagedDirectory. These steps can be repeated after a crash.

using recovery::OldFiles;

/// Empties the three directories, except for files that were set aside earlier.
absl::Status SetAside(Env& env, const Layout& layout, OldFiles old_files);
absl::Status SetDatabaseAside(Env& env, const Layout& layout);
/// Leaves OldFiles::kMismatched alone.
absl::Status RemoveAside(Env& env, const Layout& layout);
absl::StatusOr<bool> HasAside(Env& env, const Layout& layout);
absl::StatusOr<bool> HasMismatchedFiles(Env& env, const Layout& layout);
/// The directory for the snapshots and databases among OldFiles::kMismatched.
std::string MismatchedSnapshotsPath(const Layout& layout);

// These remove only files with Kvorum's names, and keep the directories, which may be mount points.
absl::Status RemoveLog(Env& env, const Layout& layout);
/// Removes the WAL, the database and the snapshot files.
absl::Status RemoveData(Env& env, const Layout& layout);

}  // namespace kvorum::bootstrap
