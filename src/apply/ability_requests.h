#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/abilities.h"
#include "identity/history_id.h"

namespace kvorum::apply {

// Abilities in log entries (docs/formats.md, "Capabilities and lease countdowns"). They stand in fields that
// etcd and earlier releases pass over.

/// Adds them to a kClusterMemberAttrSet.
void AppendAbilities(std::string& request, const cluster::Abilities& abilities);
/// Of such a request; none where it names none.
cluster::Abilities ParseAbilities(std::string_view request);

/// The decision to use abilities, as Cluster::UseAbilities takes it.
struct AbilitySwitch {
  cluster::Abilities abilities;
  uint64_t found_at = 0;
};
/// As a kLeaseCheckpoint without leases: of the requests that every release knows, the one that does nothing.
std::string EncodeAbilitySwitch(const AbilitySwitch& decision);
/// Null for any other kLeaseCheckpoint.
std::optional<AbilitySwitch> ParseAbilitySwitch(std::string_view request);

/// The operator's pause of all automatic steps, or its end, in the same kind of request.
std::string EncodePause(bool is_paused);
std::optional<bool> ParsePause(std::string_view request);
/// Likewise: how many members are to vote.
std::string EncodeVoters(uint32_t voters);
std::optional<uint32_t> ParseVoters(std::string_view request);
/// Likewise: the history's ID.
std::string EncodeHistory(const identity::HistoryId& history);
std::optional<identity::HistoryId> ParseHistory(std::string_view request);
/// Likewise: every member is to hash its state after this entry.
std::string EncodeDigestRequest();
bool IsDigestRequest(std::string_view request);
/// Likewise: see HistoryHolds.
struct Hold {
  enum class Rollback : uint8_t { kNone, kBegun, kDone };
  int64_t revision = 0;
  Rollback rollback = Rollback::kNone;
};
std::string EncodeHold(const Hold& hold);
std::optional<Hold> ParseHold(std::string_view request);

}  // namespace kvorum::apply
