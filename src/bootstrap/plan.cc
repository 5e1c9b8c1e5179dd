#include "bootstrap/plan.h"

#include <algorithm>
#include <iterator>

#include "base/planted_bug.h"
#include "bootstrap/decision.h"
#include "bootstrap/rivals.h"
#include "fmt/format.h"

namespace kvorum::bootstrap {
namespace {

using member::Greeting;
using Action = Plan::Action;
using Stage = Record::Stage;
using Standing = Greeting::Standing;

bool NeedsNewId(const Record& record) {
  return record.stage == Stage::kLeaving || (record.stage == Stage::kEmpty && record.id == MemberId(0));
}

Plan Renew(Decision& it) {
  Record& record = it.record;
  if (record.stage == Stage::kLeaving)
    record = {.cluster = record.cluster, .token = record.token, .first_members = record.first_members};
  record.id = it.flags.unused_id;
  record.peer_urls = it.own.profile.peer_urls;
  return it.Do(Action::kRenew);
}

/// The old files are given up only while the cluster works without them.
Plan LeaveIfLed(Decision& it, std::string_view why, std::string advice) {
  if (it.Leader() != nullptr) return it.Leave(why);
  return it.Wait(fmt::format("for a leader of cluster {:x} before joining as a new member: {}",
                             it.record.cluster.value(), why),
                 std::move(advice));
}

/// A copy of a machine that advertises the original's address can reach the cluster, and would take the
/// original's place whenever the original is down. Behind NAT, a machine may be unable to reach its own
/// address, so a call from another member also counts.
std::optional<Plan> AwaitOwnAddress(const Decision& it) {
  if (!it.record.peers || !it.record.peers->has_voter()) return std::nullopt;
  std::string problem = "no response";
  bool leads_elsewhere = false;
  bool has_silent_peers = false;  // without --join, a member calls nobody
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

/// The only voter needs no vote to lead, so nothing else keeps an old image of it from serving.
std::optional<Plan> HoldBackOnlyVoter(const Decision& it) {
  const std::optional<Peers>& peers = it.record.peers;
  const bool knows_voter = peers && peers->has_voter();
  if (peers && !knows_voter && !it.heard.has_listened)
    return it.Wait("briefly in case other members contact this member");
  const std::vector<const Greeting*> others = it.Members();
  const auto newest = std::ranges::max_element(others, {}, &Greeting::applied_index);
  if (newest == others.end() || !it.local.read_log || it.record.repair.is_under_way()) return std::nullopt;
  const bool votes_alone = (*newest)->VotesAlone(it.record.id);
  const std::optional<LogEnd> end = votes_alone || !knows_voter ? it.local.read_log() : std::nullopt;
  if (!end || !(votes_alone || end->is_only_voter) || end->index >= (*newest)->applied_index ||
      IsPlanted(PlantedBug::kCommitUnheard))
    return std::nullopt;
  return it.Wait(
      fmt::format("because the data directory is stale: this member is the only voter and its WAL ends at "
                  "index {}, but the member at {} has applied index {}",
                  end->index, (*newest)->url(), (*newest)->applied_index),
      "To keep the newer data, move this data directory away; if the cluster has no other voter, start a "
      "learner with --force-new-cluster. To keep this member's data, stop the other members");
}

const Greeting* WhoHasRemovedIt(const Decision& it) {
  return it.heard.Find(
      [&it](const Greeting& one) { return it.own.StandingWith(one) >= Standing::kReplaced; });
}

/// Nothing if a machine that has had a place may take it again.
std::optional<Plan> Return(Decision& it) {
  const Standing standing = it.WorstStanding();
  if (standing >= Standing::kReplaced) it.record.stage = Stage::kRemoved;
  if (it.HasRun()) it.record.stage = std::max(it.record.stage, Stage::kMember);
  if (std::optional<Plan> refusal = CheckRivals(it)) return refusal;
  if (standing == Standing::kRemoved)
    return IsPlanted(PlantedBug::kRemovedReturns) ? it.Leave("") : it.Do(Action::kStayOut);
  if (std::optional<Plan> wait = AwaitOwnAddress(it)) return wait;
  if (standing == Standing::kReplaced)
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
  return it.local.has_log ? HoldBackOnlyVoter(it) : std::nullopt;
}

/// The operator's word counts, and the bounds of a repair belong to the cluster that is left behind.
Plan Force(Decision& it) {
  const Repair& repair = it.record.repair;
  if (repair.is_guess) {
    return it.Do(
        Action::kRefuse,
        fmt::format("--force-new-cluster: {}, so this member may have been interrupted during a repair",
                    repair.last.reason),
        "Use another member, or remove that file to continue with this member's current data");
  }
  if (repair.is_under_way() || (repair.stage == Repair::Stage::kFound && repair.interrupts)) {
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
  if (std::optional<Plan> refusal = CheckRivals(it)) return *std::move(refusal);
  if (const Greeting* const newer = WhoHasRemovedIt(it)) {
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
  // --join may name none of today's members.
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
  const Record& record = local.record;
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
  const Record& record = local.record;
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
  const Record& record = it.record;
  const bool restores = flags.self.terms && !flags.self.terms->restore_place.empty();
  if (record.owes_restore && record.stage != Stage::kEmpty && !restores) {
    return it.Do(Action::kRefuse,
                 "this cluster was bootstrapped with --restore-from, but the restore has not completed",
                 "Start with --restore-from again. To bootstrap an empty cluster instead, empty the data "
                 "directories of all machines");
  }
  if (record.stage == Stage::kLeaving && !flags.uses_join)
    return it.Do(Action::kRefuse, "this member was about to rejoin its cluster as a new member",
                 "Start the member with --join");
  if (record.is_forcing && !flags.force_new_cluster && local.has_log) {
    return it.Do(Action::kRefuse, "an earlier start with --force-new-cluster did not complete",
                 "Start with --force-new-cluster again. If the cluster is still running on the other "
                 "members, move this data directory away instead");
  }
  if (flags.uses_join && NeedsNewId(local.record)) return Renew(it);
  if (flags.force_new_cluster && !record.owes_restore &&
      (flags.uses_join || local.has_log || record.repair.stage != Repair::Stage::kNone))
    return Force(it);
  if (record.yielded_to != MemberId(0) && local.has_log)
    return it.Do(Action::kRefuse, DescribeYielding(record.yielded_to));
  if (flags.uses_join && record.id != MemberId(0)) {
    if (std::optional<Plan> plan = record.stage == Stage::kEmpty ? FindPlace(it) : Return(it))
      return *std::move(plan);
  }
  if (std::optional<Plan> refusal = flags.uses_join ? std::nullopt : CheckRivals(it))
    return *std::move(refusal);
  if (record.stage == Stage::kRemoved && local.has_log) return it.Do(Action::kStayOut);
  if (record.repair.stage == Repair::Stage::kRefilling) return it.Do(Action::kRefill);
  if (record.repair.stage == Repair::Stage::kFound || record.repair.is_under_way())
    return it.Do(Action::kRepair);
  if (record.owes_restore) return it.Do(Action::kRestore);
  if (local.has_log) return it.Do(Action::kRestart);
  if (flags.uses_join ? record.stage == Stage::kMember : local.has_served && local.has_database)
    return it.Do(Action::kNoteDamage,
                 fmt::format("this member has run before, but there is no WAL in {}", local.wal_dir));
  if (!flags.uses_join) return it.Do(Action::kStartByFlags);
  return it.Do(record.proposal == record.cluster ? Action::kFound : Action::kJoin);
}

}  // namespace kvorum::bootstrap
