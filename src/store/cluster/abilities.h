#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum::cluster {

/// Names of capabilities: features beyond etcd and the first releases. A cluster enables a capability only
/// while all members support it (docs/internals/architecture.md, "Capabilities").
using Abilities = std::set<std::string, std::less<>>;

/// The member follows lease countdowns (lease::Lessor).
inline constexpr std::string_view kLeaseCountdown = "lease-countdown";
/// Has no effect. Existing clusters have enabled this capability, and refuse a member that lacks it.
inline constexpr std::string_view kOwnPromotion = "own-promotion";
/// The member was started with --join. Autopilot is active while all members were.
inline constexpr std::string_view kAutopilot = "autopilot";
/// The member has no certificate, and uses the join secret for TLS (settings::kPeerEncryption). Announced,
/// but not in KnownAbilities, because release 2.0.0 would stop at an entry that enables this capability.
inline constexpr std::string_view kPeerEncryption = "peer-encryption";

/// The members were restored separately, and the next entry raises their numbers to its term
/// (apply::State::RaiseIfDue). Only a restore enables this capability, which keeps out earlier releases.
inline constexpr std::string_view kRaiseByTerm = "raise-by-term";

/// The capabilities that this release announces.
Abilities KnownAbilities();
/// The known capabilities that need no flag.
Abilities DefaultAbilities();
Abilities Common(const Abilities& a, const Abilities& b);
/// Errors: FailedPrecondition, which names an unsupported capability and the flag to disable it.
absl::Status CheckKnown(const Abilities& in_use);

struct AbilityState {
  Abilities in_use;
  /// The index of the last entry that added a member or announced capabilities. Earlier decisions are stale.
  uint64_t announced_at = 0;
};

}  // namespace kvorum::cluster
