#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "consensus/raft/types.h"
#include "node/health/cluster_health.h"
#include "store/cluster/cluster.h"

namespace kvorum::member {

/// The flags on which machines must agree to form a cluster.
struct Terms {
  std::string token{};              ///< --initial-cluster-token; empty for the default
  std::vector<std::string> list{};  ///< --join, if it is a fixed list
  std::string restore_place{};      ///< --restore-from
  std::string restore_goal{};       ///< --restore-cluster and --restore-to, in words
  uint64_t restore_digest = 0;      ///< if the place is a file, which may have another path on each machine
  /// The time that --restore-to meant at this machine's first start with the flag; 0 if not a time.
  int64_t restore_unix_seconds = 0;

  bool RestoresSameAs(const Terms& other) const {
    const bool are_files = restore_digest != 0 && other.restore_digest != 0;
    return restore_goal == other.restore_goal &&
           (are_files ? restore_digest == other.restore_digest : restore_place == other.restore_place);
  }
};

/// The request or the response of the join handshake, in which a machine with --join describes itself.
struct Greeting {
  enum class Stage : uint8_t {
    kEmpty,     ///< has never been a member under this ID
    kStarting,  ///< belongs to a cluster, but is not running yet
    kRunning,
  };
  /// The requester's status in the responder's cluster.
  enum class Standing : uint8_t { kUnknown, kMember, kReplaced, kRemoved };

  MemberId id;
  ClusterId cluster;  ///< for an empty machine: the cluster that the machine wants to join
  identity::HistoryId history{};
  uint64_t incarnation = 0;  ///< random, and new in each process
  Stage stage = Stage::kEmpty;
  bool has_moved = false;  ///< the data directory was used at other peer URLs before, or is such a copy
  std::string name{};
  health::Profile profile{};
  cluster::Abilities abilities{};
  Terms terms{};

  // Only from an empty machine.
  ClusterId proposal{};                       ///< the cluster that the machine has agreed to bootstrap
  std::vector<std::string> bootstrap_list{};  ///< after `kvorumctl init`

  // Only from a running member.
  std::vector<cluster::Member> members{};
  raft::Index applied_index{};
  // Only in a running member's response.
  MemberId leader{};
  Standing standing = Standing::kUnknown;
  std::string objection{};  ///< why the requester is not admitted

  const std::string& url() const { return profile.peer_urls.front(); }
  const cluster::Member* Find(MemberId member) const {
    const auto found = std::ranges::find(members, member, &cluster::Member::id);
    return found == members.end() ? nullptr : &*found;
  }
  /// Whether `other` has the same cluster ID and a matching history ID.
  bool SharesHistoryWith(const Greeting& other) const {
    return other.cluster == cluster && identity::Match(other.history, history);
  }
  /// Whether `member` is the only voter in `members`. The only voter knows every member ever added.
  bool VotesAlone(MemberId member) const {
    const cluster::Member* const entry = Find(member);
    return entry != nullptr && entry->votes() && std::ranges::count_if(members, &cluster::Member::votes) == 1;
  }
  Standing StandingWith(const Greeting& other) const {
    return SharesHistoryWith(other) ? other.standing : Standing::kUnknown;
  }
  /// Whether `other` is a different process with the same member ID, and takes precedence.
  bool IsDisplacedBy(const Greeting& other) const {
    const auto precedence = [](const Greeting& process) {
      return std::tuple(process.stage == Stage::kRunning, process.leader != MemberId(0), !process.has_moved,
                        process.profile.peer_urls, process.incarnation);
    };
    return id != MemberId(0) && other.id == id && other.incarnation != incarnation &&
           (stage == Stage::kEmpty || SharesHistoryWith(other)) && precedence(other) > precedence(*this);
  }
  cluster::Member AsMember(cluster::Role role) const {
    return {.id = id,
            .peer_urls = profile.peer_urls,
            .role = role,
            .name = name,
            .is_kvorum = true,
            .abilities = abilities};
  }
};

}  // namespace kvorum::member
