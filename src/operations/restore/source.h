#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/ids.h"
#include "consensus/raft/storage.h"
#include "operations/archive/reader/find_point.h"
#include "operations/archive/target/target.h"
#include "operations/restore/ports.h"
#include "store/backend/backend.h"

namespace kvorum::restore {

// Opens the source of a restore or of a read-only tool. The source is never modified.

/// An archive, the data directory of a stopped Kvorum or etcd member, or a snapshot file.
struct Source {
  std::string place;
  // Only for an archive.
  std::string cluster{};
  std::string timeline{};
  std::string key_file{};
  archive::FlagNames flags{};
};

enum class SourceKind : uint8_t { kArchive, kDirectory, kFile };
absl::StatusOr<SourceKind> KindOf(Env& env, const std::string& place);

/// A database from a data directory or a snapshot file, and the Raft log that continues from it.
struct Stored {
  std::vector<std::unique_ptr<FileLock>> locks{};  ///< keep a member from starting meanwhile
  std::unique_ptr<backend::ReadView> view{};
  backend::AppliedPosition position{};
  uint64_t file_bytes = 0;
  std::string v2_tree{};  ///< of a snapshot file that has v2 keys; also the data of the snapshot in `log`
  std::unique_ptr<raft::MemoryStorage> log = std::make_unique<raft::MemoryStorage>();
  // Unknown for a snapshot file.
  ClusterId cluster{};
  MemberId member{};
  std::string member_dir{};
};

/// Opens a snapshot, or a Kvorum or etcd database. Does not verify the file's checksum.
absl::StatusOr<Stored> OpenFile(const std::string& path, const Ports& ports);
/// Completes a Stored that has only its view.
absl::StatusOr<Stored> StoredOf(std::unique_ptr<backend::ReadView> view, const std::string& path,
                                const Ports& ports);

using FileOpener = std::function<absl::StatusOr<Stored>(const std::string& path)>;
/// Opens the database with `open_file`, or else with OpenFile. Errors: Unavailable while a member is using
/// the directory.
absl::StatusOr<Stored> OpenDirectory(const std::string& path, const Ports& ports,
                                     FileOpener open_file = nullptr);

}  // namespace kvorum::restore
