#pragma once

#include "bootstrap/record_file.h"

namespace kvorum::bootstrap {

// A member repairs itself by beginning again under its own id, with an empty log and database, which the
// leader fills as it would a new member's. recovery.h says when that is safe. The steps are in the record, so
// a crash at any of them loses nothing.

/// Has the next start look at the files again and repair them, unless that is asked for already and this says
/// no worse.
absl::Status NoteDamage(const Options& options, RecordFile& record, Repair::Cause cause,
                        const absl::Status& damage);

/// Takes a repair from kFound or kDecided to kRefilling, or drops it if the files are sound. `others` may be
/// members. `has_waited` says that this one has been down for two election timeouts. Errors: one for which
/// IsWaiting; FailedPrecondition if the member cannot be repaired, with what the operator can do.
absl::Status AdvanceRepair(const Options& options, RecordFile& record, ClusterMap others, bool has_waited);

/// A member keeps one set of OldFiles::kMismatched. Errors: one for which IsWaiting, while that set exists.
absl::Status AwaitRemovalOfMismatchedFiles(Env& env, const Layout& layout);

/// The start may be possible later. The text is "waiting " and `what`.
absl::Status WaitingError(std::string_view what);
bool IsWaiting(const absl::Status& status);

}  // namespace kvorum::bootstrap
