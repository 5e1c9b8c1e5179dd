#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "bootstrap/bootstrap.h"
#include "cluster/cluster.h"
#include "recovery/bounds.h"
#include "wal/wal.h"

namespace kvorum::bootstrap {

/// What can still be read of a data directory that is damaged somewhere.
struct Salvage {
  std::optional<wal::Metadata> owner;
  /// The term, and the end of the log; nothing unless the whole log can be read.
  std::optional<recovery::Bounds> log;
  std::optional<LogEnd> log_end;  ///< likewise
  /// From the database, or else from the newest snapshot and the log. Empty if neither tells.
  std::vector<cluster::Member> members;
  identity::HistoryId history;  ///< from the database
};

Salvage ReadSalvage(const Layout& layout, const wal::Options& options);

enum class Restorer : uint8_t { kNone, kEtcd, kKvorum };
/// Whose tool has restored the WAL and the database, provided that no member has used them since. Errors: of
/// listing the snapshot directory.
absl::StatusOr<Restorer> FindUnusedRestore(const Layout& layout, const wal::Options& options);

}  // namespace kvorum::bootstrap
