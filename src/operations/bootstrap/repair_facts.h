#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "node/member/ports.h"
#include "node/recovery/voter_lists.h"
#include "operations/bootstrap/plan.h"

namespace kvorum::bootstrap {

// Turns the other members' responses into the facts that recovery/repair.h judges.

using Urls = std::vector<std::string>;

/// The responses from one address.
struct PeerAnswer {
  absl::StatusOr<health::Report> report;
  absl::StatusOr<member::PeerMembers> members;
};
/// The member of the same cluster and history with the highest applied index; null if none has intact data.
const PeerAnswer* FindNewest(const IdentityRecord& record, const std::vector<PeerAnswer>& answers);
/// Asks the addresses in `known`, and then any further members that the newest list names.
std::vector<PeerAnswer> CollectAnswers(
    const IdentityRecord& record, std::set<Urls> known,
    absl::FunctionRef<bool(const cluster::Member&)> is_self,
    absl::FunctionRef<std::vector<PeerAnswer>(const std::vector<Urls>&)> ask);
recovery::VoterLists VoterListsOf(const IdentityRecord& record, const std::vector<PeerAnswer>& answers);

/// The members that the identity file lists, if any.
std::vector<cluster::Member> RememberedMembers(const IdentityRecord& record);

/// `reports` are in the order of `members`. A machine of another cluster or history, or with another member's
/// ID, counts as not responding.
health::ClusterHealth HealthOf(const IdentityRecord& record, std::vector<cluster::Member> members,
                               const std::vector<absl::StatusOr<health::Report>>& reports);

/// Whether the report is from another process that runs under this member's ID.
bool IsDuplicate(const IdentityRecord& record, const absl::StatusOr<health::Report>& report);

/// The peers to keep in the identity file until the member has a WAL again.
Peers PeersIn(const IdentityRecord& record, const health::ClusterHealth& health);

}  // namespace kvorum::bootstrap
