#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum::archive {

/// The outcome of reading an object. Readers, `verify` and the writer all use this classification.
enum class Condition : uint8_t {
  kIntact,
  kCorrupt,
  kMissing,     ///< lost, merged into another piece, or pruned: see WasPruned
  kLacksKey,    ///< encrypted with a key that is not in the key file
  kForeign,     ///< not encrypted, although a key is configured
  kUnreadable,  ///< the storage failed, so the state of the object is unknown
};
Condition ConditionOf(const absl::Status& read);

/// Whether the object is corrupt or missing. A reader then looks for another object with the same entries.
inline bool IsLost(const absl::Status& read) {
  return ConditionOf(read) == Condition::kCorrupt || ConditionOf(read) == Condition::kMissing;
}
/// Whether the object could be read with other keys, or without a key.
inline bool IsLocked(const absl::Status& read) {
  return ConditionOf(read) == Condition::kLacksKey || ConditionOf(read) == Condition::kForeign;
}
/// Whether a writer must not rely on the object.
inline bool IsUnusable(const absl::Status& read) { return IsLost(read) || IsLocked(read); }

absl::Status LacksKeyError(std::string_view text);
absl::Status ForeignError(std::string_view text);

}  // namespace kvorum::archive
