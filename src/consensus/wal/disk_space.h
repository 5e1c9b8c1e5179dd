#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/env.h"

namespace kvorum::wal {

/// The disk space that the WAL stays within if `keep_segments` are kept (--max-wals), and a snapshot is taken
/// for each segment's worth of entries (docs/guide/space.md, "Disk space").
uint64_t MaxLogBytes(size_t keep_segments = 0);

/// How much the WAL in `directory` may grow until it reaches MaxLogBytes. Unreadable files count as empty.
uint64_t RemainingGrowthBytes(Env& env, const std::string& directory, size_t keep_segments);

}  // namespace kvorum::wal
