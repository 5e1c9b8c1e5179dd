#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "consensus/raft/types.h"
#include "node/member/ports.h"
#include "operations/archive/format/catalog.h"
#include "operations/archive/format/log_object.h"
#include "operations/archive/target/target.h"
#include "proto/archive.pb.h"
#include "store/backend/record_stream.h"

namespace kvorum::archive {

// Base backups (docs/internals/formats.md, "Archive").

/// Writes the records as parts of a few megabytes, calls `between` after each part, and writes "info" last.
absl::StatusOr<BaseBackup> WriteBase(Target& target, const Catalog& timeline, member::StateCopy copy,
                                     const Link& link, int64_t unix_ms, Codec codec,
                                     absl::FunctionRef<absl::Status()> between);
absl::Status RemoveBase(Target& target, const std::string& folder);

/// The metadata of a base backup, without its records.
struct BaseInfo {
  BaseBackup copy;
  raft::Snapshot snapshot;
  uint64_t record_bytes = 0;
  Tip tip;                    ///< has the time of the last request, or else the time of the backup
  bool has_v2_index = false;  ///< see UncertainV2Writes
};
/// Errors: DataLoss if the backup is corrupt, does not match its name, or lacks a part; NotFound.
absl::StatusOr<BaseInfo> ReadBaseInfo(Target& target, ClusterId cluster, const BaseBackup& base);

/// Whether the member that wrote the backup compressed its database. Reads the first part.
absl::StatusOr<bool> IsOfCompressedDatabase(Target& target, const BaseBackup& base);

/// Calls `take` for each record, in key order. Errors: DataLoss if data is corrupt or missing; any error of
/// `take`.
absl::Status ReadRecords(Target& target, const BaseBackup& base, backend::RecordDecoder::Take take);

}  // namespace kvorum::archive
