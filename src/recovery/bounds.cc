#include "recovery/bounds.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/planted_bug.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace kvorum::recovery {
namespace {

using health::MemberHealth;

bool Tells(const MemberHealth& one) { return one.report && one.report->log; }
bool Runs(const MemberHealth& one) { return Tells(one) && !one.report->log->is_waiting; }
bool HasItsData(const MemberHealth& one) { return Runs(one) && !one.report->log->is_refilling; }

raft::EntryId EndOf(const MemberHealth& one) {
  return {.term = raft::Term(one.report->log->last_term), .index = raft::Index(one.report->log->last_index)};
}

/// The responses of the other voters.
struct Tally {
  explicit Tally(const health::ClusterHealth& health) {
    for (const MemberHealth& one : health.members) {
      if (one.id != health.local.id && one.votes()) Add(one);
      // The others would go on naming a leader that is gone, because they do not campaign.
      const MemberHealth* const leader =
          one.votes() && HasItsData(one) ? health.Find(one.report->leader) : nullptr;
      if (leader == nullptr || leader->id == health.local.id || Tells(*leader)) continue;
      (leader->answers ? unable_leader : silent_leader) = leader->label();
    }
  }

  void Add(const MemberHealth& one) {
    if (!Tells(one)) return (one.answers ? unable : silent).push_back(one.label());
    highest = {.term = std::max(highest.term, raft::Term(one.report->term)),
               .min_log_end = std::max(highest.min_log_end, EndOf(one))};
    if (HasItsData(one)) best_copy = std::max(best_copy.value_or(raft::EntryId()), EndOf(one));
    if (Runs(one)) return running.push_back(one.label());
    waiting.push_back(one.label());
    knows_all_logs = knows_all_logs && EndOf(one) != raft::EntryId();
  }

  size_t others() const { return running.size() + waiting.size() + unable.size() + silent.size(); }

  std::vector<std::string> running;
  std::vector<std::string> waiting;
  std::vector<std::string> unable;  ///< run etcd or an earlier release
  std::vector<std::string> silent;
  std::string unable_leader;
  std::string silent_leader;
  bool knows_all_logs = true;  ///< of the members in `waiting`
  Bounds highest;
  std::optional<raft::EntryId> best_copy;
};

absl::Status WhyWait(const Tally& tally) {
  std::vector<std::string> missing = tally.silent;
  missing.insert(missing.end(), tally.unable.begin(), tally.unable.end());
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
                                      bool has_waited) {
  Tally tally(health);
  if (tally.others() == 0) return AloneError();
  // The leader must support being notified of a lost WAL.
  if (!tally.unable_leader.empty()) {
    return absl::FailedPreconditionError(
        fmt::format("the leader, {}, runs etcd or an earlier Kvorum release", tally.unable_leader));
  }
  // Never discard a WAL that may have the only copy of a committed entry.
  if (own && own->state == OwnLog::State::kCurrent && tally.best_copy >= own->bounds.min_log_end)
    return Verdict{own->bounds};

  const size_t needed = IsPlanted(PlantedBug::kRecoveryFromOne) ? 1 : health.voters() - health.quorum() + 1;
  if (tally.others() - tally.unable.size() < needed) {
    return absl::FailedPreconditionError("too many members run etcd or an earlier Kvorum release");
  }
  if (!tally.silent_leader.empty()) {
    return absl::UnavailableError(fmt::format("no response from the leader, {}", tally.silent_leader));
  }
  if (own) tally.highest.term = std::max(tally.highest.term, own->bounds.term);
  const bool all_answer = tally.silent.empty() && tally.unable.empty();
  if (tally.running.size() < needed) {
    if (!all_answer || !tally.knows_all_logs || !own || !has_waited) return WhyWait(tally);
    tally.highest.min_log_end = std::max(tally.highest.min_log_end, own->bounds.min_log_end);
    const bool is_furthest =
        own->bounds.min_log_end == tally.highest.min_log_end && tally.best_copy < own->bounds.min_log_end;
    if (is_furthest && own->state == OwnLog::State::kOld)
      return Verdict{.bounds = tally.highest, .keeps_files = true};
  } else if (!all_answer && !has_waited) {
    return WhyWait(tally);
  }
  if (tally.best_copy < tally.highest.min_log_end)
    return absl::UnavailableError(
        "no running member has all the data; if no such member comes back, see \"Disaster recovery\" in the "
        "manual for --force-new-cluster");
  return Verdict{tally.highest};
}

}  // namespace kvorum::recovery
