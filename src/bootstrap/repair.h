#pragma once

#include "absl/status/statusor.h"
#include "bootstrap/bootstrap.h"
#include "bootstrap/notes.h"

namespace kvorum::bootstrap {

// A member repairs itself by beginning again under its own id, with an empty log and database, which the
// leader fills as it would a new member's. survey.h says when that is safe. The steps are in RepairNote, so
// a crash at any of them loses nothing.

/// Has the next start look at the files again and repair them, unless that is asked for already and this says
/// no worse.
absl::Status NoteDamage(const Options& options, RepairNote::Cause cause, const absl::Status& damage);

/// Prepare, after the repair that was asked for, or that Prepare finds necessary. `has_waited` says that the
/// member has been down for two election timeouts. Errors besides: one for which IsWaiting;
/// FailedPrecondition if the member cannot be repaired, with what the operator can do.
absl::StatusOr<Prepared> RepairAndPrepare(const Options& options, bool has_waited);
/// The start may be possible later. The text is "waiting " and `what`.
absl::Status WaitingError(std::string_view what);
bool IsWaiting(const absl::Status& status);

/// The member has its log on the disk up to the floor.
absl::Status NoteRepaired(const Options& options);

}  // namespace kvorum::bootstrap
