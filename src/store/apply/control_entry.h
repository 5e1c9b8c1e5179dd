#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "store/cluster/abilities.h"
#include "store/identity/history_id.h"
#include "store/settings/settings.h"

namespace kvorum::apply {

// What Kvorum adds to the Raft log, in fields that etcd and earlier releases ignore
// (docs/internals/formats.md, "Control entries").

/// Adds the capabilities to a kClusterMemberAttrSet.
void AppendAbilities(std::string& request, const cluster::Abilities& abilities);
/// The capabilities in such a request.
cluster::Abilities ParseAbilities(std::string_view request);

/// The leader's decision to enable capabilities. See Cluster::UseAbilities.
struct AbilitySwitch {
  cluster::Abilities abilities;
  uint64_t found_at = 0;
  bool operator==(const AbilitySwitch&) const = default;
};
/// Makes every member hash the state after this entry.
struct DigestRequest {
  bool operator==(const DigestRequest&) const = default;
};
/// See HistoryHolds.
struct Hold {
  enum class Rollback : uint8_t { kNone, kBegun, kDone };
  int64_t revision = 0;
  Rollback rollback = Rollback::kNone;
  bool operator==(const Hold&) const = default;
};
/// Ends a simple token. No stored state depends on tokens, so other members may ignore this.
struct Logout {
  uint32_t token_id = 0;  ///< see auth::SimpleTokens::IdOf
  bool operator==(const Logout&) const = default;
};

/// A command for all members. std::monostate does nothing; settings::Settings is a change (settings::Apply).
using Control = std::variant<std::monostate, AbilitySwitch, settings::Settings, identity::HistoryId,
                             DigestRequest, Hold, Logout>;

/// Returns the body of a kLeaseCheckpoint without leases, the only no-op request that every release knows.
std::string EncodeControl(const Control& control);
/// std::monostate for any other kLeaseCheckpoint.
Control ParseControl(std::string_view request);

}  // namespace kvorum::apply
