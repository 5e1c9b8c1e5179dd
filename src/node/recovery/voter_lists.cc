#include "node/recovery/voter_lists.h"

#include <algorithm>
#include <set>
#include <string>

#include "base/manual.h"
#include "base/status.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace kvorum::recovery {
namespace {

std::set<MemberId> VotersIn(const auto& members) {
  std::set<MemberId> voters;
  for (const cluster::Member& member : members) {
    if (member.votes()) voters.insert(member.id);
  }
  return voters;
}

const VoterLists::Reported* ListFrom(const VoterLists& lists, MemberId source) {
  const auto found = std::ranges::find(lists.reported, source, &VoterLists::Reported::source);
  return found == lists.reported.end() ? nullptr : &*found;
}

absl::Status NewerDataError(const health::ClusterHealth& health, MemberId holder) {
  const health::MemberHealth* const member = health.Find(holder);
  return absl::UnavailableError(fmt::format(
      "the running voters have missed the latest membership change or later writes; start any "
      "other voters, or if there are none left, use --force-new-cluster on {}, which has newer data",
      member != nullptr ? member->label() : fmt::format("member {:x}", holder.value())));
}

/// REQUIRES: no reported list is newer than the remembered one
absl::Status CheckRememberedVoters(const health::ClusterHealth& health, const VoterLists& lists,
                                   raft::EntryId best_copy) {
  std::set<MemberId> reported = VotersIn(health.members);
  reported.erase(health.local.id);
  std::set<MemberId> remembered;
  for (const auto& [id, peer] : lists.remembered.others) {
    if (peer.votes) remembered.insert(id);
  }
  if (remembered == reported) return absl::OkStatus();
  for (const MemberId id : remembered) {
    const VoterLists::Reported* const list = ListFrom(lists, id);
    if (list == nullptr) {
      return absl::UnavailableError(fmt::format(
          "no response from {}, and the running members have missed the latest membership change; if "
          "quorum is permanently lost, use --force-new-cluster on the member with the newest data",
          fmt::join(lists.remembered.others.at(id).urls, ", ")));
    }
    if (best_copy < list->log_end) return NewerDataError(health, id);
  }
  return absl::OkStatus();
}

/// The most advanced log has every membership change that the listed voters have committed.
absl::Status CheckUnappliedChanges(const health::ClusterHealth& health, raft::Index applied,
                                   raft::EntryId best_copy) {
  for (const health::MemberHealth& member : health.members) {
    if (!member.votes() || !HasIntactData(member) || EndOf(member) < best_copy) continue;
    if (member.report->log->membership_index <= applied.value()) continue;
    return absl::UnavailableError(fmt::format(
        "{} may not have applied the latest membership change yet; start all other members, including new "
        "ones, or if quorum is permanently lost, see {}",
        member.label(), InManual("Disaster recovery", "guide/disaster-recovery.md")));
  }
  return absl::OkStatus();
}

}  // namespace

raft::EntryId EndOf(const health::MemberHealth& member) {
  return {.term = raft::Term(member.report->log->last_term),
          .index = raft::Index(member.report->log->last_index)};
}

bool HasIntactData(const health::MemberHealth& member) {
  return member.report && member.report->log && !member.report->log->is_waiting &&
         !member.report->log->is_refilling;
}

absl::Status CheckVoters(const health::ClusterHealth& health, const VoterLists& lists,
                         raft::EntryId best_copy) {
  bool is_applied = false;
  for (const health::MemberHealth& member : health.members) {
    if (!member.votes() || !HasIntactData(member)) continue;
    // A voter that has started just now may know a newer list.
    const VoterLists::Reported* const list = ListFrom(lists, member.id);
    if (list == nullptr)
      return absl::UnavailableError(fmt::format("no member list from {} yet", member.label()));
    is_applied = is_applied || VotersIn(list->members) == VotersIn(health.members);
  }
  const auto newest = std::ranges::max_element(lists.reported, {}, &VoterLists::Reported::applied);
  if (newest == lists.reported.end())
    return absl::UnavailableError("no member with intact data is reachable");
  // The term of the applied entry is not reported, but cannot exceed that of the last entry.
  const bool has_newest = best_copy >= raft::EntryId{.term = newest->log_end.term, .index = newest->applied};
  // A former voter may have the only copy of a committed entry. Only a current quorum outranks that member.
  const bool is_current_quorum = is_applied && health.IsQuorum(HasIntactData);
  if (!has_newest && !is_current_quorum) return NewerDataError(health, newest->source);
  if (lists.remembered.applied_index >= newest->applied.value())
    KVORUM_RETURN_IF_ERROR(CheckRememberedVoters(health, lists, best_copy));
  return CheckUnappliedChanges(health, newest->applied, best_copy);
}

}  // namespace kvorum::recovery
