#include <algorithm>
#include <map>
#include <tuple>

#include "base/planted_bug.h"
#include "bootstrap/decision.h"
#include "cluster/members_json.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

// How an empty machine bootstraps or joins a cluster.
//
// Bootstrapping is a two-phase commit. A machine that finds all listed machines empty agrees to the proposal
// that their handshakes determine; the new cluster's ID is a hash of those handshakes. The machine bootstraps
// that cluster once all have agreed. Proposals and IDs are durable before they are sent. One list cannot
// produce two clusters: an initial member never agrees again, and each process puts a new random number into
// the hash, so no proposal recurs.
//
// A machine agrees to nothing after contact with a cluster, or if the archive holds one. The same applies if
// a majority of an earlier proposal is gone, because that majority may have served. Unlisted members contact
// the listed machines, which wait for such contact before they agree. An earlier cluster goes undetected only
// if every listed machine is emptied, no member gets through, and there is no archive.

namespace kvorum::bootstrap {
namespace {

using member::Greeting;
using Machines = std::map<MemberId, const Greeting*>;
using Standing = Greeting::Standing;

constexpr const char* kEmptyAll =
    "To bootstrap a new cluster instead, stop all machines and move their data directories away";
constexpr const char* kInit = "To bootstrap a new cluster, run `kvorumctl init`";

/// A machine with a token joins no cluster that has a different token, and joins a cluster without a token
/// only after being contacted by that cluster.
bool IsForeign(const Decision& it, const Greeting& one) {
  const std::string token = it.own.terms.value_or(member::Terms()).token;
  if (token.empty() || !one.terms || one.terms->token == token) return false;
  return !one.terms->token.empty() ||
         std::ranges::count(it.heard.calls, one.cluster, &Greeting::cluster) == 0;
}

std::optional<Plan> Join(Decision& it, const Greeting& holder) {
  IdentityRecord& record = it.record;
  it.own.cluster = record.cluster;
  it.own.history = holder.history;
  const Standing standing = it.WorstStanding();
  if (standing == Standing::kRemoved) {
    record.stage = IdentityRecord::Stage::kRemoved;
    return it.Do(Plan::Action::kStayOut);
  }
  if (standing == Standing::kReplaced || it.HasRun())
    return it.Leave("this machine's member ID has already been used");
  // All initial members begin with the same Raft log, including one that starts late.
  const bool is_founder = record.proposal == record.cluster &&
                          std::ranges::count(record.first_members, record.id, &cluster::Member::id) != 0;
  const Greeting* const member =
      it.heard.Find([&it](const Greeting& one) { return it.own.StandingWith(one) == Standing::kMember; });
  if (is_founder) return std::nullopt;
  if (member != nullptr) {
    record.proposal = {};
    record.owes_restore = false;
    record.first_members = member->members;
    record.token = member->terms.value_or(member::Terms()).token;
    record.history = member->history;
    return std::nullopt;
  }
  const Greeting* const leader = it.Leader();
  if (leader == nullptr && holder.leader != MemberId(0)) {
    return it.Wait(fmt::format("for the leader that {} follows to respond", holder.url()),
                   "The leader must be reachable from this machine, and must run Kvorum with --join");
  }
  if (leader == nullptr) {
    return it.Wait(fmt::format("for cluster {:x} to elect a leader: {} has data of that cluster, so no new "
                               "cluster is bootstrapped",
                               record.cluster.value(), holder.url()),
                   "If quorum is permanently lost, start one member that has the data with "
                   "--force-new-cluster; see \"Disaster recovery\" in the manual");
  }
  return it.Wait(fmt::format("to be admitted to cluster {:x} by {}{}{}", record.cluster.value(),
                             leader->url(), leader->objection.empty() ? "" : ": ", leader->objection));
}

/// Fills `machines` with the listed machines. Returns a wait if one of them prevents a bootstrap.
std::optional<Plan> Gather(const Decision& it, const std::vector<std::string>& list, Machines& machines) {
  for (const std::string& url : list) {
    const auto reply = std::ranges::find(it.heard.replies, url, &Heard::Reply::url);
    if (reply == it.heard.replies.end())
      return it.Wait(fmt::format("for {} before joining or bootstrapping a cluster", url));
    if (!reply->greeting.ok()) {
      return it.Wait(fmt::format("for {} before joining or bootstrapping a cluster: {}", url,
                                 std::string(reply->greeting.status().message())),
                     "Start that machine with the same --join. If it is already running, check that both "
                     "machines have the same join secret, or accept each other's peer certificates; that "
                     "machine's server log names rejected connections");
    }
    const Greeting& one = *reply->greeting;
    if (IsPlanted(PlantedBug::kFirstFoundsAgain) && one.stage != Greeting::Stage::kEmpty) continue;
    if (one.terms && it.own.terms && one.terms->token != it.own.terms->token) {
      return it.Wait(
          fmt::format("because {} has a different --initial-cluster-token", url),
          "Use the same token on all machines of a cluster, and list only those machines in --join");
    }
    if (one.cluster != ClusterId(0))
      return it.Wait(fmt::format("for existing cluster {:x}, which {} has been in contact with",
                                 one.cluster.value(), url),
                     kEmptyAll);
    // A shared name may lead each machine to itself.
    if (one.incarnation == it.own.incarnation && it.flags.list.shared.contains(url) &&
        !IsPlanted(PlantedBug::kSharedNameFounds))
      return it.Wait(fmt::format("for a cluster to join: {} may resolve to several machines", url), kInit);
    const auto [known, is_new] = machines.emplace(one.id, &one);
    if (!is_new && known->second->incarnation != one.incarnation)
      return it.Wait(
          fmt::format("for {} to generate a new member ID, because another machine has the same ID", url));
  }
  const auto self = machines.find(it.own.id);
  if (self != machines.end() && self->second->incarnation == it.own.incarnation) return std::nullopt;
  return it.Wait(
      fmt::format("for {} to bootstrap the cluster; this machine is not in that list", fmt::join(list, ", ")),
      it.flags.list.shared.empty() ? "If those machines are waiting too, use the same --join on every "
                                     "machine, and include each machine's own address"
                                   : kInit);
}

/// Chooses the configured number of voters, or the largest odd number if there are too few machines, spread
/// over the zones. Sorted by ID.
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

/// Checks that the addresses are distinct, that the initial members are reachable there, and that all
/// machines begin with the same data.
std::optional<Plan> CheckFounders(const Decision& it, const Machines& machines,
                                  const std::vector<cluster::Member>& voters) {
  const Greeting& first = *machines.at(voters.front().id);
  std::set<std::string> taken;
  for (const auto& [id, one] : machines) {
    const Greeting& machine = *one;
    const std::vector<std::string>& urls = machine.profile.peer_urls;
    const bool is_distinct =
        std::ranges::none_of(urls, [&taken](const std::string& url) { return taken.contains(url); });
    taken.insert(urls.begin(), urls.end());
    const bool is_there = std::ranges::any_of(it.heard.replies, [&](const Heard::Reply& reply) {
      return reply.greeting.ok() && reply.greeting->id == machine.id &&
             std::ranges::count(urls, reply.url) != 0;
    });
    const bool votes = std::ranges::count(voters, id, &cluster::Member::id) != 0;
    if (!is_distinct || (votes && id != it.own.id && !is_there)) {
      return it.Wait(
          fmt::format("because {} advertises the peer URL {}, {}", machine.name, machine.url(),
                      is_distinct ? "but is not reachable there" : "which another machine also advertises"),
          "Set the correct address on that machine with --initial-advertise-peer-urls");
    }
    if (!first.terms || !machine.terms || machine.terms->RestoresSameAs(*first.terms)) continue;
    if (voters.size() == 1 && machine.terms->restore_place.empty()) continue;
    return it.Wait(
        fmt::format("because {} and {} differ in --restore-from or in another restore flag", first.url(),
                    machine.url()),
        "Use the same restore flags on all machines, and check that each machine has the backup file");
  }
  return std::nullopt;
}

std::optional<Plan> CheckNoEarlierCluster(const Decision& it, const Machines& machines) {
  const IdentityRecord& record = it.record;
  const auto is_there = [&machines](const cluster::Member& voter) { return machines.contains(voter.id); };
  const auto left = static_cast<size_t>(std::ranges::count_if(record.first_members, is_there));
  if (record.proposal != ClusterId(0) &&
      left < health::ClusterHealth::Majority(record.first_members.size())) {
    return it.Wait(fmt::format("for cluster {:x}, which may already have been bootstrapped: a quorum of its "
                               "initial members is missing",
                               record.proposal.value()),
                   kEmptyAll);
  }
  const absl::StatusOr<std::optional<ClusterId>> archived =
      it.heard.find_archived ? it.heard.find_archived() : std::nullopt;
  if (!archived.ok())
    return it.Wait(
        fmt::format("for the archive to become readable, because it may hold an earlier cluster: {}",
                    std::string(archived.status().message())));
  if (const std::optional<ClusterId> cluster = *archived) {
    return it.Wait(fmt::format("for existing cluster {:x}, whose data is in the archive", cluster->value()),
                   "To restore that cluster, start all machines with --restore-from set to the archive's "
                   "location. To bootstrap a new cluster, use a different --archive");
  }
  if (!it.heard.has_listened)
    return it.Wait("briefly in case members of an existing cluster contact this machine");
  return std::nullopt;
}

/// The machines that may bootstrap a cluster; empty if there is no fixed list.
std::vector<std::string> FoundingList(const Decision& it) {
  const JoinList& list = it.flags.list;
  if (!list.fixed.empty() && list.shared.empty()) return list.fixed;
  if (!it.own.founding_list.empty()) return it.own.founding_list;
  const Greeting* const told = it.heard.Find([](const Greeting& one) { return !one.founding_list.empty(); });
  return told != nullptr ? told->founding_list : list.fixed;
}

std::optional<Plan> Found(Decision& it) {
  IdentityRecord& record = it.record;
  for (const Heard::Reply& reply : it.heard.replies) {
    if (absl::IsUnimplemented(reply.greeting.status()) || absl::IsPermissionDenied(reply.greeting.status()))
      return it.Wait(fmt::format("for {}: {}", reply.url, std::string(reply.greeting.status().message())));
  }
  if (record.cluster != ClusterId(0))
    return it.Wait(fmt::format("for existing cluster {:x}, which this machine has been in contact with",
                               record.cluster.value()),
                   kEmptyAll);
  if (!it.flags.may_found)
    return it.Wait("for a cluster to join, because --initial-cluster-state is \"existing\"");
  const std::vector<std::string> list = FoundingList(it);
  if (list.empty()) return it.Wait("for a cluster to join, because --join contains a DNS name", kInit);
  Machines machines;
  if (std::optional<Plan> obstacle = Gather(it, list, machines)) return obstacle;
  std::vector<cluster::Member> voters = FirstVoters(machines);
  if (voters.empty()) return it.Wait("for a machine that can vote: all machines in --join are replicas");
  if (std::optional<Plan> obstacle = CheckFounders(it, machines, voters)) return obstacle;
  // One member restores the backup, and the others replicate from that member.
  const bool restores = it.own.terms && !it.own.terms->restore_place.empty();
  if (restores) voters.resize(1);
  std::string terms = cluster::MembersToJson(voters);
  for (const auto& [id, one] : machines) terms += fmt::format("{:x} {:x} ", id.value(), one->incarnation);
  const ClusterId cluster(cluster::MemberIdOf({terms}, "").value());
  const bool is_founder = std::ranges::count(voters, record.id, &cluster::Member::id) != 0;
  if (record.proposal != cluster) {
    if (std::optional<Plan> obstacle = CheckNoEarlierCluster(it, machines)) return obstacle;
    record.proposal = cluster;
    record.first_members = std::move(voters);
    record.owes_restore = restores;
  }
  for (const auto& [id, one] : machines) {
    if (id == record.id || one->proposal == cluster) continue;
    if (!one->terms || one->terms->list == it.flags.list.fixed)
      return it.Wait(fmt::format("for {} to agree on the initial members", one->url()),
                     "If this persists, check the server log of that machine");
    return it.Wait(fmt::format("for {} to agree on the initial members: that machine has --join {}",
                               one->url(), fmt::join(one->terms->list, ",")),
                   "If this persists, use the same --join on both machines");
  }
  if (!is_founder) return it.Wait("for the initial members to start");
  record.cluster = cluster;
  return std::nullopt;
}

constexpr int kListedAndRunning = 5;

/// Ranks the machines with data: listed before unlisted, and running before starting. An unlisted machine may
/// belong to an abandoned cluster.
int Rank(const Decision& it, const Heard::Reply& reply) {
  if (!reply.greeting.ok() || reply.greeting->stage == Greeting::Stage::kEmpty ||
      IsForeign(it, *reply.greeting))
    return 0;
  if (it.record.waits_for_cluster() && reply.greeting->cluster != it.record.cluster) return 0;
  const bool runs = reply.greeting->stage == Greeting::Stage::kRunning;
  if (std::ranges::count(it.flags.list.all(), reply.url) != 0) return runs ? kListedAndRunning : 4;
  return reply.greeting->leader != MemberId(0) ? 3 : runs ? 2 : 1;
}

std::optional<Plan> JoinOrFound(Decision& it) {
  const auto rank = [&it](const Heard::Reply& reply) { return Rank(it, reply); };
  const auto has_leader = [](const Heard::Reply& reply) {
    return reply.greeting.ok() && reply.greeting->leader != MemberId(0);
  };
  const auto best = std::ranges::max_element(it.heard.replies, {}, [&](const Heard::Reply& reply) {
    return std::pair(rank(reply), has_leader(reply));
  });
  const bool founds_again = IsPlanted(PlantedBug::kFirstFoundsAgain) && !it.flags.list.fixed.empty() &&
                            it.flags.list.fixed.front() == it.own.url();
  if (founds_again) return Found(it);
  if (best == it.heard.replies.end() || rank(*best) == 0) {
    for (const Greeting& call : it.heard.calls) {
      if (IsForeign(it, call) || IsPlanted(PlantedBug::kCallIgnored)) continue;
      if (it.record.cluster == ClusterId(0)) it.record.cluster = call.cluster;
      if (call.cluster != it.record.cluster) continue;
      if (it.heard.Find([&call](const Greeting& one) { return one.url() == call.url(); }) != nullptr)
        continue;
      return it.Wait(
          fmt::format("for existing cluster {:x}: its member at {} contacted this machine, but is "
                      "unreachable from here",
                      call.cluster.value(), call.url()),
          fmt::format("If that cluster is still running, make the member reachable from this machine. {}",
                      kEmptyAll));
    }
    return Found(it);
  }
  const Greeting& holder = *best->greeting;
  if (it.record.cluster == ClusterId(0)) it.record.cluster = holder.cluster;
  for (const Heard::Reply& reply : it.heard.replies) {
    if (rank(reply) != rank(*best) || holder.stage != Greeting::Stage::kRunning) continue;
    // A member that was left out of a forced start or a restore is no rival while it has no leader.
    if (holder.Heeds(*reply.greeting) || (reply.greeting->cluster == holder.cluster && !has_leader(reply)))
      continue;
    return it.Wait(fmt::format("because --join lists members of two different clusters, at {} and at {}",
                               holder.url(), reply.greeting->url()),
                   "Stop the wrong cluster, or remove its address from --join");
  }
  if (holder.cluster != ClusterId(0)) it.record.cluster = holder.cluster;
  if (rank(*best) == kListedAndRunning && it.record.first_members.empty())
    it.record.first_members = holder.members;
  if (it.record.cluster == ClusterId(0))
    return it.Wait(fmt::format("for {} to determine which cluster it belongs to", holder.url()),
                   "Check the server log of that machine");
  return Join(it, holder);
}

}  // namespace

std::optional<Plan> FindPlace(Decision& it) {
  if (it.heard.Find([&it](const Greeting& one) { return it.own.IsDisplacedBy(one); }) != nullptr)
    return it.Leave("another machine has the same member ID");
  if (std::optional<Plan> obstacle = JoinOrFound(it)) return obstacle;
  it.record.stage = IdentityRecord::Stage::kAdmitted;
  it.record.requires_tls = cluster::AllHave(it.record.first_members, cluster::kPeerEncryption);
  return std::nullopt;
}

}  // namespace kvorum::bootstrap
