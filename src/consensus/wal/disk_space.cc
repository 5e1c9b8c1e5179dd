#include "consensus/wal/disk_space.h"

#include <algorithm>
#include <vector>

#include "consensus/wal/segments.h"
#include "consensus/wal/wal_format.h"

namespace kvorum::wal {
namespace {

/// The segment with the last snapshot, one of applied entries, two of unapplied entries, and the unused rest
/// of the current segment. These cannot be purged.
constexpr uint64_t kNeededSegments = 5;
/// The preallocated next segment, and two for what is written while a snapshot is saved and segments are
/// removed.
constexpr uint64_t kSpareSegments = 3;
/// Keeps the result within an int64_t.
constexpr uint64_t kMaxSegments = uint64_t{1} << 32;

}  // namespace

uint64_t MaxLogBytes(size_t keep_segments) {
  return (std::clamp<uint64_t>(keep_segments, kNeededSegments, kMaxSegments) + kSpareSegments) *
         kSegmentSizeBytes;
}

uint64_t RemainingGrowthBytes(Env& env, const std::string& directory, size_t keep_segments) {
  uint64_t used = 0;
  for (const std::string& name : env.ListDirectory(directory).value_or(std::vector<std::string>())) {
    if (IsOwnFile(name) && !name.ends_with(".broken"))
      used += env.FileSize(PathOf(directory, name)).value_or(0);
  }
  const uint64_t max = MaxLogBytes(keep_segments);
  return max - std::min(max, used);
}

}  // namespace kvorum::wal
