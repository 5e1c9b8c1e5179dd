#include "bootstrap/plan.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "base/planted_bug.h"
#include "bootstrap/decision.h"
#include "bootstrap/rivals.h"
#include "fmt/format.h"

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
bool IsReturning(const Decision& it) {
  const IdentityRecord& saved = it.local.record;
  return it.flags.uses_join && saved.id != MemberId(0) && saved.stage != Stage::kEmpty;
}

std::optional<Plan> RefuseIfInterrupted(Decision& it) {
  const IdentityRecord& record = it.record;
  const bool restores = it.flags.self.terms && !it.flags.self.terms->restore_place.empty();
  if (record.owes_restore && record.stage != Stage::kEmpty && !restores) {
    return it.Do(Action::kRefuse,
                 "this cluster was bootstrapped with --restore-from, but the restore has not completed",
                 "Start with --restore-from again. To bootstrap an empty cluster instead, empty the data "
                 "directories of all machines");
  }
  if (record.stage == Stage::kLeaving && !it.flags.uses_join)
    return it.Do(Action::kRefuse, "this member was about to rejoin its cluster as a new member",
                 "Start the member with --join");
  if (record.is_forcing && !it.flags.force_new_cluster && it.local.has_log) {
    return it.Do(Action::kRefuse, "an earlier start with --force-new-cluster did not complete",
                 "Start with --force-new-cluster again. If the cluster is still running on the other "
                 "members, move this data directory away instead");
  }
  return std::nullopt;
}

std::optional<Plan> TakeNewId(Decision& it) {
  if (!it.flags.uses_join || !NeedsNewId(it.record)) return std::nullopt;
  IdentityRecord& record = it.record;
  if (record.stage == Stage::kLeaving)
    record = {.cluster = record.cluster, .token = record.token, .first_members = record.first_members};
  record.id = it.flags.unused_id;
  record.peer_urls = it.own.profile.peer_urls;
  return it.Do(Action::kRenew);
}

/// The operator's decision overrides a pending repair, whose bounds belong to the old cluster.
std::optional<Plan> ForceIfRequested(Decision& it) {
  const Repair& repair = it.record.repair;
  if (!it.flags.force_new_cluster || it.record.owes_restore) return std::nullopt;
  // As in etcd, the flag has no effect on an empty data directory.
  if (!it.flags.uses_join && !it.local.has_log && repair.stage == Repair::Stage::kNone) return std::nullopt;
  if (repair.is_guess) {
    return it.Do(
        Action::kRefuse,
        fmt::format("--force-new-cluster: {}, so this member may have been interrupted during a repair",
                    repair.last.reason),
        "Use another member, or remove that file to continue with this member's current data");
  }
  if (recovery::IsIncomplete(repair)) {
    return it.Do(
        Action::kRefuse,
        "--force-new-cluster: this member was interrupted during a repair, and its data is incomplete",
        fmt::format("Use another member, or move the files in member/*/damaged back to their parent "
                    "directories and remove {}",
                    it.local.record_path));
  }
  if (!it.local.has_log)
    return it.Do(Action::kRefuse,
                 "--force-new-cluster needs an existing member's data, but this data directory has no WAL",
                 "Use another member");
  if (std::optional<Plan> refusal = CheckRivals(it)) return refusal;
  const auto has_removed = [&it](const Greeting& one) {
    return it.own.StandingWith(one) >= Standing::kReplaced;
  };
  if (const Greeting* const newer = it.heard.Find(has_removed)) {
    return it.Do(
        Action::kRefuse,
        fmt::format(
            "--force-new-cluster would discard newer data: {} has recorded the removal of this member",
            newer->url()),
        "Use --force-new-cluster on that member instead, or stop that member first");
  }
  it.record.repair = {};
  return it.Do(Action::kForce);
}

std::optional<Plan> RefuseIfYielded(Decision& it) {
  if (it.record.yielded_to == MemberId(0) || !it.local.has_log) return std::nullopt;
  return it.Do(Action::kRefuse, DescribeYielding(it.record.yielded_to));
}

std::optional<Plan> AwaitAdmission(Decision& it) {
  return it.flags.uses_join && it.record.stage == Stage::kEmpty ? FindPlace(it) : std::nullopt;
}

std::optional<Plan> RefuseIfAlreadyRunning(Decision& it) {
  if (!it.flags.uses_join) return CheckRivals(it);
  if (!IsReturning(it)) return std::nullopt;
  // What the others report about this ID is saved with any plan from here on, including a refusal.
  if (it.WorstStanding() >= Standing::kReplaced) it.record.stage = Stage::kRemoved;
  if (it.HasRun()) it.record.stage = std::max(it.record.stage, Stage::kMember);
  return CheckRivals(it);
}

