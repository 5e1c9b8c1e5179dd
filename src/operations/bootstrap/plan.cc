#include "operations/bootstrap/plan.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "base/manual.h"
#include "base/planted_bug.h"
#include "fmt/format.h"
#include "operations/bootstrap/forced_out.h"
#include "operations/bootstrap/rivals.h"
#include "operations/bootstrap/start_context.h"

namespace kvorum::bootstrap {
namespace {

using member::Greeting;
using Action = Plan::Action;
using Stage = IdentityRecord::Stage;
using Standing = Greeting::Standing;

bool NeedsNewId(const IdentityRecord& record) {
  return record.stage == Stage::kLeaving || (record.stage == Stage::kEmpty && record.id == MemberId(0));
}

/// Whether the machine has --join, and was admitted to a cluster before this call of Decide.
bool IsReturning(const StartContext& start) {
  const IdentityRecord& saved = start.local.record;
  return start.flags.uses_join && saved.id != MemberId(0) && saved.stage != Stage::kEmpty;
}

std::optional<Plan> RefuseIfInterrupted(StartContext& start) {
  const IdentityRecord& record = start.record;
  const bool restores = !start.flags.self.terms.restore_place.empty();
  if (record.is_restore_pending && record.stage != Stage::kEmpty && !restores) {
    return start.Do(Action::kRefuse,
                    "this cluster was bootstrapped with --restore-from, but the restore has not completed",
                    "Start with --restore-from again. To bootstrap an empty cluster instead, empty the data "
                    "directories of all machines");
  }
  if (record.stage == Stage::kLeaving && !start.flags.uses_join)
    return start.Do(Action::kRefuse, "this member was about to rejoin its cluster as a new member",
                    "Start the member with --join");
  if (record.is_forcing && !start.flags.force_new_cluster && start.local.has_log) {
    return start.Do(Action::kRefuse, "an earlier start with --force-new-cluster did not complete",
                    fmt::format("Delete {} if that file exists, and start with --force-new-cluster again. If "
                                "the cluster is still running on the other members, move this data directory "
                                "away instead",
                                start.local.spent_flag_path));
  }
  return std::nullopt;
}

std::optional<Plan> TakeNewId(StartContext& start) {
  if (!start.flags.uses_join || !NeedsNewId(start.record)) return std::nullopt;
  IdentityRecord& record = start.record;
  if (record.stage == Stage::kLeaving)
    record = {.cluster = record.cluster, .token = record.token, .initial_members = record.initial_members};
  record.id = start.flags.unused_id;
  record.peer_urls = start.own.profile.peer_urls;
  return start.Do(Action::kTakeNewId);
}

/// The operator's decision overrides a pending repair, whose bounds belong to the old cluster.
std::optional<Plan> ForceIfRequested(StartContext& start) {
  const Repair& repair = start.record.repair;
  if (!start.flags.force_new_cluster || start.record.is_restore_pending) return std::nullopt;
  // As in etcd, the flag has no effect on an empty data directory.
  if (!start.flags.uses_join && !start.local.has_log && repair.stage == Repair::Stage::kNone)
    return std::nullopt;
  if (repair.is_guess) {
    return start.Do(
        Action::kRefuse,
        fmt::format("--force-new-cluster: {}, so this member may have been interrupted during a repair",
                    repair.last.reason),
        "Use another member, or remove that file to continue with this member's current data");
  }
  if (recovery::IsIncomplete(repair)) {
    return start.Do(
        Action::kRefuse,
        "--force-new-cluster: this member was interrupted during a repair, and its data is incomplete",
        fmt::format("Use another member, or move the files in member/*/damaged back to their parent "
                    "directories and remove {}",
                    start.local.record_path));
  }
  if (!start.local.has_log)
    return start.Do(Action::kRefuse,
                    "--force-new-cluster needs an existing member's data, but this data directory has no WAL",
                    "Use another member");
  if (std::optional<Plan> refusal = CheckForcedStart(start)) return refusal;
  // The pending repair was the only sign that this data may be incomplete.
  start.record.is_forcing = start.record.is_forcing || repair.is_pending();
  start.record.repair = {};
  return start.Do(Action::kForce);
}

/// etcd's procedures delete only `snap` and `wal`, and so leave the removed member's other files behind.
std::optional<Plan> StartAfreshIfAddedAgain(StartContext& start) {
  if (start.flags.uses_join || start.local.has_log || start.record.id == MemberId(0)) return std::nullopt;
  bool is_added = false;
  for (const Greeting& peer : start.heard.probed) {
    if (peer.Find(start.record.id) != nullptr) return std::nullopt;
    is_added = is_added || std::ranges::any_of(peer.members, [&start](const cluster::Member& member) {
                 return member.client_urls.empty() &&
                        std::ranges::is_permutation(member.peer_urls, start.flags.peer_urls);
               });
  }
  if (!is_added) return std::nullopt;
  start.record = {};
  return start.Do(Action::kTakeNewId);
}

std::optional<Plan> RefuseIfYielded(StartContext& start) {
  if (start.record.yielded_to == MemberId(0) || start.record.is_forced_out || !start.local.has_log)
    return std::nullopt;
  return start.Do(Action::kRefuse, DescribeYielding(start.record.yielded_to));
}

std::optional<Plan> AwaitAdmission(StartContext& start) {
  return start.flags.uses_join && start.record.stage == Stage::kEmpty ? FindCluster(start) : std::nullopt;
}

std::optional<Plan> RefuseIfAlreadyRunning(StartContext& start) {
  if (!start.flags.uses_join) return RefuseDuplicate(start);
  if (!IsReturning(start)) return std::nullopt;
  // What the others report about this ID is saved with any plan from here on, including a refusal.
  if (start.WorstStanding() >= Standing::kReplaced) start.record.stage = Stage::kRemoved;
  if (start.HasRun()) start.record.stage = std::max(start.record.stage, Stage::kMember);
  return RefuseDuplicate(start);
}

std::optional<Plan> StayOutIfRemoved(StartContext& start) {
  if (!IsReturning(start) || start.WorstStanding() != Standing::kRemoved) return std::nullopt;
  return IsPlanted(PlantedBug::kRemovedReturns) ? start.Leave("") : start.Do(Action::kStayOut);
}

/// A copy of a machine that advertises the original's address can reach the cluster, and would take the
/// original's place whenever the original is down. Behind NAT, a machine may be unable to reach its own
/// address, so a call from another member also counts.
std::optional<Plan> AwaitOwnAddress(StartContext& start) {
  if (!IsReturning(start) || !start.record.peers || !start.record.peers->has_voter()) return std::nullopt;
  std::string problem = "no response";
  bool leads_elsewhere = false;
  bool has_peers_without_join = false;  // without --join, a member sends no handshakes
  for (const Heard::Reply& reply : start.heard.replies) {
    has_peers_without_join = has_peers_without_join || absl::IsUnimplemented(reply.greeting.status());
    if (!std::ranges::contains(start.own.profile.peer_urls, reply.url)) continue;
    if (reply.greeting.ok() && reply.greeting->incarnation == start.own.incarnation) return std::nullopt;
    leads_elsewhere = leads_elsewhere || reply.greeting.ok();
    problem = leads_elsewhere ? "a different machine responds there"
                              : std::string(reply.greeting.status().message());
  }
  // A caller that is starting may be another copy, unless the caller's own address leads to the caller.
  const bool was_called = std::ranges::any_of(start.heard.calls, [&start](const Greeting& call) {
    const auto confirms = [&call](const Heard::Reply& reply) {
      return reply.url == call.url() && reply.greeting.ok() &&
             reply.greeting->incarnation == call.incarnation;
    };
    return call.id != start.own.id && start.own.SharesHistoryWith(call) &&
           (call.stage == Greeting::Stage::kRunning || std::ranges::any_of(start.heard.replies, confirms));
  });
  if (!leads_elsewhere && (was_called || has_peers_without_join)) return std::nullopt;
  return start.Wait(
      fmt::format("for the advertised peer URL {} to lead to this machine: {}", start.own.url(), problem),
      "Check --initial-advertise-peer-urls, DNS and the peer certificate. If this machine is a copy of "
      "another, do not start it beside the original cluster. If this machine is the original and the quorum "
      "cannot wait, start the member once without --join");
}

/// The old files are set aside only while the cluster works without them.
Plan LeaveOnceLeaderExists(StartContext& start, std::string_view why, std::string advice) {
  if (start.Leader() != nullptr) return start.Leave(why);
  return start.Wait(fmt::format("for a leader of cluster {:x} before joining as a new member: {}",
                                start.record.cluster.value(), why),
                    std::move(advice));
}

std::optional<Plan> RejoinAsNewMember(StartContext& start) {
  if (!IsReturning(start)) return std::nullopt;
  if (start.WorstStanding() == Standing::kReplaced)
    return LeaveOnceLeaderExists(
        start, "the cluster replaced this member while it was unavailable",
        "If quorum is lost, use --force-new-cluster on another member, which has newer data");
  if (start.record.stage == Stage::kRemoved) {
    return start.Wait(
        fmt::format("for a member of cluster {:x} to tell whether this removed member may rejoin",
                    start.record.cluster.value()),
        std::string(kAdviceOnRemoval));
  }
  if (!start.local.has_log && !start.record.repair.is_under_way() && start.record.stage == Stage::kMember)
    return LeaveOnceLeaderExists(
        start, "this member's WAL is missing",
        "If quorum is lost, use --force-new-cluster on another member or restore a backup; see " +
            InManual("Disaster recovery", "guide/disaster-recovery.md"));
  return std::nullopt;
}

std::optional<Plan> HoldBackStaleOnlyVoter(StartContext& start) {
  if (!IsReturning(start) || !start.local.has_log) return std::nullopt;
  const std::optional<Peers>& peers = start.record.peers;
  const bool knows_voter = peers && peers->has_voter();
  if (peers && !knows_voter && !start.heard.has_listened)
    return start.Wait("briefly in case other members contact this member");
  const std::vector<const Greeting*> others = start.Members();
  const auto newest = std::ranges::max_element(others, {}, &Greeting::applied_index);
  if (newest == others.end() || start.record.repair.is_under_way()) return std::nullopt;
  const bool votes_alone = (*newest)->VotesAlone(start.record.id);
  const std::optional<LogEnd> end = votes_alone || !knows_voter ? start.local.read_log() : std::nullopt;
  if (!end ||
      !recovery::IsStaleOnlyVoter({end->index, votes_alone || end->is_only_voter}, (*newest)->applied_index))
    return std::nullopt;
  return start.Wait(
      fmt::format("because the data directory is stale: this member is the only voter and its WAL ends at "
                  "index {}, but the member at {} has applied index {}",
                  end->index, (*newest)->url(), (*newest)->applied_index),
      "To keep the newer data, move this data directory away; if the cluster has no other voter, start a "
      "learner with --force-new-cluster. To keep this member's data, stop the other members");
}

std::optional<Plan> UseStoredData(StartContext& start) {
  const LocalState& local = start.local;
  const IdentityRecord& record = start.record;
  if (record.stage == Stage::kRemoved && local.has_log) return start.Do(Action::kStayOut);
  if (record.repair.stage == Repair::Stage::kResyncing) return start.Do(Action::kResync);
  if (record.repair.is_pending()) return start.Do(Action::kRepair);
  if (record.is_restore_pending) return start.Do(Action::kRestore);
  if (local.has_log) return start.Do(Action::kRestart);
  const bool has_served =
      start.flags.uses_join ? record.stage == Stage::kMember : local.has_served && local.has_database;
  if (!has_served) return std::nullopt;
  return start.Do(Action::kRecordDataLoss,
                  fmt::format("this member has run before, but there is no WAL in {}", local.wal_dir));
}

/// The table of docs/internals/architecture.md, "Starting a member". A row returns nothing if it does not
/// match, and may update the identity record for the rows below. Decide itself has the last two rows.
constexpr std::array kStartupTable = {
    &RefuseIfInterrupted,  // a restore, a forced start or a rejoin was interrupted, and the flag is missing
    &TakeNewId,            // --join, and the machine has no member ID or is leaving its cluster
    &ForceIfRequested,     // --force-new-cluster
    &StartAfreshIfAddedAgain,  // there is no WAL, and the machine was added under a new ID
    &RefuseIfYielded,          // the member has yielded to a leader
    &YieldToForcedStart,  // a forced start has removed the member, and its own history has no working quorum
    &AwaitAdmission,      // --join, and the data directory is empty
    &RefuseIfAlreadyRunning,  // another process has the same member ID and history
    &StayOutIfRemoved,        // --join, and an operator removed the member
    &AwaitOwnAddress,         // --join, and the advertised peer URL does not lead to this process
    &RejoinAsNewMember,       // --join, and the member was replaced or has lost its WAL
    &HoldBackStaleOnlyVoter,  // --join, the member is the only voter, and another member has newer data
    &UseStoredData,           // a removal, a repair or a restore is recorded; a WAL exists; the WAL is lost
};

}  // namespace

std::vector<std::string> JoinList::all() const {
  std::vector<std::string> urls = machines;
  urls.append_range(others);
  std::ranges::copy_if(fixed, std::back_inserter(urls),
                       [this](const std::string& url) { return !std::ranges::contains(machines, url); });
  return urls;
}

const Greeting* Heard::Find(absl::FunctionRef<bool(const Greeting&)> which) const {
  for (const Reply& reply : replies) {
    if (reply.greeting.ok() && which(*reply.greeting)) return &*reply.greeting;
  }
  return nullptr;
}

Plan StartContext::Leave(std::string_view why) {
  record.stage = Stage::kLeaving;
  // --join may list none of the current members.
  const Greeting* const leader = Leader();
  record.initial_members = leader != nullptr ? leader->members : std::vector<cluster::Member>();
  return Wait(fmt::format("to rejoin as a new member: {}", why));
}

std::vector<const Greeting*> StartContext::Members() const {
  std::vector<const Greeting*> members;
  const auto add = [&](const Greeting& peer) {
    if (peer.stage == Greeting::Stage::kRunning && own.SharesHistoryWith(peer)) members.push_back(&peer);
    return false;
  };
  heard.Find(add);
  std::ranges::for_each(heard.calls, add);
  return members;
}

Standing StartContext::WorstStanding() const {
  Standing worst = Standing::kUnknown;
  for (const Greeting* peer : Members()) worst = std::max(worst, peer->standing);
  return worst;
}

const Greeting* StartContext::Leader() const {
  return heard.Find(
      [this](const Greeting& peer) { return own.SharesHistoryWith(peer) && peer.leader == peer.id; });
}

bool StartContext::HasRun() const {
  return std::ranges::any_of(Members(), [this](const Greeting* peer) {
    const cluster::Member* const entry = peer->Find(own.id);
    return entry != nullptr && !entry->client_urls.empty();
  });
}

std::vector<std::string> HandshakeTargets(const LocalState& local, const Flags& flags, const Heard& heard) {
  if (!flags.uses_join || NeedsNewId(local.record)) return {};
  const IdentityRecord& record = local.record;
  std::set<std::string> urls;
  const auto add = [&urls](const std::vector<std::string>& more) { urls.insert(more.begin(), more.end()); };
  add(flags.list.all());
  add(record.peer_urls);
  if (record.peers && record.peers->has_voter()) add(flags.self.profile.peer_urls);
  for (const Greeting& call : heard.calls) urls.insert(call.url());
  for (const auto& [id, peer] : record.peers.value_or(Peers()).others) add(peer.urls);
  if (!record.peers && (record.stage == Stage::kMember || record.waits_for_cluster())) {
    for (const cluster::Member& member : record.initial_members) add(member.peer_urls);
  }
  for (const Heard::Reply& reply : heard.replies) {
    if (!reply.greeting.ok()) continue;
    add(reply.greeting->bootstrap_list);
    if (record.stage == Stage::kEmpty && reply.greeting->stage == Greeting::Stage::kEmpty)
      add(reply.greeting->profile.peer_urls);
    for (const cluster::Member& member : reply.greeting->members) {
      if (member.id == record.id || member.id == reply.greeting->leader) add(member.peer_urls);
    }
  }
  for (const Heard::Reply& reply : heard.replies) urls.erase(reply.url);
  return {urls.begin(), urls.end()};
}

Greeting GreetingOf(const LocalState& local, const Flags& flags, const Heard& heard) {
  const IdentityRecord& record = local.record;
  Greeting own = flags.self;
  own.id = record.id;
  own.cluster = record.cluster;
  own.history = record.history;
  own.stage = record.stage == Stage::kEmpty ? Greeting::Stage::kEmpty : Greeting::Stage::kStarting;
  own.proposal = record.proposal;
  if (flags.is_init_requested) own.bootstrap_list = flags.list.machines;
  own.terms.list = flags.list.fixed;
  if (own.terms.token.empty()) own.terms.token = record.token;
  const bool is_known_elsewhere = heard.Find([&own](const Greeting& peer) {
    const cluster::Member* const entry = own.SharesHistoryWith(peer) ? peer.Find(own.id) : nullptr;
    return entry != nullptr && entry->peer_urls != own.profile.peer_urls;
  }) != nullptr;
  own.has_moved = is_known_elsewhere || record.peer_urls != own.profile.peer_urls;
  return own;
}

std::string DescribeYielding(MemberId leader) {
  return fmt::format(
      "history conflict: this member has run as a cluster of one, but member {:x} leads a cluster with the "
      "same ID that includes this member. This member does not serve, and keeps its files. To rejoin that "
      "cluster, move the data directory away, and start with --initial-cluster-state=existing and all "
      "members in --initial-cluster. To continue with this member's data instead, stop the other members, "
      "and start once with --force-new-cluster",
      leader.value());
}

std::string DescribeForcedOut(const IdentityRecord& record) {
  return fmt::format(
      "history conflict: member {:x} at {} belongs to a cluster that was started with --force-new-cluster, "
      "which has removed this "
      "member, and the old cluster has no working quorum. This member does not serve, and keeps its files. "
      "If the old cluster does have a leader, start this member again. To join the forced cluster, "
      "move the data directory away, and add this machine as a new member. If the forced start "
      "was a mistake, stop all members, and restore the cluster from the data directory of an old member. "
      "See {}",
      record.yielded_to.value(), record.yielded_to_url,
      InManual("Undo a forced start", "reference/recovery.md"));
}

std::optional<Plan> AwaitArchivedCluster(const FindArchived& find_archived) {
  const absl::StatusOr<std::optional<ClusterId>> archived = find_archived ? find_archived() : std::nullopt;
  if (!archived.ok()) {
    return Plan{.reason = fmt::format("for the archive to become readable, because it may hold an earlier "
                                      "cluster: {}",
                                      archived.status()),
                .advice = "To bootstrap a new cluster without that check, start once without --archive"};
  }
  const std::optional<ClusterId>& cluster = *archived;
  if (!cluster) return std::nullopt;
  return Plan{
      .reason = fmt::format("for existing cluster {:x}, whose data is in the archive", cluster->value()),
      .advice = fmt::format(
          "Check that the data directory's volume is mounted. To restore that cluster, use "
          "`kvorumutl restore`, or with --join start all machines with --restore-from set to the "
          "archive's location and --restore-cluster {:x}. To begin with other data or with none, use a "
          "different --archive",
          cluster->value())};
}

Plan Decide(const LocalState& local, const Flags& flags, const Heard& heard) {
  StartContext start{.local = local,
                     .flags = flags,
                     .heard = heard,
                     .record = local.record,
                     .own = GreetingOf(local, flags, heard)};
  for (const auto row : kStartupTable) {
    if (std::optional<Plan> plan = row(start)) return *std::move(plan);
  }
  if (!flags.uses_join) return start.Do(Action::kStartByFlags);
  return start.Do(start.record.proposal == start.record.cluster ? Action::kBootstrap : Action::kJoin);
}

}  // namespace kvorum::bootstrap
