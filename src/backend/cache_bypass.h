#pragma once

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>

#include "base/free_with.h"

namespace kvorum::backend {

/// Decides which values of a database that is larger than memory are read past the page cache. To take a page
/// into a full cache costs several times as much as to read it, and pushes out another. So a value gets there
/// only when it is asked for again and again. Thread-safe.
class CacheBypass {
 public:
  /// The miss, within one period, at which a value goes into the cache. A period ends when twice the memory
  /// was missed, so that what is read in a circle gets there if it takes less than two thirds of it.
  static constexpr unsigned kMissesToEnter = 4;

  /// Null where the file system has no direct reads. The file never grows beyond `most_file_bytes`.
  static std::unique_ptr<CacheBypass> Open(const std::string& path, uint64_t most_file_bytes,
                                           uint64_t memory_bytes);
  ~CacheBypass();
  CacheBypass(const CacheBypass&) = delete;
  CacheBypass& operator=(const CacheBypass&) = delete;

  /// Notes that the value at `offset` is not in memory. True: it is to be read past the cache.
  /// REQUIRES: it has more than one page of its own
  bool Miss(uint64_t offset, size_t bytes);

  int fd() const { return fd_; }  ///< opened with O_DIRECT
  uint64_t memory_bytes() const { return memory_bytes_; }

 private:
  CacheBypass(int fd, uint64_t memory_bytes) : fd_(fd), memory_bytes_(memory_bytes) {}

  const int fd_;
  const uint64_t memory_bytes_;
  std::atomic<uint64_t> missed_bytes_{0};
  /// For each place where a value may begin, the period of its last miss and its misses in that period. Takes
  /// memory only where it is written: at most a byte for 8 KiB of the file.
  std::unique_ptr<uint8_t, FreeWith<std::free>> misses_;
};

}  // namespace kvorum::backend
