#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "store/cluster/cluster.h"

namespace kvorum::cluster {

// The list of members that members show each other (docs/internals/etcd/peer-protocol.md, "/members").

/// A JSON array and a newline.
std::string MembersToJson(const std::vector<Member>& members);
/// Errors: DataLoss. null is an empty list.
absl::StatusOr<std::vector<Member>> MembersFromJson(std::string_view text);

/// `["a","b"]`
std::string ToJson(const Abilities& abilities);
/// As the cluster bucket has it (docs/internals/formats.md, "Capabilities and lease countdowns").
std::string ToJson(const AbilityState& state);
absl::StatusOr<AbilityState> AbilityStateFromJson(std::string_view json);

}  // namespace kvorum::cluster
