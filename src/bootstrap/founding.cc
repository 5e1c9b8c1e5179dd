#include "bootstrap/founding.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "apply/errors.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "bootstrap/repair.h"
#include "cluster/members_json.h"
#include "fmt/format.h"

namespace kvorum::bootstrap {
namespace {

using member::Greeting;
using Stage = IdentityNote::Stage;
using Standing = Greeting::Standing;
using Machines = std::map<MemberId, const Greeting*>;

template <typename... Args>
absl::Status Wait(fmt::format_string<Args...> format, Args&&... args) {
  return WaitingError(fmt::format(format, std::forward<Args>(args)...));
}

const Greeting* Find(const Round& round, absl::FunctionRef<bool(const Greeting&)> which) {
  for (const Reply& reply : round.replies) {
    if (reply.greeting.ok() && which(*reply.greeting)) return &*reply.greeting;
  }
  return nullptr;
}

const Greeting* LeaderOf(const Round& round, ClusterId cluster) {
  return Find(round,
              [cluster](const Greeting& one) { return one.cluster == cluster && one.leader == one.id; });
}

const Greeting* WhoSays(const Round& round, ClusterId cluster, Standing standing) {
  return Find(round, [&](const Greeting& one) { return one.cluster == cluster && one.standing == standing; });
}

const cluster::Member* EntryOf(const Greeting& answer, MemberId id) {
  const auto found = std::ranges::find(answer.members, id, &cluster::Member::id);
  return found == answer.members.end() ? nullptr : &*found;
}

bool HasRun(const Round& round, ClusterId cluster) {
  return Find(round, [&](const Greeting& one) {
           const cluster::Member* const entry = one.cluster == cluster ? EntryOf(one, round.own.id) : nullptr;
           return entry != nullptr && !entry->client_urls.empty();
         }) != nullptr;
}

const Greeting* BetterTwin(const Round& round) {
  return Find(round, [&round](const Greeting& one) { return round.own.IsDisplacedBy(one); });
}

const std::string& UrlOf(const Greeting& one) { return one.profile.peer_urls.front(); }

absl::Status Leave(IdentityNote& note, std::string_view why) {
  note.stage = Stage::kLeaving;
  return Wait("to join as a new member: {}", why);
}

/// The old files are given up only while the cluster works without them.
absl::Status LeaveIfLed(const Round& round, IdentityNote& note, std::string_view why,
                        std::string_view advice = "") {
  if (LeaderOf(round, note.cluster) != nullptr) return Leave(note, why);
  return Wait("for a leader of cluster {:x}, to join as a new member: {}{}", note.cluster.value(), why,
              advice);
}

absl::Status Join(const Round& round, const Greeting& holder, IdentityNote& note) {
  const ClusterId cluster = holder.cluster;
  const auto is_other = [cluster](const Greeting& one) {
    return one.stage == Greeting::Stage::kRunning && one.cluster != cluster;
  };
  if (const Greeting* const other = Find(round, is_other))
    return Wait("because --join leads to two clusters, at {} and at {}", UrlOf(holder), UrlOf(*other));
  if (cluster != ClusterId(0)) note.cluster = cluster;
  if (WhoSays(round, cluster, Standing::kRemoved) != nullptr) return apply::RemovedError();
  if (WhoSays(round, cluster, Standing::kReplaced) != nullptr || HasRun(round, cluster))
    return Leave(note, "its ID is used up");
  // All founders begin with the same log, also one that the others have not waited for.
  const bool is_founder =
      note.promise == cluster && std::ranges::count(note.members, note.id, &cluster::Member::id) != 0;
  const Greeting* const witness = WhoSays(round, cluster, Standing::kMember);
  if (!is_founder && witness != nullptr) {
    note.promise = {};
    note.owes_restore = false;
    note.members = witness->members;
  } else if (!is_founder) {
    const Greeting* const leader = LeaderOf(round, cluster);
    if (leader == nullptr)
      return Wait("for a leader of cluster {:x}: {} has its data, so no new one is founded", cluster.value(),
                  UrlOf(holder));
    return Wait("to be admitted to cluster {:x}{}{}", cluster.value(), leader->objection.empty() ? "" : ": ",
                leader->objection);
  }
  note.stage = Stage::kPlaced;
  return absl::OkStatus();
}

absl::StatusOr<Machines> NamedMachines(const Round& round) {
  Machines machines;
  for (const std::string& url : round.founding_list) {
    const auto reply = std::ranges::find(round.replies, url, &Reply::url);
    if (reply == round.replies.end()) return Wait("for {}, to found a cluster", url);
    if (!reply->greeting.ok())
      return Wait("for {}, to found a cluster: {}", url, std::string(reply->greeting.status().message()));
    const Greeting& one = *reply->greeting;
    if (IsPlanted(PlantedBug::kFirstFoundsAgain) && one.stage != Greeting::Stage::kEmpty) continue;
    const auto [known, is_new] = machines.emplace(one.id, &one);
    if (!is_new && known->second->incarnation != one.incarnation)
      return Wait("for {} to take an ID of its own", url);
    if (one.cluster != ClusterId(0))
      return Wait("for cluster {:x}, which {} has met; no new one is founded", one.cluster.value(), url);
  }
  const auto self = machines.find(round.own.id);
  if (self == machines.end() || self->second->incarnation != round.own.incarnation)
    return Wait("for the named machines to found a cluster; this one is not among them");
  return machines;
}

/// An odd number, unless more is asked for and there; spread over the zones. By ID.
std::vector<cluster::Member> FirstVoters(const Machines& machines) {
  std::vector<const Greeting*> candidates;
  size_t wanted = 0;
  for (const auto& [id, one] : machines) {
    wanted = std::max<size_t>(wanted, one->profile.voters);
    if (!one->profile.is_replica) candidates.push_back(one);
  }
  if (candidates.empty()) return {};
  if (candidates.size() < wanted) wanted = (candidates.size() - 1) | 1;
  std::vector<cluster::Member> voters;
  std::map<std::string, int> zones;
  while (voters.size() < wanted) {
    const auto best = std::ranges::min_element(candidates, {}, [&zones](const Greeting* one) {
      return std::pair(zones[one->profile.zone], -int64_t{one->profile.leader_priority});
    });
    ++zones[(*best)->profile.zone];
    voters.push_back((*best)->AsMember(cluster::Role::kVoter));
    candidates.erase(best);
  }
  std::ranges::sort(voters, {}, &cluster::Member::id);
  return voters;
}

absl::Status CheckNoEarlierCluster(const Round& round, const Machines& machines, const IdentityNote& note) {
  const auto is_there = [&machines](const cluster::Member& voter) { return machines.contains(voter.id); };
  const auto left = static_cast<size_t>(std::ranges::count_if(note.members, is_there));
  if (note.promise != ClusterId(0) && left < health::ClusterHealth::Majority(note.members.size())) {
    return Wait(
        "for cluster {:x}, which may have run: most of its founders are gone. To found a new one, empty this "
        "data directory",
        note.promise.value());
  }
  if (!round.find_archived) return absl::OkStatus();
  const absl::StatusOr<std::optional<ClusterId>> archived = round.find_archived();
  if (!archived.ok())
    return Wait("for the archive, which may have an earlier cluster: {}",
                std::string(archived.status().message()));
  if (!archived->has_value()) return absl::OkStatus();
  return Wait(
      "for cluster {:x}, which is in the archive. To bring it back, start all machines with --restore-from "
      "and "
      "the same place. To found a new one, name another --archive",
      (*archived)->value());
}

absl::Status Found(const Round& round, IdentityNote& note) {
  if (note.cluster != ClusterId(0)) {
    return Wait(
        "for cluster {:x}, which this machine has met. To found a new one, empty the data directories of all "
        "machines",
        note.cluster.value());
  }
  for (const Reply& reply : round.replies) {
    if (absl::IsUnimplemented(reply.greeting.status()) || absl::IsPermissionDenied(reply.greeting.status()))
      return Wait("for {}: {}", reply.url, std::string(reply.greeting.status().message()));
  }
  if (!round.may_found) return Wait("for a cluster to join: --initial-cluster-state is existing");
  if (round.founding_list.empty())
    return Wait(
        "for a cluster to join. --join has a DNS name, so a new one is founded only by `kvorumctl init`");
  KVORUM_ASSIGN_OR_RETURN(const Machines machines, NamedMachines(round));
  std::vector<cluster::Member> voters = FirstVoters(machines);
  if (voters.empty()) return Wait("for a machine that is no replica");
  if (round.restores) voters.resize(1);
  std::string terms = cluster::MembersToJson(voters);
  for (const auto& [id, one] : machines) terms += fmt::format("{:x} {:x} ", id.value(), one->incarnation);
  const ClusterId cluster(cluster::MemberIdOf({terms}, "").value());
  if (note.promise != cluster) {
    KVORUM_RETURN_IF_ERROR(CheckNoEarlierCluster(round, machines, note));
    if (!round.has_listened) return Wait("a moment for members of an earlier cluster to call");
    note.promise = cluster;
    note.members = std::move(voters);
    note.owes_restore = round.restores;
  }
  for (const auto& [id, one] : machines) {
    if (id != note.id && one->promise != cluster)
      return Wait("for {} to agree on the founders; if this lasts, its log says why", UrlOf(*one));
  }
  if (std::ranges::count(note.members, note.id, &cluster::Member::id) == 0)
    return Wait("for the founders to start");
  note.cluster = cluster;
  note.stage = Stage::kPlaced;
  return absl::OkStatus();
}

}  // namespace

absl::Status JudgeNewcomer(const Round& round, IdentityNote& note) {
  if (BetterTwin(round) != nullptr) return Leave(note, "another machine has the same ID");
  const Greeting* holder =
      Find(round, [](const Greeting& one) { return one.stage == Greeting::Stage::kRunning; });
  if (holder == nullptr)
    holder = Find(round, [](const Greeting& one) { return one.stage == Greeting::Stage::kStarting; });
  if (IsPlanted(PlantedBug::kFirstFoundsAgain) && !round.founding_list.empty() &&
      round.founding_list.front() == UrlOf(round.own))
    holder = nullptr;
  return holder != nullptr ? Join(round, *holder, note) : Found(round, note);
}

absl::Status JudgeForcing(const Round& round, const IdentityNote& note) {
  const Greeting* const leader = LeaderOf(round, note.cluster);
  if (leader == nullptr) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("--force-new-cluster would make a second cluster: {} leads this one", UrlOf(*leader)));
}

