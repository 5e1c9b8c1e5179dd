#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "apply/find_time.h"
#include "archive/format/base_copy.h"
#include "archive/reader/find_point.h"
#include "backend/backend.h"
#include "base/ids.h"
#include "base/log.h"
#include "raft/storage.h"

namespace kvorum::archive {

/// What belongs to a database, and the log that goes on from it.
struct Beginning {
  ClusterId cluster;
  MemberId member;  ///< whose log it is; 0: not known
  /// As a member that starts has it: its snapshot, and what it knows.
  std::unique_ptr<raft::MemoryStorage> log;
  /// Gives the entries behind the database, part by part; nothing at the end.
  std::function<absl::StatusOr<std::optional<LogPart>>()> next;
};

struct Rebuilt {
  backend::AppliedPosition position;
  int64_t revision = 0;
  /// The keys of the v2 API as a snapshot's data; empty where there are none.
  std::string v2_keys;
  std::vector<apply::Stamp> times;  ///< of the revisions, as far as known
  int64_t history_from = 0;         ///< the database had every change from this revision on when it began
};

/// Whether compactions in the log remove anything. A database that has kept it is only good for reading.
enum class History : uint8_t { kCompact, kKeep };

/// Applies entries to `database` as a member does, up to `goal`: an index or a revision, or else the end.
/// Errors: OutOfRange where the goal cannot be reached, with what can; those of the log.
absl::StatusOr<Rebuilt> Replay(backend::Backend& database, Beginning beginning, const Goal& goal,
                               History history, const FlagNames& flags = {});

/// Calls `fill` for the newest base copy of the point, and for older ones while it fails with damage. `fill`
/// makes a database of its records. The target outlives the result.
absl::StatusOr<Beginning> BeginningOf(Target& target, const Point& point, Logger& logger,
                                      absl::FunctionRef<absl::Status(const BaseInfo&)> fill);

/// `view` as it was at a revision that lies in its past. Leases that keys had then and that are gone since
/// have an hour. Errors: OutOfRange where that was compacted.
absl::StatusOr<std::unique_ptr<backend::ReadView>> CutBack(std::unique_ptr<backend::ReadView> view,
                                                           int64_t revision);
/// The store's revision in a database.
absl::StatusOr<int64_t> RevisionOf(backend::ReadView& view);

}  // namespace kvorum::archive
