#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/direct_reader.h"

namespace kvorum::backend {

class CacheBypass;

/// Loads the values of a view that are not in memory. Values that use the page cache keep their address. The
/// others are read directly into this object's buffers: the caller performs `reads()` and then calls
/// `UseCopies`. Not thread-safe.
class ColdValues {
 public:
  /// Smaller values share a page with their keys, so the search has already loaded them.
  static constexpr size_t kOwnPagesBytes = 4 << 10;

  ColdValues() = default;
  /// Prefetches the values that use the page cache: all without `bypass`, else those that `bypass` admits and
  /// those for which no buffer is left. `file` is the memory map of the bypass's file.
  explicit ColdValues(std::span<const std::string_view> values, CacheBypass* bypass = nullptr,
                      std::string_view file = {});

  /// The values that are loaded through the page cache.
  std::span<const std::string_view> awaited() const { return awaited_; }
  /// Adjacent values share one read.
  std::span<DirectRead> reads() { return reads_; }

  /// Points each value whose read succeeded to its copy, which lives as long as this object and can be
  /// checked like the original. Returns false if any read failed. REQUIRES: the constructor's `values`
  bool UseCopies(std::span<std::string_view> values) const;

 private:
  struct Copy {
    size_t value;     // index in `values`
    uint64_t offset;  // in the file
    size_t read;      // index in `reads_`
  };
  /// Also releases the buffer's share of the memory limit.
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
