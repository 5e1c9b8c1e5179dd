#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "bootstrap/plan.h"
#include "member/ports.h"

namespace kvorum::bootstrap {

// Turns the other members' responses into the facts that recovery/repair.h judges.

/// What the machine at one address has answered.
struct PeerAnswer {
  absl::StatusOr<health::Report> report;
  absl::StatusOr<member::PeerMembers> members;
};
/// The member of the record's cluster and history that has applied most; null if none has intact data.
const PeerAnswer* FindNewest(const IdentityRecord& record, const std::vector<PeerAnswer>& answers);

/// The members as the record has them; empty if it has none.
std::vector<cluster::Member> RememberedMembers(const IdentityRecord& record);

/// `reports` are in the order of `members`. A machine of another cluster or history, or with another member's
/// ID, counts as not responding.
health::ClusterHealth HealthOf(const IdentityRecord& record, std::vector<cluster::Member> members,
                               const std::vector<absl::StatusOr<health::Report>>& reports);

/// Whether the report is from another process that runs as the record's member.
bool IsTwin(const IdentityRecord& record, const absl::StatusOr<health::Report>& report);

/// What the record says of the others until the member has a log again.
Peers PeersIn(const IdentityRecord& record, const health::ClusterHealth& health);

}  // namespace kvorum::bootstrap
