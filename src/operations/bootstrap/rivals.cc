#include "operations/bootstrap/rivals.h"

#include <algorithm>

#include "base/planted_bug.h"
#include "fmt/format.h"
#include "operations/bootstrap/forced_out.h"
#include "operations/bootstrap/repair_facts.h"

// Two processes must never run under one ID. A data directory that starts at another address has moved,
// unless the original responds. A copy that starts while the original is unreachable takes the original's
// place: the original is refused later, or one of the two stops when they meet (recovery/claims.h).

namespace kvorum::bootstrap {
namespace {

using member::Greeting;

bool AdvertisesRememberedUrls(const Peers& peers, const Flags& flags) {
  return peers.own_urls.empty() || std::ranges::is_permutation(peers.own_urls, flags.peer_urls);
}

/// Searches the processes of this member's cluster, of any history.
const Greeting* FindProcess(const StartContext& start, absl::FunctionRef<bool(const Greeting&)> which) {
  const auto matches = [&](const Greeting& peer) { return peer.cluster == start.own.cluster && which(peer); };
  const auto probed = std::ranges::find_if(start.heard.probed, matches);
  return probed == start.heard.probed.end() ? start.heard.Find(matches) : &*probed;
}

bool IsRunning(const StartContext& start, MemberId id) {
  return FindProcess(start, [id](const Greeting& peer) {
           return peer.id == id && peer.stage == Greeting::Stage::kRunning;
         }) != nullptr;
}

bool IsStarting(const StartContext& start, MemberId id) {
  return std::ranges::any_of(start.heard.probed, [&](const Greeting& peer) {
    const auto has_taken_address = [&](const Greeting& other) {
      return other.url() == peer.url() && other.id != id;
    };
    return peer.id == id && peer.stage == Greeting::Stage::kStarting &&
           start.heard.Find(has_taken_address) == nullptr;
  });
}

/// A forced start at another address is etcd's way to read a copy beside a running cluster. With --join, such
/// a copy would attract the machines that want to join.
bool IsSeparateCopy(const StartContext& start) {
  const IdentityRecord& record = start.record;
  if (start.flags.uses_join || (record.yielded_to != MemberId(0) && !record.is_forced_out)) return false;
  if (!record.peers || IsRunning(start, record.id)) return true;
  // After the first start, the flag may be missing or outdated. The old address then leads to this process.
  return !AdvertisesRememberedUrls(*record.peers, start.flags) && !IsStarting(start, record.id);
}

/// The leader, or a voter that follows a leader which this member cannot reach.
const Greeting* FindLeader(const StartContext& start) {
  return FindProcess(start, [&start](const Greeting& peer) {
    const cluster::Member* const entry = peer.Find(peer.id);
    return peer.leader == peer.id || (peer.leader != MemberId(0) && peer.leader != start.record.id &&
                                      entry != nullptr && entry->votes() && !IsRunning(start, peer.leader));
  });
}

bool MayGetQuorumSoon(const StartContext& start) {
  const Heard& heard = start.heard;
  return !heard.has_waited_long && IsQuorum(RememberedMembers(start.record), [&](MemberId id) {
    return id != start.record.id && (!heard.has_listened || IsRunning(start, id) || IsStarting(start, id));
  });
}

std::optional<Plan> RefuseBesideRival(const StartContext& start) {
  if (std::optional<Plan> refusal = RefuseDuplicate(start)) return refusal;
  const Greeting* rival = FindProcess(start, [&start](const Greeting& peer) {
    return IsQuorum(peer.members, [&start](MemberId id) { return IsRunning(start, id); }) ||
           start.own.StandingWith(peer) >= Greeting::Standing::kReplaced;
  });
  // A leader that has lost its quorum steps down within two election timeouts.
  if (rival == nullptr && start.heard.has_listened) rival = FindLeader(start);
  if (rival == nullptr) return std::nullopt;
  const bool has_removed = start.own.StandingWith(*rival) >= Greeting::Standing::kReplaced;
  return start.Do(
      Plan::Action::kRefuse,
      fmt::format("--force-new-cluster would cause split brain: {} is running, and {}", rival->url(),
                  has_removed ? "has recorded the removal of this member"
                              : "its cluster has or may regain a quorum without this member"),
      fmt::format(
          "The flag is now spent, so the next start is an ordinary one. To force a new cluster on "
          "purpose, stop the other members, and delete {}. To examine a copy, delete that file in the "
          "copy, and start the copy without --join and with other peer URLs",
          start.local.spent_flag_path));
}

/// The handshake has already waited for a dead peer.
bool HasMissedHandshake(const Heard& heard, const std::vector<std::string>& urls) {
  return std::ranges::none_of(heard.replies, [&urls](const Heard::Reply& reply) {
    const absl::Status& status = reply.greeting.status();
    return std::ranges::contains(urls, reply.url) &&
           (status.ok() || absl::IsUnimplemented(status) || absl::IsPermissionDenied(status));
  });
}

Addresses TargetsOfForcedStart(const LocalState& local, const Flags& flags) {
  const IdentityRecord& record = local.record;
  Addresses addresses;
  if (record.peers && local.has_log) {
    for (const auto& [id, peer] : record.peers->others) addresses[id] = peer.urls;
    if (!flags.uses_join && (!addresses.empty() || !AdvertisesRememberedUrls(*record.peers, flags)))
      addresses[record.id] = record.peers->own_urls;
  }
  if (!record.yielded_to_url.empty()) addresses[record.yielded_to] = {record.yielded_to_url};
  return addresses;
}

Addresses TargetsOfOrdinaryStart(const LocalState& local, const Flags& flags, const Heard& heard) {
  const IdentityRecord& record = local.record;
  Addresses addresses = FellowMembers(local, flags);
  if (flags.uses_join) {
    std::erase_if(addresses,
                  [&heard](const auto& fellow) { return HasMissedHandshake(heard, fellow.second); });
  } else if (!local.has_log && record.id != MemberId(0)) {
    // The IDs are unknown, and only have to differ.
    for (const auto& urls : flags.existing_peers) addresses[cluster::MemberIdOf(urls, "")] = urls;
  } else if (record.peers && !AdvertisesRememberedUrls(*record.peers, flags)) {
    addresses[record.id] = record.peers->own_urls;
  }
  return addresses;
}

}  // namespace

bool IsQuorum(const std::vector<cluster::Member>& members, absl::FunctionRef<bool(MemberId)> which) {
  const auto voters = std::ranges::count_if(members, &cluster::Member::votes);
  const auto chosen = std::ranges::count_if(
      members, [&](const cluster::Member& member) { return member.votes() && which(member.id); });
  return static_cast<size_t>(chosen) >= health::ClusterHealth::Majority(static_cast<size_t>(voters));
}

Addresses ProbeTargets(const LocalState& local, const Flags& flags, const Heard& heard) {
  Addresses addresses = flags.force_new_cluster ? TargetsOfForcedStart(local, flags)
                                                : TargetsOfOrdinaryStart(local, flags, heard);
  std::erase_if(addresses, [](const auto& address) { return address.second.empty(); });
  return addresses;
}

std::optional<Plan> RefuseDuplicate(const StartContext& start) {
  const Greeting& own = start.own;
  const Greeting* const duplicate =
      start.flags.uses_join
          ? start.heard.Find([&own](const Greeting& peer) { return own.IsDisplacedBy(peer); })
          : FindProcess(start, [&own](const Greeting& peer) {
              return peer.id == own.id && peer.stage == Greeting::Stage::kRunning &&
                     own.SharesHistoryWith(peer);
            });
  if (duplicate == nullptr || IsPlanted(PlantedBug::kCloneTrusted)) return std::nullopt;
  return start.Do(
      Plan::Action::kRefuse,
      fmt::format("member {:x} is already running at {}: either one data directory is a clone of the "
                  "other, or both machines were first started with the same flags",
                  start.record.id.value(), duplicate->url()),
      "Either machine may have the newer data. Keep the one that you need, and move the other's data "
      "directory away");
}

std::optional<Plan> CheckForcedStart(StartContext& start) {
  if (IsSeparateCopy(start)) return std::nullopt;
  if (std::optional<Plan> refusal = RefuseBesideRival(start)) return refusal;
  if (FindLeader(start) == nullptr && !MayGetQuorumSoon(start)) return std::nullopt;
  return start.Wait("before forcing a new cluster, in case the other members are about to form a quorum");
}

}  // namespace kvorum::bootstrap
