#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "store/backend/backend.h"

namespace kvorum::backend {

/// A place in a table where one or more records are lost.
struct Hole {
  Bucket bucket{};
  std::string after{};   ///< the key of the previous intact record; empty at the start of the table
  std::string before{};  ///< the key of the next intact record; empty at the end of the table

  enum class Remains : uint8_t {
    kNone,       ///< any number of records are lost
    kUnchecked,  ///< one record is lost, and any byte of `key` and `value` may be wrong
    kSummary,    ///< one record is lost, and `value` is its intact summary (summaries.h)
  };
  Remains remains = Remains::kNone;
  std::string key{};
  std::string value{};
};

struct SalvagedFile {
  /// The intact and the corrected records. Keeps the position of each record in memory.
  std::unique_ptr<ReadView> view;
  std::vector<Hole> holes;  ///< in the order of the file's trees
  /// The records in which the checksum has located one flipped bit.
  std::vector<std::pair<Bucket, std::string>> corrected;
  bool has_lost_dictionary = false;  ///< the records that need that dictionary are among the holes
};

/// Reads the intact records of a corrupt database file that is not being written. Does not use LMDB, and
/// never changes the file. Errors: NotFound; FailedPrecondition if the list of tables is lost, or for a newer
/// format.
absl::StatusOr<SalvagedFile> SalvageFile(const std::string& path);

}  // namespace kvorum::backend
