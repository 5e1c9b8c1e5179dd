#pragma once

#include <optional>
#include <string>

#include "base/file_state.h"
#include "node/recovery/bounds.h"
#include "node/recovery/identity_record.h"

namespace kvorum::recovery {

// The decisions of a repair, in the order in which they are taken.

/// Whether a member that can still serve may stop for a repair. The member first claims the turn in its
/// report, and then polls the others. If two members do so at once, at least one sees the other's claim, or
/// gets no response and counts the other as down.
struct Turn {
  enum class Kind : uint8_t {
    kGranted,
    kContested,  ///< another member also claims the turn, and will withdraw
    kRefused,
    kOnlyVoter,  ///< there is no other voter to resync from
  };
  Kind kind = Kind::kRefused;
  std::string why{};  ///< the reason for kRefused
};
/// Ignores responses to polls that were sent before `asked_at`.
Turn JudgeTurn(health::ClusterHealth health, MonotonicTime asked_at);

/// A detector's report that the member's data is corrupt, missing or stale.
struct Finding {
  Repair::Cause cause = Repair::Cause::kLog;
  Repair::Evidence evidence = Repair::Evidence::kReported;
  bool is_mismatch = false;  ///< see Repair::is_mismatch
  WallTime time{};
  std::string reason{};
};
/// Moves `repair` to Stage::kDetected. Only Evidence::kStale replaces a finding that is still pending.
Repair WithFinding(Repair repair, const Finding& finding);
/// Withdraws the pending finding, and keeps the count and the bounds of earlier repairs.
Repair WithoutFinding(Repair repair);

/// Whether the files are read again before a repair.
bool NeedsRecheck(const Repair& repair, bool has_waited);

enum class RecheckVerdict : uint8_t { kRepair, kNoRepair, kWait, kFail };
/// `state` is the result of reading the files again.
RecheckVerdict JudgeRecheck(const Repair& repair, FileState state, bool has_waited);

/// How far the member's own WAL can be trusted. `log` is absent if the WAL is unreadable.
std::optional<OwnLog> JudgeOwnLog(const Repair& repair, std::optional<Bounds> log);

/// Records the verdict of JudgeRecovery. From here on, the repair cannot be withdrawn.
Repair WithVerdict(Repair repair, const Verdict& verdict);

enum class OldFiles : uint8_t {
  kKept,  ///< until the next repair
  kRemoved,
  kMismatched,  ///< intact, but outvoted or forced out: kept until an operator removes them
};
/// What happens to the files that the repair replaces.
OldFiles JudgeOldFiles(const Repair& repair);

struct DiskSpace {
  uint64_t free_bytes = 0;
  std::optional<uint64_t> free_log_bytes{};  ///< nothing if the WAL is on the same disk
  uint64_t needed_log_bytes = 0;
};
/// Whether the new files fit beside the old ones.
bool HasSpaceForBoth(const DiskSpace& space, const health::ClusterHealth& health);

/// The member that would send the data; null if no voter has data that can be trusted.
const health::MemberHealth* FindSource(const health::ClusterHealth& health);

enum class Erasure : uint8_t { kNotNeeded, kNeedsVerifiedSource, kNeedsOperator };
/// The condition for deleting the old files to make space. Only an operator discards intact data.
Erasure JudgeErasure(const Repair& repair);

}  // namespace kvorum::recovery
