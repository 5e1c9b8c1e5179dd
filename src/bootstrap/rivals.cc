#include "bootstrap/rivals.h"

#include <algorithm>

#include "bootstrap/repair_facts.h"
#include "fmt/format.h"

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
const Greeting* FindProcess(const Decision& decision, absl::FunctionRef<bool(const Greeting&)> which) {
  const auto matches = [&](const Greeting& one) { return one.cluster == decision.own.cluster && which(one); };
  const auto probed = std::ranges::find_if(decision.heard.probed, matches);
  return probed == decision.heard.probed.end() ? decision.heard.Find(matches) : &*probed;
}

const Greeting* FindTwin(const Decision& decision) {
  const Greeting& own = decision.own;
  if (decision.flags.uses_join)
    return decision.heard.Find([&own](const Greeting& one) { return own.IsDisplacedBy(one); });
  return FindProcess(decision, [&own](const Greeting& one) {
    return one.id == own.id && one.stage == Greeting::Stage::kRunning && own.Heeds(one);
  });
}

bool IsRunning(const Decision& decision, MemberId id) {
  return FindProcess(decision, [id](const Greeting& one) {
           return one.id == id && one.stage == Greeting::Stage::kRunning;
         }) != nullptr;
}

bool IsStarting(const Decision& decision, MemberId id) {
  return std::ranges::any_of(decision.heard.probed, [&](const Greeting& one) {
    const auto has_taken_address = [&](const Greeting& other) {
      return other.url() == one.url() && other.id != id;
    };
    return one.id == id && one.stage == Greeting::Stage::kStarting &&
           decision.heard.Find(has_taken_address) == nullptr;
  });
}

/// A forced start at another address is etcd's way to read a copy beside a running cluster. With --join, such
/// a copy would attract the machines that want to join.
bool IsSeparateCopy(const Decision& decision) {
  const IdentityRecord& record = decision.record;
  if (decision.flags.uses_join || record.yielded_to != MemberId(0)) return false;
  if (!record.peers || IsRunning(decision, record.id)) return true;
  // After the first start, the flag may be missing or outdated. The old address then leads to this process.
  return !AdvertisesRememberedUrls(*record.peers, decision.flags) && !IsStarting(decision, record.id);
}

bool IsQuorum(const std::vector<cluster::Member>& members, absl::FunctionRef<bool(MemberId)> which) {
  const auto voters = std::ranges::count_if(members, &cluster::Member::votes);
  const auto chosen = std::ranges::count_if(
      members, [&](const cluster::Member& one) { return one.votes() && which(one.id); });
  return static_cast<size_t>(chosen) >= health::ClusterHealth::Majority(static_cast<size_t>(voters));
}

/// After a power loss, a member with a leftover flag may be up before the others.
bool MayGetQuorumSoon(const Decision& decision) {
  const IdentityRecord& record = decision.record;
  const Heard& heard = decision.heard;
  const bool expects_all = !heard.has_listened || record.history.is_forced();
  return !heard.has_waited_long && IsQuorum(RememberedMembers(record), [&](MemberId id) {
    return id != record.id && (expects_all || IsRunning(decision, id) || IsStarting(decision, id));
  });
}

const Greeting* FindLeader(const Decision& decision) {
  return FindProcess(decision, [](const Greeting& one) { return one.leader == one.id; });
}

/// A process whose cluster has or may regain a quorum without this member; null if there is none.
const Greeting* FindOtherQuorum(const Decision& decision) {
  // A supervisor repeats a refused start, and a leftover flag must not succeed as soon as one member reboots.
  const IdentityRecord& record = decision.record;
  const bool may_be_leftover = record.history.is_forced() || record.yielded_to != MemberId(0);
  const Greeting* rival = FindProcess(decision, [&](const Greeting& one) {
    const bool expects_all = may_be_leftover && one.Find(record.id) != nullptr &&
                             (decision.own.Heeds(one) || one.id == record.yielded_to);
    return IsQuorum(one.members,
                    [&](MemberId id) { return expects_all ? id != record.id : IsRunning(decision, id); });
  });
  // A leader that has lost its quorum steps down within two election timeouts.
  return rival == nullptr && decision.heard.has_listened ? FindLeader(decision) : rival;
}

}  // namespace

Addresses WhomToProbe(const LocalState& local, const Flags& flags) {
  const std::optional<Peers>& peers = local.record.peers;
  if (const std::string& url = local.record.yielded_to_url; flags.force_new_cluster && !url.empty())
    return {{local.record.yielded_to, {url}}};
  if (!peers || !local.has_log) return {};
  Addresses addresses;
  if (flags.force_new_cluster) {
    for (const auto& [id, peer] : peers->others) addresses[id] = peer.urls;
  }
  if (!flags.uses_join && (!addresses.empty() || !AdvertisesRememberedUrls(*peers, flags)))
    addresses[local.record.id] = peers->own_urls;
  std::erase_if(addresses, [](const auto& address) { return address.second.empty(); });
  return addresses;
}

std::optional<Plan> CheckRivals(const Decision& decision) {
  const bool forces = decision.flags.force_new_cluster && !decision.record.owes_restore;
  const Greeting* const twin = FindTwin(decision);
  const Greeting* const rival = forces ? FindOtherQuorum(decision) : nullptr;
  const recovery::Rivals rivals{
      .is_forced = forces,
      .is_separate_copy = forces && IsSeparateCopy(decision),
      .has_twin = twin != nullptr,
      .has_quorum = rival != nullptr,
      .may_get_quorum = forces && (FindLeader(decision) != nullptr || MayGetQuorumSoon(decision))};
  switch (recovery::JudgeRivals(rivals)) {
    case recovery::RivalVerdict::kRefuseTwin:
      return decision.Do(
          Plan::Action::kRefuse,
          fmt::format("member {:x} is already running at {}: either one data directory is a clone of the "
                      "other, or both machines were first started with the same flags",
                      decision.record.id.value(), twin->url()),
          "Either machine may have the newer data. Keep the one that you need, and move the other's data "
          "directory away");
    case recovery::RivalVerdict::kRefuseSplitBrain:
      return decision.Do(
          Plan::Action::kRefuse,
          fmt::format(
              "--force-new-cluster would cause split brain: {} is running, and its cluster has or may "
              "regain a quorum "
              "without this member",
              rival->url()),
          "Start without --force-new-cluster. To force a new cluster on purpose, stop the other members "
          "first. "
          "To examine a copy, start the copy without --join, and with other peer URLs");
    case recovery::RivalVerdict::kWait:
      return decision.Wait(
          "before forcing a new cluster, in case the other members are about to form a quorum");
    case recovery::RivalVerdict::kStart:
      break;
  }
  return std::nullopt;
}

}  // namespace kvorum::bootstrap
