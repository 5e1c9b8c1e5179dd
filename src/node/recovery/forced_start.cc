#include "node/recovery/forced_start.h"

#include <algorithm>

namespace kvorum::recovery {

identity::HistoryId ForcedHistory(const identity::HistoryId& old, bool removes_members, uint64_t unused_id) {
  const bool keeps_parent = !old.is_committed() || (!removes_members && old.parent != 0);
  const uint64_t parent = keeps_parent ? old.parent : old.value;
  const bool is_repeated = !removes_members && old.is_forced() && old.is_committed();
  return {.value = is_repeated ? unused_id << 32 | static_cast<uint32_t>(old.value) : unused_id,
          .parent = parent == 0 ? unused_id : parent};
}

bool IsForcedFrom(const identity::HistoryId& own, const identity::HistoryId& other,
                  std::span<const uint64_t> ancestors) {
  const bool descends = other.parent == own.value || std::ranges::contains(ancestors, own.value);
  return other.is_forced() && descends && other.value != own.value;
}

bool IsSameForcedStart(uint64_t history, uint64_t other) {
  return static_cast<uint32_t>(history) == static_cast<uint32_t>(other);
}

}  // namespace kvorum::recovery
