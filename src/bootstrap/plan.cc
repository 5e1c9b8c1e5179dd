#include "bootstrap/plan.h"

#include <algorithm>
#include <iterator>

#include "base/planted_bug.h"
#include "bootstrap/decision.h"
#include "fmt/format.h"

// Two processes must never run under one ID. A copy of a directory that starts at another address never takes
// that ID. A copy of a whole volume looks like a member that has moved; it is refused if the original
// answers. Not covered: such a copy that starts while the original is down or cut off. One of the two ends
// when they meet; until then, it is like a directory that was set back (recovery.h).

namespace kvorum::bootstrap {
namespace {

using member::Greeting;
using Action = Plan::Action;
using Stage = Record::Stage;
using Standing = Greeting::Standing;

bool NeedsNewId(const LocalState& local) {
  const Record& record = local.record;
  const bool is_its_own = record.id != MemberId(0) && record.directory_id == local.directory_id;
  return record.stage == Stage::kLeaving || (record.stage == Stage::kEmpty && !is_its_own);
}

Plan Renew(Decision& it) {
  Record& record = it.record;
  if (record.stage == Stage::kLeaving)
    record = {.cluster = record.cluster, .epoch = record.epoch, .token = record.token};
  record.id = it.flags.unused_id;
  record.peer_urls = it.own.profile.peer_urls;
  record.directory_id = it.local.directory_id;
  return it.Do(Action::kRenew);
}

/// The old files are given up only while the cluster works without them.
Plan LeaveIfLed(Decision& it, std::string_view why, std::string advice) {
  if (it.Leader() != nullptr) return it.Leave(why);
  return it.Wait(fmt::format("for a leader of cluster {:x} before joining as a new member: {}",
                             it.record.cluster.value(), why),
                 std::move(advice));
}

Plan RefuseTwin(const Decision& it, const Greeting& twin) {
  if (it.own.claim == Greeting::Claim::kCopy) {
    return it.Do(Action::kRefuse,
                 fmt::format("the data directory is a clone: member {:x} is already running at {}",
                             twin.id.value(), twin.url()),
                 "Move the data directory away and restart; this machine then joins as a new member");
  }
  return it.Do(Action::kRefuse,
               fmt::format("member {:x} is already running at {}: either one data directory is a clone of "
                           "the other, or both machines were first started with the same flags",
                           twin.id.value(), twin.url()),
               "Either machine may have the newer data. Keep the one that you need, and move the other's "
               "data directory away");
}

const Greeting* WhoHasRemovedIt(const Decision& it) {
  return it.heard.Find(
      [&it](const Greeting& one) { return it.own.StandingWith(one) >= Standing::kReplaced; });
}

/// Nothing if a machine that has had a place may take it again.
std::optional<Plan> Return(Decision& it) {
  if (IsPlanted(PlantedBug::kCloneTrusted) && it.own.claim != Greeting::Claim::kAtHome) return std::nullopt;
  const Standing standing = it.Learn();
  if (it.HasRun()) it.record.stage = std::max(it.record.stage, Stage::kMember);
  if (const Greeting* const twin =
          it.heard.Find([&it](const Greeting& one) { return it.own.IsDisplacedBy(one); }))
    return RefuseTwin(it, *twin);
  if (standing == Standing::kRemoved)
    return IsPlanted(PlantedBug::kRemovedReturns) ? it.Leave("") : it.Do(Action::kStayOut);
  if (standing == Standing::kReplaced)
    return LeaveIfLed(it, "the cluster replaced this member while it was unavailable",
                      "If quorum is lost, use --force-new-cluster on another member, which has newer data");
  if (it.record.stage == Stage::kRemoved) {
    return it.Wait(fmt::format("for a member of cluster {:x} to tell whether this removed member may rejoin",
                               it.record.cluster.value()),
                   "If no other member is left, start this member once with --force-new-cluster");
  }
  if (const Greeting* const leader = it.Leader();
      leader != nullptr && leader->standing == Standing::kUnknown && it.record.stage == Stage::kMember) {
    return it.Wait(
        fmt::format(
            "because the leader at {} does not know member {:x}: the leader has older data than this member",
            leader->url(), it.record.id.value()),
        "If the cluster was rolled back on purpose, move this data directory away; this machine then joins "
        "as a new member. Otherwise, stop that leader");
  }
  if (!it.local.has_log && !it.record.repair.is_under_way() && it.record.stage == Stage::kMember)
    return LeaveIfLed(it, "this member's WAL is missing",
                      "If quorum is lost, use --force-new-cluster on another member or restore a backup; see "
                      "\"Disaster recovery\" in the manual");
  // Nobody could keep it from leading, and those who have joined since an old image was taken are not in it.
  const bool may_be_old =
      it.record.directory_id != it.local.directory_id || it.record.repair.stage == Repair::Stage::kFound;
  if (may_be_old && it.record.peers && !it.record.peers->has_voter() && !it.heard.has_listened)
    return it.Wait("briefly in case other members contact this member");
  if (it.own.claim != Greeting::Claim::kCopy) return std::nullopt;
  const std::string go_on = fmt::format(
      "If the original member is permanently gone, remove {} so that this machine takes its place",
      it.local.record_path);
  return LeaveIfLed(it, "the data directory was copied from a member at another address",
                    it.record.repair.is_under_way() ? "Start the other members" : go_on);
}

/// A running member whose cluster could go on without this one.
const Greeting* FindRival(const Decision& it) {
  const auto runs = [&it](MemberId id) {
    return it.heard.Find([&](const Greeting& one) {
      return one.id == id && one.cluster == it.own.cluster && one.stage == Greeting::Stage::kRunning;
    });
  };
  return it.heard.Find([&](const Greeting& one) {
    const auto voters = static_cast<size_t>(std::ranges::count_if(one.members, &cluster::Member::votes));
    const auto running =
        static_cast<size_t>(std::ranges::count_if(one.members, [&](const cluster::Member& member) {
          return member.votes() && runs(member.id) != nullptr;
        }));
    return one.cluster == it.own.cluster &&
           (one.leader == one.id || running >= health::ClusterHealth::Majority(voters));
  });
}

/// The operator's word counts, and the bounds of a repair belong to the cluster that is left behind.
Plan Force(Decision& it) {
  const Repair& repair = it.record.repair;
  it.Learn();
  if (const Greeting* const rival = FindRival(it)) {
    return it.Do(
        Action::kRefuse,
        fmt::format(
            "--force-new-cluster would cause split brain: {} is running, and its cluster still has quorum",
            rival->url()),
        "Start without --force-new-cluster, or stop the other members first");
  }
  if (const Greeting* const newer = WhoHasRemovedIt(it)) {
    return it.Do(
        Action::kRefuse,
        fmt::format(
            "--force-new-cluster would discard newer data: {} has recorded the removal of this member",
            newer->url()),
        "Use --force-new-cluster on that member instead, or stop that member first");
  }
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

Standing Decision::Learn() {
  own.cluster = record.cluster;
  own.epoch = record.epoch;
  const Greeting before = own;
  for (const Greeting* one : Members()) {
    // One that lags cannot tell whether this member is of its epoch.
    const bool can_tell = own.stage == Greeting::Stage::kEmpty || one->Find(own.id) != nullptr ||
                          before.StandingWith(*one) != Standing::kUnknown;
    if (can_tell) own.epoch = std::max(own.epoch, one->epoch);
  }
  if (std::exchange(record.epoch, own.epoch) != own.epoch) record.known_commit = {};
  Standing worst = Standing::kUnknown;
  for (const Greeting* one : Members()) {
    worst = std::max(worst, before.StandingWith(*one));
    if (!own.SharesLogWith(*one) || one->commit <= record.known_commit ||
        IsPlanted(PlantedBug::kCommitUnheard))
      continue;
    record.known_commit = one->commit;
    // The only voter has served, whatever an image of its first moments says.
    if (!record.peers && record.stage != Stage::kEmpty && one->VotesAlone(record.id)) record.peers.emplace();
    // Whom to ask, if its log turns out to be an old one.
    for (const cluster::Member& member : one->members) {
      if (!record.peers || member.id == record.id) continue;
      Peers::Peer& peer = record.peers->others[member.id];
      if (peer.urls.empty()) peer.urls = member.peer_urls;
      peer.votes = peer.votes || member.votes();
    }
  }
  if (worst >= Standing::kReplaced && !IsPlanted(PlantedBug::kRemovalForgotten))
    record.stage = Stage::kRemoved;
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
  if (!flags.uses_join || NeedsNewId(local)) return {};
  const Record& record = local.record;
  std::set<std::string> urls;
  const auto add = [&urls](const std::vector<std::string>& more) { urls.insert(more.begin(), more.end()); };
  add(flags.list.all());
  add(record.peer_urls);
  for (const Greeting& call : heard.calls) urls.insert(call.url());
  for (const auto& [id, peer] : record.peers.value_or(Peers()).others) add(peer.urls);
  if (!record.peers && record.stage == Stage::kMember) {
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
  own.epoch = record.epoch;
  own.stage = record.stage == Stage::kEmpty ? Greeting::Stage::kEmpty : Greeting::Stage::kStarting;
  own.proposal = record.proposal;
  if (flags.is_told_to_found) own.founding_list = flags.list.machines;
  if (own.terms) {
    own.terms->list = flags.list.fixed;
    own.terms->origin = record.origin;
    if (own.terms->token.empty()) own.terms->token = record.token;
  }
  const bool is_known_elsewhere = heard.Find([&own](const Greeting& one) {
    const cluster::Member* const entry = one.cluster == own.cluster ? one.Find(own.id) : nullptr;
    return entry != nullptr && entry->peer_urls != own.profile.peer_urls;
  }) != nullptr;
  if (is_known_elsewhere || record.peer_urls != own.profile.peer_urls)
    own.claim = record.directory_id == local.directory_id ? Greeting::Claim::kMoved : Greeting::Claim::kCopy;
  return own;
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
  if (flags.uses_join && NeedsNewId(local)) return Renew(it);
  if (flags.force_new_cluster && !record.owes_restore &&
      (flags.uses_join || local.has_log || record.repair.stage != Repair::Stage::kNone))
    return Force(it);
  if (flags.uses_join && record.id != MemberId(0)) {
    if (std::optional<Plan> plan = record.stage == Stage::kEmpty ? FindPlace(it) : Return(it))
      return *std::move(plan);
  }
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
