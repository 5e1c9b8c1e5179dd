#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "archive/reader/rebuild.h"
#include "backend/backend.h"
#include "restore/ports.h"
#include "restore/source.h"

namespace kvorum::restore {

struct Wanted {
  archive::Goal goal;
  /// If set, the database is only for reading, and keeps the changes since this revision or time if it can.
  std::optional<archive::Goal> history_since{};
  /// Reads the timeline that the cluster was on at this time, if that can be told.
  std::optional<int64_t> timeline_at{};
  bool compression = false;  ///< of the database
};

struct Reached : archive::Rebuilt {
  ClusterId cluster;  ///< 0: a snapshot file does not tell
};

/// Makes the database of a point in time in `directory`, logs which point that is, and lets `use` read or
/// change it. Errors: OutOfRange for a point that the source does not reach, Unavailable for a directory in
/// use, DataLoss; those of `use`.
absl::Status RebuildPoint(const Source& source, const Wanted& wanted, const std::string& directory,
                          const Ports& ports,
                          absl::FunctionRef<absl::Status(backend::Backend&, const Reached&)> use);

}  // namespace kvorum::restore
