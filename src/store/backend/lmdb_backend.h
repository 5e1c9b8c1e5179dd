#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/dynamic_limit.h"
#include "base/log.h"
#include "base/metrics.h"
#include "store/backend/backend.h"

namespace kvorum::backend {

struct LmdbOptions {
  std::string directory;  ///< made where it is missing
  std::chrono::nanoseconds batch_interval = std::chrono::milliseconds(100);
  /// A batch waits so much longer while it is small, because a commit writes some ten pages besides its
  /// records.
  std::chrono::nanoseconds small_batch_delay{0};
  static constexpr uint64_t kSmallBatchBytes = 512 << 10;
  uint64_t batch_limit_writes = 10'000;
  /// EndEntry waits while more than this waits to be committed.
  DynamicLimit buffer_limit_bytes = 64 << 20;
  /// How large the file may ever grow; address space, not memory.
  uint64_t map_size_bytes = kUsualMapBytes;
  static constexpr uint64_t kUsualMapBytes = uint64_t{64} << 30;
  /// For a database that is made from a file with so many bytes: in the worst case records of half a page
  /// have pages of their own, half of which are free for more.
  static constexpr uint64_t MapSizeFor(uint64_t bytes) { return std::max(kUsualMapBytes, 8 * bytes); }
  /// What Replace writes out at a time. Whoever syncs another file meanwhile, such as the log, may wait for
  /// it.
  uint64_t replace_step_bytes = kGentleStepBytes;
  static constexpr uint64_t kGentleStepBytes = 1 << 20;
  static constexpr uint64_t kQuickStepBytes = 4 << 20;  ///< where nobody waits
  /// Further threads on which Replace compresses. They take cores from a member that serves.
  size_t replace_threads = 0;
  /// Whether Replace may go on writing in the very file that it is given. The caller then removes the old
  /// name.
  bool takes_files = true;
  /// Nothing is safe from a power cut before Close: for a database that is only being made.
  bool durable_at_close = false;
  /// Whether to compress the records that are written; by default, if the file has compressed ones. With
  /// false, a defragmentation makes a file of version 1.
  std::optional<bool> compression{};
  /// Keep the file's pages in memory; opening fails where they cannot be.
  bool lock_in_memory = false;
  Logger* logger = &NullLogger();        ///< borrowed
  metrics::Registry* metrics = nullptr;  ///< borrowed; may be null
  /// A read has met damage. Called on any thread, each time; may be null.
  std::function<void(const absl::Status&)> on_corruption;
  /// A commit failed: nothing more will become durable and the process has to stop. Called once.
  std::function<void(absl::Status)> on_failure;
};

/// Errors: Unavailable where another process has the database, DataLoss where it is damaged,
/// FailedPrecondition where it is no database of ours; the text names the path.
absl::StatusOr<std::unique_ptr<Backend>> OpenLmdbBackend(LmdbOptions options);

}  // namespace kvorum::backend
