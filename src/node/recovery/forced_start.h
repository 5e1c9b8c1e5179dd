#pragma once

#include <cstdint>
#include <span>

#include "store/identity/history_id.h"

namespace kvorum::recovery {

// A forced start removes the other members without their knowledge. Such a member is "forced out". If
// forced-out members formed a quorum, clients would see two clusters at the old addresses.

/// The history that a forced start begins. A start that removes nobody keeps the parent of a forced or
/// restored history, so that the members of that parent still recognize the result. If there is no parent ID,
/// the history is its own parent.
identity::HistoryId ForcedHistory(const identity::HistoryId& old, bool removes_members, uint64_t unused_id);

/// Whether two forced histories differ at most by forced starts that removed nobody, as with a leftover flag.
/// Such a start keeps the lower half of the ID.
bool IsSameForcedStart(uint64_t history, uint64_t other);

/// Whether a forced start began `other` from `own`. That is evidence only if `other` was reported at a fellow
/// member's peer URL, under that member's ID or under one that the forced cluster has added since.
/// `ancestors` are those that the other member has reported (IdentityRecord::ancestors).
bool IsForcedFrom(const identity::HistoryId& own, const identity::HistoryId& other,
                  std::span<const uint64_t> ancestors = {});

}  // namespace kvorum::recovery
