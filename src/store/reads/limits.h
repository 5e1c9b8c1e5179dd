#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum::reads {

/// How reads are divided between threads. The simulator lowers the limits to reach all paths with few keys.
struct Limits {
  /// Limits for the caller's thread. A longer range continues on a thread for long reads.
  int64_t inline_records = 1000;
  int64_t inline_bytes = 4 << 20;
  /// The limit for one walk over the index. The apply thread can take the index's lock between walks.
  int64_t piece_records = 10'000;
  /// Responses up to this size are verified at once, and larger ones while being copied.
  size_t checked_bytes = 64 << 10;
  /// The memory limit of a long response. The rest is only measured, and read again while being sent.
  size_t kept_bytes = 8 << 20;
};

}  // namespace kvorum::reads
