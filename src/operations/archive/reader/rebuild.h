#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/ids.h"
#include "base/log.h"
#include "consensus/raft/storage.h"
#include "operations/archive/format/base_backup.h"
#include "operations/archive/reader/find_point.h"
#include "store/apply/find_time.h"
#include "store/backend/backend.h"

namespace kvorum::archive {

/// The starting point of a replay: the identity of a database, and the log that continues from it.
struct ReplayStart {
  ClusterId cluster;
  MemberId member;  ///< the member that wrote the log; 0 if unknown
  /// The Raft storage as a starting member would load it, including the snapshot.
  std::unique_ptr<raft::MemoryStorage> log;
  /// Returns the entries after the database's position, part by part; nullopt at the end.
  std::function<absl::StatusOr<std::optional<LogPart>>()> next;
  bool lacks_v2_index = false;  ///< see UncertainV2Writes
};

struct Rebuilt {
  backend::AppliedPosition position;
  int64_t revision = 0;
  std::string v2_tree;              ///< as a snapshot's data
  std::string uncertain_v2_writes;  ///< see UncertainV2Writes::Text
  std::vector<apply::Stamp> times;  ///< of the revisions, as far as known
  int64_t history_from = 0;         ///< the initial database had every change from this revision on
};

/// Whether replayed compactions remove history. A database that was built with kKeep may only be read.
enum class History : uint8_t { kCompact, kKeep };

/// Applies entries to `database` as a member would, up to the index or revision of `goal`, or else to the
/// end. Errors: OutOfRange if the goal cannot be reached, with a point that can; errors from reading the log.
absl::StatusOr<Rebuilt> Replay(backend::Backend& database, ReplayStart replay_start, const Goal& goal,
                               History history, const FlagNames& flags = {});

/// Calls `fill`, which builds a database from a base backup, for the newest base backup of `point`. Falls
/// back to older ones while they are corrupt or missing. `target` must outlive the result.
absl::StatusOr<ReplayStart> PrepareReplay(Target& target, const Point& point, Logger& logger,
                                          absl::FunctionRef<absl::Status(const BaseInfo&)> fill);

/// Returns `view` as of an earlier `revision`. Leases that keys had then, and that have ended since, are
/// recreated with a TTL of one hour. Errors: OutOfRange if the revision was compacted.
absl::StatusOr<std::unique_ptr<backend::ReadView>> RewindToRevision(std::unique_ptr<backend::ReadView> view,
                                                                    int64_t revision);

}  // namespace kvorum::archive
