#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "base/log.h"
#include "operations/archive/format/timeline.h"

namespace kvorum::archive {

// The upkeep that the writer of a timeline performs: merging, pruning and scrubbing.

/// Adds a piece to the timeline.
absl::Status WritePiece(Target& target, Timeline* timeline, const EncodedLog& log, Codec codec);

/// Merges the small pieces after the entry `after`, up to the entry `to`, into larger ones. Discards corrupt
/// pieces.
absl::Status MergePieces(Target& target, Timeline* timeline, uint64_t after, uint64_t to, Codec codec);

struct Retention {
  int64_t now_ms = 0;
  int64_t keep_ms = 0;      ///< 0: forever
  uint64_t keep_bytes = 0;  ///< 0: no limit
  int64_t silent_ms = 0;    ///< a closed timeline counts as ended after this long
};
/// Removes the oldest parts of `own` and of earlier timelines, and abandoned base backups. A base backup is
/// verified before an older one is removed in its favour. Returns the bytes that remain in earlier timelines.
/// REQUIRES: the end of `own` can be restored
absl::StatusOr<uint64_t> Prune(Target& target, Timeline* own, const Retention& retention, Logger& logger);

/// Verifies a timeline continuously, one object at a time. Every second object is one that is needed to
/// restore the newest state.
class Scrub {
 public:
  /// Reads the next object, and returns its size. Discards a corrupt or missing object.
  absl::StatusOr<uint64_t> Step(Target& target, Timeline* timeline, Logger& logger);

 private:
  bool is_newest_ = false;
  std::string last_of_newest_;
  std::string last_of_older_;
  std::array<Link, 2> ends_;  ///< ends of the last pieces read: [0] in the older range, [1] in the newest
};

}  // namespace kvorum::archive
