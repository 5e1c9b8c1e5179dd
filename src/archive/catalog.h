#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/target.h"
#include "base/ids.h"

namespace kvorum::archive {

/// A position of the log, and where the store stood then.
struct Position {
  uint64_t index = 0;
  int64_t revision = 0;
  int64_t unix_ms = 0;
};

/// Some entries of the log in one object.
struct LogPiece {
  uint64_t first = 0;
  Position last;
  std::string name;
  uint64_t bytes = 0;
};

/// The whole state at one position.
struct BaseCopy {
  Position at;
  std::string folder;  ///< of its objects: "info", and the parts
  uint64_t bytes = 0;  ///< of all of them
};

std::string NameOfLog(const std::string& folder, uint64_t first, const Position& last);
std::string FolderOfBase(const std::string& folder, const Position& at);
std::string PartName(const std::string& base_folder, uint32_t part);

/// What an archive has of one cluster, by the objects' names alone.
struct Catalog {
  std::vector<BaseCopy> bases;  ///< that are complete, oldest first
  std::vector<LogPiece> log;    ///< by `first`; pieces may overlap, for several members may have written them
  std::vector<BaseCopy> unfinished{};  ///< being written, or given up

  /// Pieces that follow the entry `index`, each reaching on from the one before, up to the first gap.
  std::vector<LogPiece> After(uint64_t index) const;
  /// The last entry that can be reached: 0 where there is no base.
  Position End() const;
};

/// The folders of the clusters in the archive: "cluster-0123456789abcdef/".
absl::StatusOr<std::vector<std::string>> ListClusters(Target& target);
std::string FolderOf(ClusterId cluster);
absl::StatusOr<Catalog> ReadCatalog(Target& target, const std::string& cluster_folder);

}  // namespace kvorum::archive
