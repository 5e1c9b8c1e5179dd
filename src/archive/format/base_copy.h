#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "archive/format/catalog.h"
#include "archive/format/log_object.h"
#include "archive/target/target.h"
#include "backend/record_stream.h"
#include "member/ports.h"
#include "proto/archive.pb.h"
#include "raft/types.h"

namespace kvorum::archive {

// Base copies (docs/formats.md, "Archive").

/// Writes the records as objects of some megabytes, calls `between` after each, and then writes the rest.
absl::StatusOr<BaseCopy> WriteBase(Target& target, const Catalog& timeline, member::StateCopy copy,
                                   const Link& link, int64_t unix_ms, Codec codec,
                                   absl::FunctionRef<absl::Status()> between);
absl::Status RemoveBase(Target& target, const std::string& folder);

/// A base copy without its records.
struct BaseInfo {
  BaseCopy copy;
  raft::Snapshot snapshot;
  uint64_t record_bytes = 0;
  Tip tip;  ///< with the time of its last request, or else that of the copy
};
/// Errors: DataLoss where it is damaged, not what its name says, or lacks a part; NotFound.
absl::StatusOr<BaseInfo> ReadBaseInfo(Target& target, ClusterId cluster, const BaseCopy& base);

/// Calls `take` for each record, in key order. Errors: DataLoss where something is damaged or missing, and
/// what `take` says.
absl::Status ReadRecords(Target& target, const BaseCopy& base, backend::RecordDecoder::Take take);

}  // namespace kvorum::archive
