#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/arguments.h"
#include "cmd/cli/connection.h"
#include "operations/restore/point.h"

namespace kvorum::ctl {

/// How far back the history in a member's database reaches.
struct HistoryReach {
  uint64_t cluster_id = 0;
  int64_t current_revision = 0;
  int64_t compact_revision = 0;      ///< the oldest state that can be read; 0 if never compacted
  int64_t compact_unix_seconds = 0;  ///< 0 if unknown
};
/// Errors: unexplained ones of the call; Unimplemented from etcd.
absl::StatusOr<HistoryReach> ReadHistoryReach(cli::Connection& connection);

/// "revision 17, 2026-05-01 10:30:15".
std::string PointText(int64_t revision, int64_t unix_seconds);

/// Fetches the cluster's archive through a member, and rebuilds a database in a temporary directory. See
/// restore::RebuildPoint. Waits a few seconds for an archive that has not yet reached the last compaction.
/// Errors: those of `use`; for all others, an error that says how far back the history reaches.
absl::Status RebuildFromArchive(
    cli::Connection& connection, const std::string& key_file, const HistoryReach& reach,
    const restore::RebuildOptions& options,
    absl::FunctionRef<absl::Status(backend::Backend&, const restore::RebuiltPoint&)> use);

/// The flag for `key_file`.
inline constexpr CommandFlag kArchiveKeyFlag = {
    "archive-key-file", "", "The archive's keys, while authentication is off (default: the member's file)"};

}  // namespace kvorum::ctl
