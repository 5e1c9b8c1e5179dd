#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "cmd/kvorumutl/commands.h"
#include "operations/restore/point.h"
#include "store/mvcc/store.h"

namespace kvorum::utl {

// These functions read a backup without a cluster, by rebuilding the database in a temporary directory.
// Errors: those of RebuildPoint.

/// Prints the value. Errors: NotFound if there was no such key.
absl::Status PrintValue(const restore::Source& source, const archive::Goal& goal, const std::string& key,
                        const Context& context);
/// Importing a key without its lease would make a lock or a service registration permanent.
enum class Leased : uint8_t { kLeaveOut, kTake };
/// Prints the keys for `kvorumctl import`, and reports skipped keys.
absl::Status ExportKeys(const restore::Source& source, const archive::Goal& goal, const std::string& prefix,
                        Leased leased, const Context& context);
/// The result of HashKV on a member with this data.
absl::StatusOr<mvcc::HashResult> HashKeys(const restore::Source& source, int64_t revision,
                                          const Context& context);
/// Prints a line for each change from `first` to `last`: both by revision, or both by time. `last` may be
/// empty, or past the end. Errors: OutOfRange if the history does not reach back so far.
absl::Status PrintChanges(const restore::Source& source, const archive::Goal& first,
                          const archive::Goal& last, const std::string& prefix, const Context& context);

}  // namespace kvorum::utl
