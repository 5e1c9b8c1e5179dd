#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum::reads {

/// How reads are divided between threads. The simulator makes these small, so that its few keys take all the
/// paths.
struct Limits {
  /// The most that the caller's thread looks at. A longer range goes on on a thread for long reads.
  int64_t inline_records = 1000;
  int64_t inline_bytes = 4 << 20;
  /// The most that one walk over the index takes. The writer can get the index's lock between two walks.
  int64_t piece_records = 10'000;
  /// An answer up to this size is checked at once, a larger one while it is copied.
  size_t checked_bytes = 64 << 10;
  /// The memory that a long answer may take. The rest is only measured, and read again while it is sent.
  size_t kept_bytes = 8 << 20;
};

}  // namespace kvorum::reads
