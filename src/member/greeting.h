#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "cluster/cluster.h"
#include "health/cluster_health.h"

namespace kvorum::member {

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
  uint64_t incarnation = 0;  ///< random, and new in each process
  Stage stage = Stage::kEmpty;
  Claim claim = Claim::kAtHome;
  std::string name{};
  health::Profile profile{};
  cluster::Abilities abilities{};

  // Of an empty machine.
  ClusterId promise{};                       ///< the cluster that it has agreed to found
  std::vector<std::string> founding_list{};  ///< after `kvorumctl init`

  // In the answer of a member that runs.
  std::vector<cluster::Member> members{};
  MemberId leader{};
  Standing standing = Standing::kUnknown;
  std::string objection{};  ///< why it admits nobody now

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
