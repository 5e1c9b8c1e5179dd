#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/direct_reader.h"

namespace kvorum::backend {

class CacheBypass;

/// Those of some values of a view that are not in memory, on their way there. Some come through the page
/// cache, where they stay at their address. Others are read past it, into buffers of this: the user makes
/// `reads()` and then calls `UseCopies`. Not thread-safe.
class ColdValues {
 public:
  /// Smaller values stand beside their keys, which were read to find them.
  static constexpr size_t kOwnPagesBytes = 4 << 10;

  ColdValues() = default;
  /// Asks the system for those that come through the cache: all without `bypass`, else those that it lets in,
  /// and those for which the process has no buffers left. `file` is the map of the bypass's file.
  explicit ColdValues(std::span<const std::string_view> values, CacheBypass* bypass = nullptr,
                      std::string_view file = {});

  /// What comes through the cache.
  std::span<const std::string_view> awaited() const { return awaited_; }
  /// Values that lie close together share one.
  std::span<DirectRead> reads() { return reads_; }

  /// Points the values whose read succeeded to their copies, which live as long as this and can be checked
  /// like the originals. False where one failed. REQUIRES: the same values as at first
  bool UseCopies(std::span<std::string_view> values) const;

 private:
  struct Copy {
    size_t value;     // its number
    uint64_t offset;  // in the file
    size_t read;      // its number
  };
  /// Gives a buffer's bytes back to the limit, too.
  struct FreeBuffer {
    size_t bytes;
    void operator()(char* buffer) const;
  };

  void Await(std::string_view value);
  void PlanReads(std::span<const std::string_view> values, std::span<Copy> wanted, const CacheBypass& bypass);

  std::vector<std::string_view> awaited_;
  std::vector<DirectRead> reads_;
  std::vector<std::unique_ptr<char, FreeBuffer>> buffers_;
  std::vector<Copy> copies_;
};

}  // namespace kvorum::backend
