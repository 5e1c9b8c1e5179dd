#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/env.h"

namespace kvorum::wal {

/// Reads all segments of a log in steps, while it is being written and purged. Not thread-safe.
class Scrub {
 public:
  /// Borrows `env`.
  Scrub(Env* env, std::string directory) : env_(*env), directory_(std::move(directory)) {}

  /// Reads about `bytes`. Returns false at the end; the next step begins again. Errors: DataLoss.
  absl::StatusOr<bool> Step(size_t bytes);

 private:
  /// Returns false at the end of the segment.
  absl::StatusOr<bool> ReadOn(const std::string& path, bool is_last, size_t bytes);

  Env& env_;
  const std::string directory_;
  uint64_t sequence_ = 0;
  uint64_t offset_ = 0;
  uint32_t crc_ = 0;
  std::optional<std::pair<uint64_t, uint64_t>> suspect_;  // a sequence and an offset
};

}  // namespace kvorum::wal