std::optional<Plan> StayOutIfRemoved(Decision& it) {
  if (!IsReturning(it) || it.WorstStanding() != Standing::kRemoved) return std::nullopt;
  return IsPlanted(PlantedBug::kRemovedReturns) ? it.Leave("") : it.Do(Action::kStayOut);
}

/// A copy of a machine that advertises the original's address can reach the cluster, and would take the
/// original's place whenever the original is down. Behind NAT, a machine may be unable to reach its own
/// address, so a call from another member also counts.
std::optional<Plan> AwaitOwnAddress(Decision& it) {
  if (!IsReturning(it) || !it.record.peers || !it.record.peers->has_voter()) return std::nullopt;
  std::string problem = "no response";
  bool leads_elsewhere = false;
  bool has_silent_peers = false;  // without --join, a member sends no handshakes
  for (const Heard::Reply& reply : it.heard.replies) {
    has_silent_peers = has_silent_peers || absl::IsUnimplemented(reply.greeting.status());
    if (std::ranges::count(it.own.profile.peer_urls, reply.url) == 0) continue;
    if (reply.greeting.ok() && reply.greeting->incarnation == it.own.incarnation) return std::nullopt;
    leads_elsewhere = leads_elsewhere || reply.greeting.ok();
    problem = leads_elsewhere ? "a different machine responds there"
                              : std::string(reply.greeting.status().message());
  }
  // A caller that is starting may be another copy, unless the caller's own address leads to the caller.
  const bool was_called = std::ranges::any_of(it.heard.calls, [&it](const Greeting& call) {
    const auto confirms = [&call](const Heard::Reply& reply) {
      return reply.url == call.url() && reply.greeting.ok() &&
             reply.greeting->incarnation == call.incarnation;
    };
    return call.id != it.own.id && it.own.Heeds(call) &&
           (call.stage == Greeting::Stage::kRunning || std::ranges::any_of(it.heard.replies, confirms));
  });
  if (!leads_elsewhere && (was_called || has_silent_peers)) return std::nullopt;
  return it.Wait(
      fmt::format("for the advertised peer URL {} to lead to this machine: {}", it.own.url(), problem),
      "Check --initial-advertise-peer-urls, DNS and the peer certificate. If this machine is a copy of "
      "another, do not start it beside the original cluster. If this machine is the original and the quorum "
      "cannot wait, start the member once without --join");
}

/// The old files are set aside only while the cluster works without them.
Plan LeaveIfLed(Decision& it, std::string_view why, std::string advice) {
  if (it.Leader() != nullptr) return it.Leave(why);
  return it.Wait(fmt::format("for a leader of cluster {:x} before joining as a new member: {}",
                             it.record.cluster.value(), why),
                 std::move(advice));
}

std::optional<Plan> RejoinAsNewMember(Decision& it) {
  if (!IsReturning(it)) return std::nullopt;
  if (it.WorstStanding() == Standing::kReplaced)
    return LeaveIfLed(it, "the cluster replaced this member while it was unavailable",
                      "If quorum is lost, use --force-new-cluster on another member, which has newer data");
  if (it.record.stage == Stage::kRemoved) {
    return it.Wait(fmt::format("for a member of cluster {:x} to tell whether this removed member may rejoin",
                               it.record.cluster.value()),
                   "If no other member is left, start this member once with --force-new-cluster");
  }
  if (!it.local.has_log && !it.record.repair.is_under_way() && it.record.stage == Stage::kMember)
    return LeaveIfLed(it, "this member's WAL is missing",
                      "If quorum is lost, use --force-new-cluster on another member or restore a backup; see "
                      "\"Disaster recovery\" in the manual");
  return std::nullopt;
}

std::optional<Plan> HoldBackStaleOnlyVoter(Decision& it) {
  if (!IsReturning(it) || !it.local.has_log) return std::nullopt;
  const std::optional<Peers>& peers = it.record.peers;
  const bool knows_voter = peers && peers->has_voter();
  if (peers && !knows_voter && !it.heard.has_listened)
    return it.Wait("briefly in case other members contact this member");
  const std::vector<const Greeting*> others = it.Members();
  const auto newest = std::ranges::max_element(others, {}, &Greeting::applied_index);
  if (newest == others.end() || !it.local.read_log || it.record.repair.is_under_way()) return std::nullopt;
  const bool votes_alone = (*newest)->VotesAlone(it.record.id);
  const std::optional<LogEnd> end = votes_alone || !knows_voter ? it.local.read_log() : std::nullopt;
  if (!end ||
      !recovery::IsStaleOnlyVoter({end->index, votes_alone || end->is_only_voter}, (*newest)->applied_index))
    return std::nullopt;
  return it.Wait(
      fmt::format("because the data directory is stale: this member is the only voter and its WAL ends at "
                  "index {}, but the member at {} has applied index {}",
                  end->index, (*newest)->url(), (*newest)->applied_index),
      "To keep the newer data, move this data directory away; if the cluster has no other voter, start a "
      "learner with --force-new-cluster. To keep this member's data, stop the other members");
}

