#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "consensus/wal/wal.h"
#include "node/recovery/bounds.h"
#include "operations/bootstrap/bootstrap.h"
#include "store/cluster/cluster.h"

namespace kvorum::bootstrap {

/// The readable parts of a corrupt data directory.
struct Salvage {
  std::optional<wal::Metadata> owner;
  /// The term and the last entry; absent unless the whole WAL is readable.
  std::optional<recovery::Bounds> log;
  std::optional<LogEnd> log_end;  ///< present together with `log`
  /// From the database, or else from the newest snapshot and the WAL. May be empty.
  std::vector<cluster::Member> members;
  identity::HistoryId history;  ///< from the database
};

Salvage ReadSalvage(const Layout& layout, const wal::Options& options);

enum class Restorer : uint8_t { kNone, kEtcd, kKvorum };
/// Which tool has restored the WAL and the database, provided that no member has used them since. Fails if
/// the snapshot directory cannot be listed.
absl::StatusOr<Restorer> FindUnusedRestore(const Layout& layout, const wal::Options& options);

}  // namespace kvorum::bootstrap
