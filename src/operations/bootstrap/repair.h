#pragma once

#include "operations/bootstrap/identity_file.h"

namespace kvorum::bootstrap {

// Carries out the verdicts of recovery/repair.h. A member restarts under the same ID with an empty WAL and
// database, and resyncs from the leader. The identity file records each stage, so a crash loses nothing.

/// Records a finding (recovery::WithFinding), so that the next start checks the files again and repairs them.
absl::Status RecordCorruption(const Options& options, IdentityFile& record, Repair::Cause cause,
                              const absl::Status& corruption);

/// Takes a repair from kDetected or kDecided to kResyncing, or withdraws the finding if the files are intact.
/// `others` are further addresses to query. `has_waited` is true once this member has been down for two
/// election timeouts. Errors: WaitingError; FailedPrecondition, with advice, if the member cannot be
/// repaired.
absl::Status AdvanceRepair(const Options& options, IdentityFile& record, ClusterMap others, bool has_waited);

/// A member keeps one set of OldFiles::kMismatched. Errors: WaitingError while that set exists.
absl::Status AwaitRemovalOfMismatchedFiles(Env& env, const Layout& layout);

/// The start may be possible later. The text is "waiting " and `reason`.
absl::Status WaitingError(std::string_view reason);
bool IsWaiting(const absl::Status& status);

}  // namespace kvorum::bootstrap
