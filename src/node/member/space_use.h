#pragma once

#include <cstdint>
#include <vector>

namespace kvorum::member {

/// How the used part of the quota divides into live data and history. Sizes are counted as by the quota.
struct SpaceUse {
  /// The history that a compaction to `revision` frees, beyond that of the earlier steps.
  struct Step {
    int64_t revision = 0;
    int64_t bytes = 0;
  };

  int64_t live_bytes = 0;  ///< what no compaction frees: the current values, leases, users and members
  int64_t uncompressed_live_bytes = 0;
  int64_t history_bytes = 0;
  std::vector<Step> steps{};  ///< by ascending revision; empty unless the history was visited

  /// The lowest revision whose compaction frees `bytes`, or else all history. REQUIRES: !steps.empty()
  int64_t RevisionThatFrees(int64_t bytes) const {
    for (const Step& step : steps) {
      bytes -= step.bytes;
      if (bytes <= 0) return step.revision;
    }
    return steps.back().revision;
  }
};

}  // namespace kvorum::member
