#include "operations/bootstrap/rivals.h"

#include <algorithm>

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

const Greeting* FindDuplicate(const StartContext& start) {
  const Greeting& own = start.own;
  if (start.flags.uses_join)
    return start.heard.Find([&own](const Greeting& peer) { return own.IsDisplacedBy(peer); });
  return FindProcess(start, [&own](const Greeting& peer) {
    return peer.id == own.id && peer.stage == Greeting::Stage::kRunning && own.SharesHistoryWith(peer);
  });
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

/// After a power loss, a member with a leftover flag may be up before the others.
bool MayGetQuorumSoon(const StartContext& start) {
  const IdentityRecord& record = start.record;
  const Heard& heard = start.heard;
  const bool expects_all = !heard.has_listened || record.history.is_forced();
  return !heard.has_waited_long && IsQuorum(RememberedMembers(record), [&](MemberId id) {
    return id != record.id && (expects_all || IsRunning(start, id) || IsStarting(start, id));
  });
}

const Greeting* FindLeader(const StartContext& start) {
  return FindProcess(start, [](const Greeting& peer) { return peer.leader == peer.id; });
}

/// A process whose cluster has or may regain a quorum without this member; null if there is none.
const Greeting* FindOtherQuorum(const StartContext& start) {
  // A supervisor repeats a refused start, and a leftover flag must not succeed as soon as one member reboots.
  const IdentityRecord& record = start.record;
  const bool may_be_leftover =
      record.history.is_forced() || (record.yielded_to != MemberId(0) && !record.is_forced_out);
  const Greeting* rival = FindProcess(start, [&](const Greeting& peer) {
    const bool expects_all = may_be_leftover && peer.Find(record.id) != nullptr &&
                             (start.own.SharesHistoryWith(peer) || peer.id == record.yielded_to);
    return IsQuorum(peer.members,
                    [&](MemberId id) { return expects_all ? id != record.id : IsRunning(start, id); });
  });
  // A leader that has lost its quorum steps down within two election timeouts.
  return rival == nullptr && start.heard.has_listened ? FindLeader(start) : rival;
}

/// The handshake has already waited for a dead peer.
bool HasMissedHandshake(const Heard& heard, const std::vector<std::string>& urls) {
  return std::ranges::none_of(heard.replies, [&urls](const Heard::Reply& reply) {
    const absl::Status& status = reply.greeting.status();
    return std::ranges::count(urls, reply.url) != 0 &&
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

std::optional<Plan> CheckRivals(const StartContext& start) {
  const bool forces = start.flags.force_new_cluster && !start.record.is_restore_pending;
  const Greeting* const duplicate = FindDuplicate(start);
  const Greeting* const rival = forces ? FindOtherQuorum(start) : nullptr;
  const recovery::Rivals rivals{
      .is_forced = forces,
      .is_separate_copy = forces && IsSeparateCopy(start),
      .has_duplicate = duplicate != nullptr,
      .has_quorum = rival != nullptr,
      .may_get_quorum = forces && (FindLeader(start) != nullptr || MayGetQuorumSoon(start))};
  switch (recovery::JudgeRivals(rivals)) {
    case recovery::RivalVerdict::kRefuseDuplicate:
      return start.Do(
          Plan::Action::kRefuse,
          fmt::format("member {:x} is already running at {}: either one data directory is a clone of the "
                      "other, or both machines were first started with the same flags",
                      start.record.id.value(), duplicate->url()),
          "Either machine may have the newer data. Keep the one that you need, and move the other's data "
          "directory away");
    case recovery::RivalVerdict::kRefuseSplitBrain:
      return start.Do(
          Plan::Action::kRefuse,
          fmt::format(
              "--force-new-cluster would cause split brain: {} is running, and its cluster has or may "
              "regain a quorum without this member",
              rival->url()),
          "Start without --force-new-cluster. To force a new cluster on purpose, stop the other members "
          "first. To examine a copy, start the copy without --join, and with other peer URLs");
    case recovery::RivalVerdict::kWait:
      return start.Wait("before forcing a new cluster, in case the other members are about to form a quorum");
    case recovery::RivalVerdict::kStart:
      break;
  }
  return std::nullopt;
}

}  // namespace kvorum::bootstrap
