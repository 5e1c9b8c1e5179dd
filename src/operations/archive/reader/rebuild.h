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
#include "operations/archive/reader/change_window.h"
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
  /// Returns the user who made a revision that the database already has, or "". May be null.
  std::function<std::string(int64_t revision)> user_of{};
};

struct Rebuilt {
  backend::AppliedPosition position;
  int64_t revision = 0;
  std::string v2_tree;              ///< as a snapshot's data
  std::string uncertain_v2_writes;  ///< see UncertainV2Writes::Text
  std::vector<apply::Stamp> times;  ///< of the revisions, as far as known
};

/// Applies entries to `database` as a member would, up to the index or revision of `goal`, or else to the
/// end. Passes the database's history and each new change to `changes`, unless that is null. Errors:
/// OutOfRange if the goal cannot be reached, with a point that can; errors from the log and from `changes`.
absl::StatusOr<Rebuilt> Replay(backend::Backend& database, ReplayStart replay_start, const Goal& goal,
                               ChangeWindow* changes, const FlagNames& flags = {});

/// Calls `fill`, which builds a database from a base backup, for the newest base backup of `point`. Falls
/// back to older ones while they are corrupt or missing. `target` must outlive the result.
absl::StatusOr<ReplayStart> PrepareReplay(Target& target, const Point& point, Logger& logger,
                                          absl::FunctionRef<absl::Status(const BaseInfo&)> fill);

/// Returns `view` as of an earlier `revision`. Leases that keys had then, and that have ended since, are
/// recreated with a TTL of one hour. Errors: OutOfRange if the revision was compacted.
absl::StatusOr<std::unique_ptr<backend::ReadView>> RewindToRevision(std::unique_ptr<backend::ReadView> view,
                                                                    int64_t revision);

}  // namespace kvorum::archive
