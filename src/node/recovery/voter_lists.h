#pragma once

#include <vector>

#include "absl/status/status.h"
#include "node/recovery/identity_record.h"

namespace kvorum::recovery {

/// What a member that needs a repair knows about the membership.
struct VoterLists {
  struct Reported {
    MemberId source;
    raft::Index applied;
    raft::EntryId log_end;
    std::vector<cluster::Member> members;
  };
  /// From all machines with intact data, including learners and removed members.
  std::vector<Reported> reported{};
  Peers remembered{};
};

/// The last entry of the member's log. REQUIRES: the member reports its log
raft::EntryId EndOf(const health::MemberHealth& member);

/// Whether the member responds, and neither waits for a repair nor is resyncing.
bool HasIntactData(const health::MemberHealth& member);

/// Returns Unavailable if the responding voters may have missed a change of the voters, and with that change
/// the entries that other majorities have committed. `best_copy` is the most advanced log of those voters.
/// REQUIRES: `health` has the members of the newest reported list, and reports that are newer than all lists
absl::Status CheckVoters(const health::ClusterHealth& health, const VoterLists& lists,
                         raft::EntryId best_copy);

}  // namespace kvorum::recovery
