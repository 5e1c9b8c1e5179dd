#include <algorithm>
#include <map>
#include <tuple>

#include "base/planted_bug.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "operations/bootstrap/start_context.h"
#include "store/cluster/members_json.h"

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
#include "base/manual.h"

namespace kvorum::bootstrap {
namespace {

using member::Greeting;
using Machines = std::map<MemberId, const Greeting*>;
using Standing = Greeting::Standing;

constexpr const char* kEmptyAllAdvice =
    "To bootstrap a new cluster instead, stop all machines and move their data directories away";
constexpr const char* kInitAdvice = "To bootstrap a new cluster, run `kvorumctl init`";

/// A machine with a token joins no cluster that has a different token, and joins a cluster without a token
/// only after being contacted by that cluster.
bool IsForeign(const StartContext& start, const Greeting& peer) {
  const std::string& token = start.own.terms.token;
  if (token.empty() || peer.terms.token == token) return false;
  return !peer.terms.token.empty() ||
         !std::ranges::contains(start.heard.calls, peer.cluster, &Greeting::cluster);
}

std::optional<Plan> Join(StartContext& start, const Greeting& holder) {
  IdentityRecord& record = start.record;
  start.own.cluster = record.cluster;
  start.own.history = holder.history;
  const Standing standing = start.WorstStanding();
  if (standing == Standing::kRemoved) {
    record.stage = IdentityRecord::Stage::kRemoved;
    return start.Do(Plan::Action::kStayOut);
  }
  if (standing == Standing::kReplaced || start.HasRun())
    return start.Leave("this machine's member ID has already been used");
  // All initial members begin with the same Raft log, including one that starts late.
  const bool is_initial_member =
      record.proposal == record.cluster &&
      std::ranges::contains(record.initial_members, record.id, &cluster::Member::id);
  const Greeting* const member = start.heard.Find(
      [&start](const Greeting& peer) { return start.own.StandingWith(peer) == Standing::kMember; });
  if (is_initial_member) return std::nullopt;
  if (member != nullptr) {
    record.proposal = {};
    record.is_restore_pending = false;
    record.initial_members = member->members;
    record.token = member->terms.token;
    record.history = member->history;
    return std::nullopt;
  }
  const Greeting* const leader = start.Leader();
  if (leader == nullptr && holder.leader != MemberId(0)) {
    return start.Wait(fmt::format("for the leader that {} follows to respond", holder.url()),
                      "The leader must be reachable from this machine, and must run Kvorum with --join");
  }
  if (leader == nullptr) {
    return start.Wait(
        fmt::format("for cluster {:x} to elect a leader: {} has data of that cluster, so no new "
                    "cluster is bootstrapped",
                    record.cluster.value(), holder.url()),
        "If quorum is permanently lost, start one member that has the data with "
        "--force-new-cluster; see " +
            InManual("Disaster recovery", "guide/disaster-recovery.md"));
  }
  return start.Wait(fmt::format("to be admitted to cluster {:x} by {}{}{}", record.cluster.value(),
                                leader->url(), leader->objection.empty() ? "" : ": ", leader->objection));
}

/// Fills `machines` with the listed machines. Returns a wait if one of them prevents a bootstrap.
std::optional<Plan> CollectMachines(const StartContext& start, const std::vector<std::string>& list,
                                    Machines& machines) {
  for (const std::string& url : list) {
    const auto reply = std::ranges::find(start.heard.replies, url, &Heard::Reply::url);
    if (reply == start.heard.replies.end())
      return start.Wait(fmt::format("for {} before joining or bootstrapping a cluster", url));
    if (!reply->greeting.ok()) {
      return start.Wait(
          fmt::format("for {} before joining or bootstrapping a cluster: {}", url, reply->greeting.status()),
          "Start that machine with the same --join. If it is already running, check that both "
          "machines have the same join secret, or accept each other's peer certificates; that "
          "machine's server log names rejected connections");
    }
    const Greeting& peer = *reply->greeting;
    if (IsPlanted(PlantedBug::kFirstFoundsAgain) && peer.stage != Greeting::Stage::kEmpty) continue;
    if (peer.terms.token != start.own.terms.token) {
      return start.Wait(
          fmt::format("because {} has a different --initial-cluster-token", url),
          "Use the same token on all machines of a cluster, and list only those machines in --join");
    }
    if (peer.cluster != ClusterId(0))
      return start.Wait(fmt::format("for existing cluster {:x}, which {} has been in contact with",
                                    peer.cluster.value(), url),
                        kEmptyAllAdvice);
    // A shared name may lead each machine to itself.
    if (peer.incarnation == start.own.incarnation && start.flags.list.shared.contains(url) &&
        !IsPlanted(PlantedBug::kSharedNameFounds))
      return start.Wait(fmt::format("for a cluster to join: {} may resolve to several machines", url),
                        kInitAdvice);
    const auto [known, is_new] = machines.emplace(peer.id, &peer);
    if (!is_new && known->second->incarnation != peer.incarnation)
      return start.Wait(
          fmt::format("for {} to generate a new member ID, because another machine has the same ID", url));
  }
  const auto self = machines.find(start.own.id);
  if (self != machines.end() && self->second->incarnation == start.own.incarnation) return std::nullopt;
  return start.Wait(
      fmt::format("for {} to bootstrap the cluster; this machine is not in that list", fmt::join(list, ", ")),
      start.flags.list.shared.empty() ? "If those machines are waiting too, use the same --join on every "
                                        "machine, and include each machine's own address"
                                      : kInitAdvice);
}

/// Chooses the configured number of voters, or the largest odd number if there are too few machines, spread
/// over the zones. Sorted by ID.
std::vector<cluster::Member> InitialVoters(const Machines& machines) {
  std::vector<const Greeting*> candidates;
  size_t wanted = 0;
  for (const auto& [id, peer] : machines) {
    wanted = std::max<size_t>(wanted, peer->profile.voters);
    if (!peer->profile.is_replica) candidates.push_back(peer);
  }
  if (candidates.empty()) return {};
  if (candidates.size() < wanted) wanted = (candidates.size() - 1) | 1;
  std::vector<cluster::Member> voters;
  std::map<std::string, int> zones;
  while (voters.size() < wanted) {
    const auto best = std::ranges::min_element(candidates, {}, [&zones](const Greeting* peer) {
      return std::pair(zones[peer->profile.zone], -int64_t{peer->profile.leader_priority});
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
std::optional<Plan> CheckInitialMembers(const StartContext& start, const Machines& machines,
                                        const std::vector<cluster::Member>& voters) {
  const Greeting& first = *machines.at(voters.front().id);
  std::set<std::string> taken;
  for (const auto& [id, peer] : machines) {
    const Greeting& machine = *peer;
    const std::vector<std::string>& urls = machine.profile.peer_urls;
    const bool is_distinct =
        std::ranges::none_of(urls, [&taken](const std::string& url) { return taken.contains(url); });
    taken.insert(urls.begin(), urls.end());
    const bool is_present = std::ranges::any_of(start.heard.replies, [&](const Heard::Reply& reply) {
      return reply.greeting.ok() && reply.greeting->id == machine.id &&
             std::ranges::contains(urls, reply.url);
    });
    const bool votes = std::ranges::contains(voters, id, &cluster::Member::id);
    if (!is_distinct || (votes && id != start.own.id && !is_present)) {
      return start.Wait(
          fmt::format("because {} advertises the peer URL {}, {}", machine.name, machine.url(),
                      is_distinct ? "but is not reachable there" : "which another machine also advertises"),
          "Set the correct address on that machine with --initial-advertise-peer-urls");
    }
    if (machine.terms.RestoresSameAs(first.terms)) continue;
    if (voters.size() == 1 && machine.terms.restore_place.empty()) continue;
    return start.Wait(
        fmt::format("because {} and {} differ in --restore-from or in another restore flag", first.url(),
                    machine.url()),
        "Use the same restore flags on all machines, and check that each machine has the backup file");
  }
  return std::nullopt;
}

std::optional<Plan> CheckNoEarlierCluster(const StartContext& start, const Machines& machines) {
  const IdentityRecord& record = start.record;
  const auto is_present = [&machines](const cluster::Member& voter) { return machines.contains(voter.id); };
  const auto left = static_cast<size_t>(std::ranges::count_if(record.initial_members, is_present));
  if (record.proposal != ClusterId(0) &&
      left < health::ClusterHealth::Majority(record.initial_members.size())) {
    return start.Wait(
        fmt::format("for cluster {:x}, which may already have been bootstrapped: a quorum of its "
                    "initial members is missing",
                    record.proposal.value()),
        kEmptyAllAdvice);
  }
  if (const std::optional<Plan> wait = AwaitArchivedCluster(start.heard.find_archived))
    return start.Wait(wait->reason, wait->advice);
  if (!start.heard.has_listened)
    return start.Wait("briefly in case members of an existing cluster contact this machine");
  return std::nullopt;
}

/// The machines that may bootstrap a cluster; empty if there is no fixed list.
std::vector<std::string> BootstrapList(const StartContext& start) {
  const JoinList& list = start.flags.list;
  if (!list.fixed.empty() && list.shared.empty()) return list.fixed;
  if (!start.own.bootstrap_list.empty()) return start.own.bootstrap_list;
  const Greeting* const initiator =
      start.heard.Find([](const Greeting& peer) { return !peer.bootstrap_list.empty(); });
  return initiator != nullptr ? initiator->bootstrap_list : list.fixed;
}

std::optional<Plan> Bootstrap(StartContext& start) {
  IdentityRecord& record = start.record;
  for (const Heard::Reply& reply : start.heard.replies) {
    if (absl::IsUnimplemented(reply.greeting.status()) || absl::IsPermissionDenied(reply.greeting.status()))
      return start.Wait(fmt::format("for {}: {}", reply.url, reply.greeting.status()));
  }
  if (record.cluster != ClusterId(0))
    return start.Wait(fmt::format("for existing cluster {:x}, which this machine has been in contact with",
                                  record.cluster.value()),
                      kEmptyAllAdvice);
  if (!start.flags.may_bootstrap)
    return start.Wait("for a cluster to join, because --initial-cluster-state is \"existing\"");
  const std::vector<std::string> list = BootstrapList(start);
  if (list.empty())
    return start.Wait("for a cluster to join, because --join contains a DNS name", kInitAdvice);
  Machines machines;
  if (std::optional<Plan> obstacle = CollectMachines(start, list, machines)) return obstacle;
  std::vector<cluster::Member> voters = InitialVoters(machines);
  if (voters.empty()) return start.Wait("for a machine that can vote: all machines in --join are replicas");
  if (std::optional<Plan> obstacle = CheckInitialMembers(start, machines, voters)) return obstacle;
  // One member restores the backup, and the others replicate from that member.
  const bool restores = !start.own.terms.restore_place.empty();
  if (restores) voters.resize(1);
  std::string terms = cluster::MembersToJson(voters);
  for (const auto& [id, peer] : machines) terms += fmt::format("{:x} {:x} ", id.value(), peer->incarnation);
  const ClusterId cluster(cluster::MemberIdOf({terms}, "").value());
  const bool is_initial_member = std::ranges::contains(voters, record.id, &cluster::Member::id);
  if (record.proposal != cluster) {
    if (std::optional<Plan> obstacle = CheckNoEarlierCluster(start, machines)) return obstacle;
    record.proposal = cluster;
    record.initial_members = std::move(voters);
    record.is_restore_pending = restores;
  }
  for (const auto& [id, peer] : machines) {
    if (id == record.id || peer->proposal == cluster) continue;
    if (peer->terms.list == start.flags.list.fixed)
      return start.Wait(fmt::format("for {} to agree on the initial members", peer->url()),
                        "If this persists, check the server log of that machine");
    return start.Wait(fmt::format("for {} to agree on the initial members: that machine has --join {}",
                                  peer->url(), fmt::join(peer->terms.list, ",")),
                      "If this persists, use the same --join on both machines");
  }
  if (!is_initial_member) return start.Wait("for the initial members to start");
  record.cluster = cluster;
  return std::nullopt;
}

constexpr int kListedAndRunning = 5;

/// Ranks the machines with data: listed before unlisted, and running before starting. An unlisted machine may
/// belong to an abandoned cluster.
int Rank(const StartContext& start, const Heard::Reply& reply) {
  if (!reply.greeting.ok() || reply.greeting->stage == Greeting::Stage::kEmpty ||
      IsForeign(start, *reply.greeting))
    return 0;
  if (start.record.waits_for_cluster() && reply.greeting->cluster != start.record.cluster) return 0;
  const bool runs = reply.greeting->stage == Greeting::Stage::kRunning;
  if (std::ranges::contains(start.flags.list.all(), reply.url)) return runs ? kListedAndRunning : 4;
  return reply.greeting->leader != MemberId(0) ? 3 : runs ? 2 : 1;
}

std::optional<Plan> JoinOrBootstrap(StartContext& start) {
  const auto rank = [&start](const Heard::Reply& reply) { return Rank(start, reply); };
  const auto has_leader = [](const Heard::Reply& reply) {
    return reply.greeting.ok() && reply.greeting->leader != MemberId(0);
  };
  const auto best = std::ranges::max_element(start.heard.replies, {}, [&](const Heard::Reply& reply) {
    return std::pair(rank(reply), has_leader(reply));
  });
  const bool bootstraps_again = IsPlanted(PlantedBug::kFirstFoundsAgain) && !start.flags.list.fixed.empty() &&
                                start.flags.list.fixed.front() == start.own.url();
  if (bootstraps_again) return Bootstrap(start);
  if (best == start.heard.replies.end() || rank(*best) == 0) {
    for (const Greeting& call : start.heard.calls) {
      if (IsForeign(start, call) || IsPlanted(PlantedBug::kCallIgnored)) continue;
      if (start.record.cluster == ClusterId(0)) start.record.cluster = call.cluster;
      if (call.cluster != start.record.cluster) continue;
      if (start.heard.Find([&call](const Greeting& peer) { return peer.url() == call.url(); }) != nullptr)
        continue;
      return start.Wait(
          fmt::format("for existing cluster {:x}: its member at {} contacted this machine, but is "
                      "unreachable from here",
                      call.cluster.value(), call.url()),
          fmt::format("If that cluster is still running, make the member reachable from this machine. {}",
                      kEmptyAllAdvice));
    }
    return Bootstrap(start);
  }
  const Greeting& holder = *best->greeting;
  if (start.record.cluster == ClusterId(0)) start.record.cluster = holder.cluster;
  for (const Heard::Reply& reply : start.heard.replies) {
    if (rank(reply) != rank(*best) || holder.stage != Greeting::Stage::kRunning) continue;
    // A member that was left out of a forced start or a restore is no rival while it has no leader.
    if (holder.SharesHistoryWith(*reply.greeting) ||
        (reply.greeting->cluster == holder.cluster && !has_leader(reply)))
      continue;
    return start.Wait(fmt::format("because --join lists members of two different clusters, at {} and at {}",
                                  holder.url(), reply.greeting->url()),
                      "Stop the wrong cluster, or remove its address from --join");
  }
  if (holder.cluster != ClusterId(0)) start.record.cluster = holder.cluster;
  if (rank(*best) == kListedAndRunning && start.record.initial_members.empty())
    start.record.initial_members = holder.members;
  if (start.record.cluster == ClusterId(0))
    return start.Wait(fmt::format("for {} to determine which cluster it belongs to", holder.url()),
                      "Check the server log of that machine");
  return Join(start, holder);
}

}  // namespace

std::optional<Plan> FindCluster(StartContext& start) {
  if (start.heard.Find([&start](const Greeting& peer) { return start.own.IsDisplacedBy(peer); }) != nullptr)
    return start.Leave("another machine has the same member ID");
  if (std::optional<Plan> obstacle = JoinOrBootstrap(start)) return obstacle;
  start.record.stage = IdentityRecord::Stage::kAdmitted;
  start.record.requires_tls = cluster::AllHave(start.record.initial_members, cluster::kPeerEncryption);
  return std::nullopt;
}

}  // namespace kvorum::bootstrap
