#include "node/recovery/bounds.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/manual.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace kvorum::recovery {
namespace {

using health::MemberHealth;

bool ReportsLog(const MemberHealth& member) { return member.report && member.report->log; }
bool IsRunning(const MemberHealth& member) { return ReportsLog(member) && !member.report->log->is_waiting; }

/// The responses of the other voters.
struct Tally {
  explicit Tally(const health::ClusterHealth& health) {
    for (const MemberHealth& member : health.members) {
      if (member.id != health.local.id && member.votes()) Add(member);
      // The others would go on naming a leader that is gone, because they do not campaign.
      const MemberHealth* const leader =
          member.votes() && HasIntactData(member) ? health.Find(member.report->leader) : nullptr;
      if (leader == nullptr || leader->id == health.local.id || ReportsLog(*leader)) continue;
      (leader->answers ? unsupported_leader : unreachable_leader) = leader->label();
    }
  }

  void Add(const MemberHealth& member) {
    if (!ReportsLog(member)) return (member.answers ? unsupported : unreachable).push_back(member.label());
    highest = {.term = std::max(highest.term, raft::Term(member.report->term)),
               .min_log_end = std::max(highest.min_log_end, EndOf(member))};
    if (HasIntactData(member)) best_copy = std::max(best_copy.value_or(raft::EntryId()), EndOf(member));
    has_leader = has_leader || member.report->leader == member.id;
    if (IsRunning(member)) return running.push_back(member.label());
    waiting.push_back(member.label());
    knows_all_logs = knows_all_logs && EndOf(member) != raft::EntryId();
  }

  size_t others() const { return running.size() + waiting.size() + unsupported.size() + unreachable.size(); }

  std::vector<std::string> running;
  std::vector<std::string> waiting;
  std::vector<std::string> unsupported;  ///< run etcd
  std::vector<std::string> unreachable;
  std::string unsupported_leader;
  std::string unreachable_leader;
  bool has_leader = false;
  bool knows_all_logs = true;  ///< of the members in `waiting`
  Bounds highest;
  std::optional<raft::EntryId> best_copy;
};

absl::Status WhyWait(const Tally& tally) {
  std::vector<std::string> missing = tally.unreachable;
  for (const std::string& label : tally.unsupported)
    missing.push_back(label + " (which cannot report its log)");
  if (!missing.empty())
    return absl::UnavailableError(
        fmt::format("no response from {}; if quorum is permanently lost, use --force-new-cluster on a member "
                    "with intact data",
                    fmt::join(missing, ", ")));
  return absl::UnavailableError(
      fmt::format("also waiting for repair: {}; if this persists, a majority has lost data: use "
                  "--force-new-cluster on a member with intact data, or restore a backup",
                  fmt::join(tally.waiting, ", ")));
}

}  // namespace

absl::StatusOr<Verdict> JudgeRecovery(const health::ClusterHealth& health, std::optional<OwnLog> own,
                                      bool has_waited, const VoterLists* lists) {
  Tally tally(health);
  if (tally.others() == 0) return OnlyVoterError();
  // The leader must support being notified of a lost WAL.
  if (!tally.unsupported_leader.empty()) {
    return absl::FailedPreconditionError(fmt::format("the leader, {}, runs etcd", tally.unsupported_leader));
  }
  // Never discard a WAL that may have the only copy of a committed entry.
  if (own && own->state == OwnLog::State::kCurrent && tally.best_copy >= own->bounds.min_log_end)
    return Verdict{own->bounds};

  const size_t half = health.voters() - health.quorum() + 1;  // rounded up
  if (tally.others() - tally.unsupported.size() < half) {
    return absl::FailedPreconditionError("too many members run etcd");
  }
  if (!tally.unreachable_leader.empty()) {
    return absl::UnavailableError(fmt::format("no response from the leader, {}", tally.unreachable_leader));
  }
  if (own) tally.highest.term = std::max(tally.highest.term, own->bounds.term);
  const bool all_answer = tally.unreachable.empty() && tally.unsupported.empty();
  size_t needed = all_answer || tally.has_leader ? half : health.quorum();
  if (IsPlanted(PlantedBug::kRecoveryFromOne)) needed = 1;
  if (tally.running.size() < needed) {
    if (!all_answer || !tally.knows_all_logs || !own || !has_waited) return WhyWait(tally);
    tally.highest.min_log_end = std::max(tally.highest.min_log_end, own->bounds.min_log_end);
    const bool is_furthest =
        own->bounds.min_log_end == tally.highest.min_log_end && tally.best_copy < own->bounds.min_log_end;
    if (is_furthest && own->state == OwnLog::State::kStale)
      return Verdict{.bounds = tally.highest, .keeps_files = true};
  } else if (!all_answer && !has_waited) {
    return WhyWait(tally);
  }
  if (tally.best_copy < tally.highest.min_log_end)
    return absl::UnavailableError(
        "no running member has all the data; if no such member comes back, use --force-new-cluster: see " +
        InManual("Disaster recovery", "guide/disaster-recovery.md"));
  if (lists != nullptr) KVORUM_RETURN_IF_ERROR(CheckVoters(health, *lists, tally.highest.min_log_end));
  return Verdict{tally.highest};
}

}  // namespace kvorum::recovery
