#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/file_state.h"
#include "bootstrap/record.h"
#include "bootstrap/recovery.h"
#include "bootstrap/salvage.h"
#include "member/ports.h"

namespace kvorum::bootstrap {

// The decisions of a repair, as pure functions. repair.cc reads the files, asks the other members and acts.
// recovery.h decides whether giving up the log is safe.

/// Whether the files are read again before a repair.
bool NeedsSecondLook(const Repair& repair, bool has_waited);

enum class SecondLook : uint8_t { kRepair, kNoRepair, kWait, kFail };
/// `state`: of the files when they were read again.
SecondLook JudgeSecondLook(const Repair& repair, FileState state, bool has_waited);

/// What the member's own log is worth, if it can be read.
std::optional<OwnLog> JudgeOwnLog(const Repair& repair, const Salvage& salvage);

/// What the machine at one address has answered.
struct PeerAnswer {
  absl::StatusOr<health::Report> report;
  absl::StatusOr<member::PeerMembers> members;
};
/// The member of the record's cluster and history that has applied most; null if none has intact data.
const PeerAnswer* FindNewest(const Record& record, const std::vector<PeerAnswer>& answers);

/// The members as the record has them; empty if it has none.
std::vector<cluster::Member> RememberedMembers(const Record& record);

/// `reports` are in the order of `members`. A machine of another cluster or history, or with another member's
/// ID, counts as not responding.
health::ClusterHealth HealthOf(const Record& record, std::vector<cluster::Member> members,
                               const std::vector<absl::StatusOr<health::Report>>& reports);

/// Whether the report is from another process that runs as the record's member.
bool IsTwin(const Record& record, const absl::StatusOr<health::Report>& report);

/// What the record says of the others until the member has a log again.
Peers PeersIn(const Record& record, const health::ClusterHealth& health);

struct Room {
  uint64_t free_bytes = 0;
  std::optional<uint64_t> free_log_bytes{};  ///< nothing if the WAL is on the same disk
  uint64_t needed_log_bytes = 0;
};
/// Whether the new files fit beside the old ones.
bool HasRoomForBoth(const Room& room, const health::ClusterHealth& health);

/// The member that would send the data; null if no voter has data that can be trusted.
const health::MemberHealth* FindSource(const health::ClusterHealth& health);

}  // namespace kvorum::bootstrap
