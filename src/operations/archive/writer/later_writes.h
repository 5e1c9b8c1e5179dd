#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "operations/archive/format/timeline.h"
#include "store/cluster/cluster.h"

namespace kvorum::archive {

// Finds writes that the archive has and a member lacks (docs/reference/recovery.md, "Later writes").

/// A member that has not started yet.
struct StoppedMember {
  Env* env = nullptr;  ///< borrowed
  std::string wal_dir;
  std::string origin;    ///< see ArchiverOptions
  uint64_t history = 0;  ///< identity::HistoryId::value
  /// A process that has run under a member's ID with other client URLs than these was a copy, whose writes do
  /// not count.
  std::vector<std::string> client_urls;
  std::function<std::vector<cluster::Member>()> read_members;  ///< as the data directory has them
};

struct Testimony {
  bool has_later_writes = false;  ///< in the timeline that continues the member's log
  int64_t last_revision = 0;      ///< of the newest timeline, so that any later write changes the number
  int64_t highest_revision = 0;   ///< see HighestRevision
};

/// Sets the first two fields of `testimony`. Changes no file. Errors: those of the storage and of the WAL.
absl::Status FindLaterWrites(Target& target, const StoppedMember& member, Testimony& testimony);

/// Whether a client has written after the entry `index`. A part that is missing or corrupt counts as a write.
absl::StatusOr<bool> HasWritesAfter(Target& target, const Catalog& catalog, uint64_t index);
/// Whether the timeline has writes beyond `revision`. The raise of a forced start is no write.
absl::StatusOr<bool> HasWritesBeyond(Target& target, const Timeline& timeline, int64_t revision);

int64_t HighestRevision(std::span<const Catalog> timelines);
/// Of all clusters in the archive, because a restored cluster has a new ID.
absl::StatusOr<int64_t> HighestRevision(Target& target);

}  // namespace kvorum::archive
