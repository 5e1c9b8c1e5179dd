#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

namespace kvorum::repair {

/// An interval of 0 means never.
struct Options {
  std::chrono::nanoseconds scrub_interval{0};                         ///< see Scrubber
  std::chrono::nanoseconds save_interval = std::chrono::seconds(30);  ///< see PeerMemory
  /// See FileId. Null where files cannot be replaced.
  std::function<uint64_t(const std::string& path)> file_id{};

  // When hashes are compared, besides after each scrub.
  bool initial_corrupt_check = false;  ///< before a member with data serves clients
  std::chrono::nanoseconds corrupt_check_time{0};
  std::chrono::nanoseconds compact_hash_check_time{0};  ///< if there was a compaction meanwhile
};

}  // namespace kvorum::repair