std::optional<Plan> UseStoredData(Decision& it) {
  using recovery::DataVerdict;
  const LocalState& local = it.local;
  const bool has_served =
      it.flags.uses_join ? it.record.stage == Stage::kMember : local.has_served && local.has_database;
  switch (recovery::JudgeStoredData(it.record, {.has_log = local.has_log, .has_served = has_served})) {
    case DataVerdict::kStayOut:
      return it.Do(Action::kStayOut);
    case DataVerdict::kRepair:
      return it.Do(Action::kRepair);
    case DataVerdict::kResync:
      return it.Do(Action::kRefill);
    case DataVerdict::kRestore:
      return it.Do(Action::kRestore);
    case DataVerdict::kServe:
      return it.Do(Action::kRestart);
    case DataVerdict::kRecordLoss:
      return it.Do(Action::kNoteDamage,
                   fmt::format("this member has run before, but there is no WAL in {}", local.wal_dir));
    case DataVerdict::kEmpty:
      break;
  }
  return std::nullopt;
}

/// The table of docs/architecture.md, "Starting a member". A row returns nothing if it does not match, and
/// may update the identity record for the rows below. Decide itself has the last two rows.
constexpr std::array kStartupTable = {
    &RefuseIfInterrupted,  // a restore, a forced start or a rejoin was interrupted, and the flag is missing
    &TakeNewId,            // --join, and the machine has no member ID or is leaving its cluster
    &ForceIfRequested,     // --force-new-cluster
    &RefuseIfYielded,      // the member has yielded to a leader
    &AwaitAdmission,       // --join, and the data directory is empty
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
  urls.insert(urls.end(), others.begin(), others.end());
  std::ranges::copy_if(fixed, std::back_inserter(urls),
                       [this](const std::string& url) { return std::ranges::count(machines, url) == 0; });
  return urls;
}

const Greeting* Heard::Find(absl::FunctionRef<bool(const Greeting&)> which) const {
  for (const Reply& reply : replies) {
    if (reply.greeting.ok() && which(*reply.greeting)) return &*reply.greeting;
  }
  return nullptr;
}

Plan Decision::Leave(std::string_view why) {
  record.stage = Stage::kLeaving;
  // --join may list none of the current members.
  const Greeting* const leader = Leader();
  record.first_members = leader != nullptr ? leader->members : std::vector<cluster::Member>();
  return Wait(fmt::format("to rejoin as a new member: {}", why));
}

std::vector<const Greeting*> Decision::Members() const {
  std::vector<const Greeting*> members;
  const auto add = [&](const Greeting& one) {
    if (one.stage == Greeting::Stage::kRunning && own.Heeds(one)) members.push_back(&one);
    return false;
  };
  heard.Find(add);
  std::ranges::for_each(heard.calls, add);
  return members;
}

Standing Decision::WorstStanding() const {
  Standing worst = Standing::kUnknown;
  for (const Greeting* one : Members()) worst = std::max(worst, one->standing);
  return worst;
}

const Greeting* Decision::Leader() const {
  return heard.Find([this](const Greeting& one) { return own.Heeds(one) && one.leader == one.id; });
}

bool Decision::HasRun() const {
  return std::ranges::any_of(Members(), [this](const Greeting* one) {
    const cluster::Member* const entry = one->Find(own.id);
    return entry != nullptr && !entry->client_urls.empty();
  });
}

std::vector<std::string> WhomToGreet(const LocalState& local, const Flags& flags, const Heard& heard) {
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
    for (const cluster::Member& member : record.first_members) add(member.peer_urls);
  }
  for (const Heard::Reply& reply : heard.replies) {
    if (!reply.greeting.ok()) continue;
    add(reply.greeting->founding_list);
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
  if (flags.is_told_to_found) own.founding_list = flags.list.machines;
  if (own.terms) {
    own.terms->list = flags.list.fixed;
    if (own.terms->token.empty()) own.terms->token = record.token;
  }
  const bool is_known_elsewhere = heard.Find([&own](const Greeting& one) {
    const cluster::Member* const entry = own.Heeds(one) ? one.Find(own.id) : nullptr;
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

Plan Decide(const LocalState& local, const Flags& flags, const Heard& heard) {
  Decision it{.local = local,
              .flags = flags,
              .heard = heard,
              .record = local.record,
              .own = GreetingOf(local, flags, heard)};
  for (const auto row : kStartupTable) {
    if (std::optional<Plan> plan = row(it)) return *std::move(plan);
  }
  if (!flags.uses_join) return it.Do(Action::kStartByFlags);
  return it.Do(it.record.proposal == it.record.cluster ? Action::kFound : Action::kJoin);
}

}  // namespace kvorum::bootstrap
