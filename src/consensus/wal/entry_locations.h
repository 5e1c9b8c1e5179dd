#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/compression/dictionary.h"
#include "base/env.h"
#include "consensus/raft/types.h"

namespace kvorum::wal {

/// Whether reading a log keeps the data of its normal entries in memory. Membership changes always keep
/// theirs.
enum class EntryData : uint8_t { kLoad, kLeaveOnDisk };

/// Where consecutive entries are in the segment files, so that they can be read a few at a time.
struct EntryLocations {
  struct Frame {
    uint32_t segment = 0;  ///< in `paths`
    uint32_t crc = 0;      ///< the running checksum before the frame
    uint64_t offset = 0;
    uint64_t bytes = 0;       ///< on disk, or of the plain data if the entry is compressed
    uint32_t dictionary = 0;  ///< in `dictionaries`
  };
  std::vector<std::string> paths;
  std::vector<compression::SharedDictionary> dictionaries{nullptr};
  raft::Index first;  ///< the entry of `frames[0]`
  std::vector<Frame> frames;
  bool has_compressed = false;  ///< whether any of the files has a compressed entry

  raft::Index end() const { return first + frames.size(); }
  bool Has(raft::Index index) const { return index >= first && index < end(); }
  /// Reads the entries of [low, high) from the front: as many as take `max_bytes`, but at least one.
  /// Errors: DataLoss if a file has changed; those of `env`. REQUIRES: Has(low), low < high <= end()
  absl::StatusOr<std::vector<raft::Entry>> Read(Env& env, raft::Index low, raft::Index high,
                                                uint64_t max_bytes) const;
};

}  // namespace kvorum::wal