absl::Status JudgeReturn(const Round& round, const Directory& directory, IdentityNote& note) {
  if (IsPlanted(PlantedBug::kCloneTrusted) && round.own.claim != Greeting::Claim::kAtHome)
    return absl::OkStatus();
  if (const Greeting* const twin = BetterTwin(round)) {
    return absl::FailedPreconditionError(
        fmt::format("the data directory is a clone: member {:x} runs at {} already. Empty the directory, and "
                    "this machine joins as a new member",
                    note.id.value(), UrlOf(*twin)));
  }
  if (WhoSays(round, note.cluster, Standing::kRemoved) != nullptr) {
    return IsPlanted(PlantedBug::kRemovedReturns) ? Leave(note, "") : apply::RemovedError();
  }
  if (WhoSays(round, note.cluster, Standing::kReplaced) != nullptr)
    return LeaveIfLed(round, note, "the cluster has replaced it while it was away");
  if (note.stage == Stage::kRemoved)
    return Wait("for a member of cluster {:x}, to learn whether this one may come back after its removal",
                note.cluster.value());
  if (const Greeting* const leader = LeaderOf(round, note.cluster);
      leader != nullptr && leader->standing == Standing::kUnknown && note.stage == Stage::kStarted) {
    return Wait(
        "because the leader at {} does not know member {:x}: the cluster was restored or forced from older "
        "data. Empty this data directory, and this machine joins as a new member",
        UrlOf(*leader), note.id.value());
  }
  if (!directory.has_log && (note.stage == Stage::kStarted || HasRun(round, note.cluster)))
    return LeaveIfLed(round, note, "its log is gone");
  if (round.own.claim == Greeting::Claim::kCopy) {
    return LeaveIfLed(
        round, note, "its data directory is a copy from another address",
        fmt::format(". If the original is gone for good, remove {} to go on in its place", directory.path));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::bootstrap
