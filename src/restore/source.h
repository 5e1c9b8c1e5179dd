#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/reader/find_point.h"
#include "archive/target/target.h"
#include "backend/backend.h"
#include "base/ids.h"
#include "raft/storage.h"
#include "restore/ports.h"

namespace kvorum::restore {

// Opens what a restore, or a tool that only reads, is given. Nothing there is changed or created.

/// An archive, the data directory of a stopped member, ours or etcd's, or a snapshot file.
struct Source {
  std::string place;
  // Of an archive.
  std::string cluster{};
  std::string timeline{};
  std::string key_file{};
  archive::FlagNames flags{};
};

enum class SourceKind : uint8_t { kArchive, kDirectory, kFile };
absl::StatusOr<SourceKind> KindOf(Env& env, const std::string& place);

/// A database outside of an archive, and the log that goes on from it.
struct Stored {
  std::vector<std::unique_ptr<FileLock>> locks{};  ///< no member starts meanwhile
  std::unique_ptr<backend::ReadView> view{};
  backend::AppliedPosition position{};
  uint64_t file_bytes = 0;
  std::unique_ptr<raft::MemoryStorage> log = std::make_unique<raft::MemoryStorage>();
  // A file does not tell these.
  ClusterId cluster{};
  MemberId member{};
  std::string member_dir{};
};

/// A snapshot, or a database of ours or etcd's. Its checksum is not looked at.
absl::StatusOr<Stored> OpenFile(const std::string& path, const Ports& ports);
/// Errors: Unavailable while a member uses it.
absl::StatusOr<Stored> OpenDirectory(const std::string& path, const Ports& ports);

}  // namespace kvorum::restore
