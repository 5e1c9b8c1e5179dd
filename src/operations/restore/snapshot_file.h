#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/env.h"
#include "base/log.h"

namespace kvorum::restore {

/// What `snapshot status` tells (docs/internals/etcd/ctl.md, "etcdutl"; docs/internals/etcd/bbolt-format.md,
/// "Snapshot status").
struct SnapshotStatus {
  uint32_t hash = 0;         ///< CRC-32C of all buckets
  int64_t revision = 0;      ///< of the last record
  uint64_t total_keys = 0;   ///< that exist at that revision
  uint64_t total_bytes = 0;  ///< of the database
  std::string version;       ///< of its form; empty where it does not say one
};
/// Reads the whole file. Errors: NotFound, DataLoss for a file that is damaged or has no such records.
absl::StatusOr<SnapshotStatus> ReadSnapshotStatus(const std::string& path);

/// The sum behind a database that a server sent; a file copied from a data directory has none.
enum class SumCheck : uint8_t { kRequired, kSkip };
/// Errors: FailedPrecondition where a sum is required and there is none.
absl::Status CheckHasSum(Env& env, const std::string& path, SumCheck check);
/// Reads the whole file. Errors: DataLoss where the sum does not fit. REQUIRES: there is one
absl::Status CheckSum(Env& env, const std::string& path, SumCheck check);
/// For a file that may also be a copied database, which gets a warning. Errors: those above.
absl::Status CheckSumIfAny(Env& env, const std::string& path, Logger& logger);

}  // namespace kvorum::restore
