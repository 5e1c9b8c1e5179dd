#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "cmd/kvorumutl/commands.h"
#include "mvcc/store.h"
#include "restore/point.h"

namespace kvorum::utl {

// Reads the keys of a backup without a cluster. Each rebuilds its database in the directory for temporary
// files, and removes that. Errors: those of RebuildPoint.

/// Prints the value. Errors: NotFound if there was no such key.
absl::Status PrintValue(const restore::Source& source, const archive::Goal& goal, const std::string& key,
                        const Context& with);
/// An import would make a lock, or the sign that a service is alive, permanent.
enum class Leased : uint8_t { kLeaveOut, kTake };
/// Prints what `kvorumctl import` takes, and names what it leaves out.
absl::Status ExportKeys(const restore::Source& source, const archive::Goal& goal, const std::string& prefix,
                        Leased leased, const Context& with);
/// What a member with these data would answer to HashKV.
absl::StatusOr<mvcc::HashResult> HashKeys(const restore::Source& source, int64_t revision,
                                          const Context& with);
/// Prints a line for each change from `first` to `last`: both by revision, or both by time. `last` may be
/// empty, or lie behind the end. Errors: OutOfRange if the history does not reach back so far.
absl::Status PrintChanges(const restore::Source& source, const archive::Goal& first,
                          const archive::Goal& last, const std::string& prefix, const Context& with);

}  // namespace kvorum::utl
