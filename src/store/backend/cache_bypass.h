#pragma once

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>

#include "base/free_with.h"

namespace kvorum::backend {

/// Decides which values bypass the page cache in a database that is larger than memory. Adding a page to a
/// full cache costs several times as much as a direct read, and evicts another page, so only values that are
/// read repeatedly are cached. Thread-safe.
class CacheBypass {
 public:
  /// A value is cached after this many misses in one period. A period ends when the missed bytes reach twice
  /// the memory size, so data that is read cyclically is cached if smaller than two thirds of the memory.
  static constexpr unsigned kMissesToEnter = 4;

  /// Returns null if the file system lacks direct reads. The file must not outgrow `max_file_bytes`.
  static std::unique_ptr<CacheBypass> Open(const std::string& path, uint64_t max_file_bytes,
                                           uint64_t memory_bytes);
  ~CacheBypass();
  CacheBypass(const CacheBypass&) = delete;
  CacheBypass& operator=(const CacheBypass&) = delete;

  /// Records a cache miss for the value at `offset`. Returns whether the read should bypass the cache.
  /// REQUIRES: the value has more than one overflow page
  bool Miss(uint64_t offset, size_t bytes);

  int fd() const { return fd_; }  ///< opened with O_DIRECT
  uint64_t memory_bytes() const { return memory_bytes_; }

 private:
  CacheBypass(int fd, uint64_t memory_bytes) : fd_(fd), memory_bytes_(memory_bytes) {}

  const int fd_;
  const uint64_t memory_bytes_;
  std::atomic<uint64_t> missed_bytes_{0};
  /// One slot per 8 KiB of the file, with the period of the last miss and the number of misses in that
  /// period. Only slots that were written use memory.
  std::unique_ptr<uint8_t, FreeWith<std::free>> misses_;
};

}  // namespace kvorum::backend
