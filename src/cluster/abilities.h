#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum::cluster {

/// Names of what a member can do beyond etcd and the first releases. A cluster uses an ability only while all
/// its members have it (docs/architecture.md, "Capabilities").
using Abilities = std::set<std::string, std::less<>>;

/// Keeps to the countdowns of leases (lease::Lessor).
inline constexpr std::string_view kLeaseCountdown = "lease-countdown";
/// Proposes a learner's promotion itself where the leader wants to see root's credentials.
inline constexpr std::string_view kOwnPromotion = "own-promotion";
/// Was started with --join. While all members were, the leader changes the membership by itself.
inline constexpr std::string_view kAutopilot = "autopilot";
/// Has a join secret and no certificate, and speaks TLS by that secret. See settings::kPeerEncryption.
/// It is only announced, and not among the known ones: release 0.2 would stop at an entry that switches it
/// on.
inline constexpr std::string_view kPeerEncryption = "peer-encryption";

/// Those of this release.
Abilities KnownAbilities();
/// Those of them that need no flag.
Abilities DefaultAbilities();
Abilities Common(const Abilities& a, const Abilities& b);
/// Errors: FailedPrecondition, which names an ability that this release lacks and the way to switch it off.
absl::Status CheckKnown(const Abilities& in_use);

/// What the log has decided about abilities.
struct AbilityState {
  Abilities in_use;
  /// The last entry by which a member was added or told its abilities. What was found out about the members
  /// before it may hold no more.
  uint64_t announced_at = 0;
};

}  // namespace kvorum::cluster
