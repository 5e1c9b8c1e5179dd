#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "operations/archive/reader/rebuild.h"
#include "operations/restore/ports.h"
#include "operations/restore/salvage.h"
#include "operations/restore/source.h"
#include "store/backend/backend.h"

namespace kvorum::restore {

struct RebuildOptions {
  archive::Goal goal{};
  /// Gets the changes on the way to the goal, as far back as wanted if possible. Borrowed; may be null.
  archive::ChangeWindow* changes = nullptr;
  /// Selects the timeline that the cluster was on at this time, if that can be determined.
  std::optional<int64_t> timeline_at{};
  /// Whether the database compresses values; by default, as the source did.
  std::optional<bool> compression = false;
  /// Whether a cluster will start from the result. A default timeline that may be a mistake is then an error
  /// instead of a warning.
  bool needs_clear_intent = false;
  /// If set, a corrupt database is salvaged, and `goal` must be empty.
  std::optional<Uncertain> salvage{};
  /// Whether the caller will compact the database at a later revision, so that old values may be missing.
  bool may_drop_history = false;
};

struct RebuiltPoint : archive::Rebuilt {
  ClusterId cluster;              ///< 0 for a snapshot file, which contains no cluster ID
  MemberId member;                ///< 0 unless the source is a data directory
  Losses losses;                  ///< of a salvage
  int64_t archived_revision = 0;  ///< see archive::HighestRevision; 0 unless the source is an archive
};

/// Builds the database for a point in time in `directory`, logs the point that was reached, and calls `use`
/// to read or change the database. Errors: OutOfRange for a point that the source does not cover, Unavailable
/// for a data directory in use, DataLoss, and any error of `use`.
absl::Status RebuildPoint(const Source& source, const RebuildOptions& options, const std::string& directory,
                          const Ports& ports,
                          absl::FunctionRef<absl::Status(backend::Backend&, const RebuiltPoint&)> use);

}  // namespace kvorum::restore
