#include "operations/bootstrap/forced_out.h"

#include <algorithm>

#include "base/manual.h"
#include "fmt/format.h"
#include "node/recovery/forced_start.h"
#include "operations/bootstrap/repair_facts.h"

namespace kvorum::bootstrap {
namespace {

using member::Greeting;

/// A member whose history was forced from this member's: a fellow at its own address, or a member that the
/// forced cluster has added at a fellow's address. `url` is that address. A history beside which this member
/// has served does not count.
const Greeting* FindForcedMember(const StartContext& start, const Addresses& fellows, std::string& url) {
  const auto is_forced_at = [&](const Greeting& peer, const std::string& asked,
                                std::span<const uint64_t> ancestors) {
    url = asked;
    const bool is_new = peer.id != start.record.id && !fellows.contains(peer.id);
    return peer.cluster == start.record.cluster &&
           recovery::IsForcedFrom(start.record.history, peer.history, ancestors) &&
           !start.record.HasServedBeside(peer.history.value) &&
           std::ranges::any_of(fellows, [&](const auto& fellow) {
             return (is_new || fellow.first == peer.id) && std::ranges::contains(fellow.second, asked);
           });
  };
  for (const Heard::Process& peer : start.heard.probed) {
    if (is_forced_at(peer, peer.url(), peer.ancestors)) return &peer;
  }
  // Only a handshake shows the history of a member that is starting.
  for (const Heard::Reply& reply : start.heard.replies) {
    if (reply.greeting.ok() && is_forced_at(*reply.greeting, reply.url, {})) return &*reply.greeting;
  }
  return nullptr;
}

/// etcd has no history ID, and so may be on either side.
bool RunsOwnHistory(const StartContext& start, const Greeting& peer) {
  return peer.stage == Greeting::Stage::kRunning && peer.cluster == start.record.cluster &&
         peer.history.is_committed() && peer.history.value == start.record.history.value;
}

bool HasWorkingQuorum(const StartContext& start) {
  // A member reports a forced history only after serving beside that history. If the forced member has left
  // the cluster without a spare voter, such members lack a leader while this member restarts.
  const auto has_served_beside = [&start](MemberId id) {
    return std::ranges::any_of(start.heard.probed, [&](const Heard::Process& peer) {
      return peer.id == id && peer.reports_conflict && RunsOwnHistory(start, peer);
    });
  };
  return std::ranges::any_of(start.heard.probed, [&](const Greeting& peer) {
    if (!RunsOwnHistory(start, peer)) return false;
    // A learner keeps following a leader that is gone.
    const cluster::Member* const entry = peer.Find(peer.id);
    if (entry != nullptr && entry->votes() && peer.leader != MemberId(0)) return true;
    return has_served_beside(peer.id) && IsQuorum(peer.members, [&](MemberId id) {
             return id == start.record.id || has_served_beside(id);
           });
  });
}

/// A rejoin gives up this member's vote for good, so a few lost responses must not cause one.
bool MayFindQuorum(const StartContext& start, const Addresses& fellows) {
  const auto may_work = [&](MemberId id) {
    const auto fellow = fellows.find(id);
    return fellow == fellows.end() ||
           std::ranges::none_of(start.heard.replies, [&](const Heard::Reply& reply) {
             return std::ranges::contains(fellow->second, reply.url) && reply.greeting.ok() &&
                    !RunsOwnHistory(start, *reply.greeting);
           });
  };
  return !start.heard.has_waited_long && IsQuorum(RememberedMembers(start.record), may_work);
}

}  // namespace

Addresses FellowMembers(const LocalState& local, const Flags& flags) {
  const IdentityRecord& record = local.record;
  if (record.stage != IdentityRecord::Stage::kMember || (!local.has_log && !flags.uses_join)) return {};
  Addresses fellows;
  if (record.is_forced_out) fellows[record.yielded_to] = {record.yielded_to_url};
  if (!record.peers || !record.history.is_committed()) return fellows;
  for (const auto& [id, peer] : record.peers->others) fellows[id] = peer.urls;
  return fellows;
}

std::optional<Plan> YieldToForcedStart(StartContext& start) {
  IdentityRecord& record = start.record;
  const Addresses fellows = FellowMembers(start.local, start.flags);
  if (fellows.empty()) return std::nullopt;
  std::string url;
  const Greeting* const forced = FindForcedMember(start, fellows, url);
  if (forced == nullptr && !record.is_forced_out) return std::nullopt;
  // The member that was forced runs in this member's history again.
  const bool is_undone = std::ranges::any_of(start.heard.probed, [&](const Greeting& peer) {
    return peer.id == record.yielded_to && RunsOwnHistory(start, peer);
  });
  if ((forced == nullptr && is_undone) || HasWorkingQuorum(start)) {
    record.StopYielding();
    return std::nullopt;
  }
  if (forced != nullptr) record.YieldToForced(forced->id, url);
  if (!start.flags.uses_join) return start.Do(Plan::Action::kRefuse, DescribeForcedOut(record));
  const Greeting* const leader = start.heard.Find([forced](const Greeting& peer) {
    return forced != nullptr && peer.history == forced->history && peer.leader == peer.id;
  });
  const std::string why = fmt::format(
      "member {:x} at {} belongs to a cluster that was started with --force-new-cluster, which has removed "
      "this member",
      record.yielded_to.value(), record.yielded_to_url);
  if (leader == nullptr || !leader->objection.empty() || MayFindQuorum(start, fellows)) {
    return start.Wait(
        fmt::format("to rejoin as a new member, and keeping the files in place until then: {}{}{}", why,
                    leader != nullptr && !leader->objection.empty() ? "; " : "",
                    leader != nullptr ? leader->objection : ""),
        "The forced cluster needs a leader that runs with --join. If the forced start was a mistake, see " +
            InManual("Undo a forced start", "reference/recovery.md"));
  }
  start.own.history = leader->history;
  return start.Leave(
      why + ". The old files are kept in member/*/damaged/mismatch. If the forced start was a mistake, see " +
      InManual("Undo a forced start", "reference/recovery.md"));
}

}  // namespace kvorum::bootstrap
