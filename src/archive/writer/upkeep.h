#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "archive/format/timeline.h"
#include "base/log.h"

namespace kvorum::archive {

// What the writer of a timeline does besides adding to it.

/// Adds a piece to the timeline.
absl::Status WritePiece(Target& target, Timeline* timeline, const EncodedLog& log, Codec codec);

/// Makes few pieces of many small ones, of those that follow the entry `after` up to `to`. Discards what it
/// finds damaged.
absl::Status Join(Target& target, Timeline* timeline, uint64_t after, uint64_t to, Codec codec);

struct Retention {
  int64_t now_ms = 0;
  int64_t keep_ms = 0;      ///< 0: for ever
  uint64_t keep_bytes = 0;  ///< 0: no limit
  int64_t silent_ms = 0;    ///< a member that has closed its timeline does not come back after so long
};
/// Removes the oldest parts of `own` and of the timelines before it, and base copies that were given up.
/// A copy is read before it takes the place of an older one. REQUIRES: its end can
/// be restored
absl::Status Prune(Target& target, Timeline* own, const Retention& retention, Logger& logger);

/// Reads a timeline again and again, an object at a time. Every other one is of what the newest state needs.
class Scrub {
 public:
  /// Discards the next object if it is damaged or gone. Returns its size.
  absl::StatusOr<uint64_t> Step(Target& target, Timeline* timeline, Logger& logger);

 private:
  bool is_newest_ = false;
  std::string last_of_newest_;
  std::string last_of_older_;
  std::array<Link, 2> ends_;  ///< of the piece that was read last, of the older and of the newest
};

}  // namespace kvorum::archive
