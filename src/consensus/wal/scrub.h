#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "consensus/raft/types.h"

namespace kvorum::wal {

/// Reads the segments that a start would need, in steps, while the log is being written and purged. Not
/// thread-safe.
class Scrub {
 public:
  struct Needed {
    raft::Index snapshot{};  ///< the newest
    raft::Index synced{};    ///< a WAL that ends before this index has a hole or is truncated
  };
  /// Borrows `env`. `needed` is called when a round begins, and its error ends the round.
  Scrub(Env* env, std::string directory, std::function<absl::StatusOr<Needed>()> needed)
      : env_(*env), directory_(std::move(directory)), needed_(std::move(needed)) {}

  /// Reads about `bytes`. Returns false at the end. After that, or an error, the next step begins again.
  /// Errors: DataLoss, also for a segment that is missing; those of Env.
  absl::StatusOr<bool> Step(size_t bytes);

 private:
  struct Round {
    raft::Index synced{};
    raft::Index reached{};
    uint64_t sequence = 0;
    uint64_t offset = 0;
    uint32_t crc = 0;
    std::optional<std::pair<uint64_t, uint64_t>> suspect{};  ///< a sequence and an offset
  };

  absl::StatusOr<bool> Continue(size_t bytes);
  /// Returns false at the end of the segment.
  absl::StatusOr<bool> ReadSegment(const std::string& path, bool is_last, size_t bytes);

  Env& env_;
  const std::string directory_;
  const std::function<absl::StatusOr<Needed>()> needed_;
  std::optional<Round> round_;
};

}  // namespace kvorum::wal
