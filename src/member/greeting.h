#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "cluster/cluster.h"
#include "health/cluster_health.h"
#include "raft/types.h"

namespace kvorum::member {

/// What machines have to agree in.
struct Terms {
  std::string token{};              ///< --initial-cluster-token; empty for the default
  std::vector<std::string> list{};  ///< --join, if it is a fixed list
  std::string restore_place{};      ///< --restore-from
  std::string restore_goal{};       ///< --restore-cluster and --restore-to, in words
  uint64_t restore_digest = 0;      ///< if the place is a file, which may have another path on each machine

  /// The point that its cluster was restored to. etcd's way to restore can give it the IDs of the old one.
  std::string origin{};

  bool RestoresSameAs(const Terms& other) const {
    const bool are_files = restore_digest != 0 && other.restore_digest != 0;
    return restore_goal == other.restore_goal &&
           (are_files ? restore_digest == other.restore_digest : restore_place == other.restore_place);
  }
};

/// What a machine that was started with --join says of itself to another, and gets back.
struct Greeting {
  enum class Stage : uint8_t {
    kEmpty,     ///< it has never been a member under this ID
    kStarting,  ///< it has a place in a cluster, but does not run yet
    kRunning,
  };
  /// How good its right to the ID is, if two have the same.
  enum class Claim : uint8_t { kCopy, kMoved, kAtHome };
  /// Of the one who has asked.
  enum class Standing : uint8_t { kUnknown, kMember, kReplaced, kRemoved };

  MemberId id;
  ClusterId cluster;         ///< of an empty machine: one that it has met, and wants to join
  uint64_t epoch = 0;        ///< see bootstrap::Record
  uint64_t incarnation = 0;  ///< random, and new in each process
  Stage stage = Stage::kEmpty;
  Claim claim = Claim::kAtHome;
  std::string name{};
  health::Profile profile{};
  cluster::Abilities abilities{};
  std::optional<Terms> terms{};  ///< release 0.2 tells none, and no epoch or commit

  // Of an empty machine.
  ClusterId proposal{};                      ///< the cluster that it has agreed to found
  std::vector<std::string> founding_list{};  ///< after `kvorumctl init`

  // Of a member that runs.
  std::vector<cluster::Member> members{};
  raft::EntryId commit{};  ///< the last entry that it has applied
  // Only in its answers.
  MemberId leader{};
  Standing standing = Standing::kUnknown;
  std::string objection{};  ///< why it does not admit the one who has asked

  const std::string& url() const { return profile.peer_urls.front(); }
  const cluster::Member* Find(MemberId member) const {
    const auto found = std::ranges::find(members, member, &cluster::Member::id);
    return found == members.end() ? nullptr : &*found;
  }
  /// The other is of this cluster, and not one of those that were left behind when it was forced.
  bool Heeds(const Greeting& other) const {
    return other.cluster == cluster && (!other.terms || other.epoch >= epoch);
  }
  /// Their logs are of one history, so they can be compared.
  bool SharesLogWith(const Greeting& other) const {
    return Heeds(other) && terms && other.terms && terms->origin == other.terms->origin;
  }
  /// By its list. The only voter has heard of every member that there ever was.
  bool VotesAlone(MemberId member) const {
    const cluster::Member* const entry = Find(member);
    return entry != nullptr && entry->votes() && std::ranges::count_if(members, &cluster::Member::votes) == 1;
  }
  Standing StandingWith(const Greeting& other) const {
    if (!Heeds(other)) return Standing::kUnknown;
    // A cluster that was forced from older data has never heard of this member. Nor has a follower that lags.
    const bool knows_all = other.leader == other.id || other.VotesAlone(other.id);
    const bool is_left_behind = stage != Stage::kEmpty && other.epoch > epoch && knows_all &&
                                other.standing == Standing::kUnknown && other.Find(id) == nullptr;
    return is_left_behind ? Standing::kRemoved : other.standing;
  }
  /// Another process with this ID, which has the better right to it.
  bool IsDisplacedBy(const Greeting& other) const {
    const auto right = [](const Greeting& one) {
      return std::tuple(one.stage == Stage::kRunning, one.claim, one.profile.peer_urls, one.incarnation);
    };
    return id != MemberId(0) && other.id == id && other.incarnation != incarnation &&
           (stage == Stage::kEmpty || other.cluster == cluster) && right(other) > right(*this);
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
