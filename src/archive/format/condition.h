#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum::archive {

/// What is known of an object after trying to read it. Readers, `verify` and the writer all judge by this.
enum class Condition : uint8_t {
  kSound,
  kDamaged,
  kMissing,     ///< lost, joined with others, or pruned: see WasPruned
  kLacksKey,    ///< encrypted with a key that is not there
  kForeign,     ///< there is a key, and it is not encrypted
  kUnreadable,  ///< the place has failed, which says nothing of the object
};
Condition ConditionOf(const absl::Status& read);

/// No key would help. A reader looks for another object with the same entries.
inline bool IsLost(const absl::Status& read) {
  return ConditionOf(read) == Condition::kDamaged || ConditionOf(read) == Condition::kMissing;
}
/// Whoever has other keys, or none, may read it.
inline bool IsLocked(const absl::Status& read) {
  return ConditionOf(read) == Condition::kLacksKey || ConditionOf(read) == Condition::kForeign;
}
/// A writer does not count on it.
inline bool IsUnusable(const absl::Status& read) { return IsLost(read) || IsLocked(read); }

absl::Status LacksKeyError(std::string_view text);
absl::Status ForeignError(std::string_view text);

}  // namespace kvorum::archive
