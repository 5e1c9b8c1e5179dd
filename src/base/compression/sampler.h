#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/compression/training.h"
#include "base/random.h"

namespace kvorum::compression {

/// A database file holds at most this many dictionaries.
inline constexpr size_t kMaxDictionaries = 32;
inline constexpr uint64_t kDefaultFirstIntervalBytes = 1 << 20;

/// Samples the values that are being written, and decides when to choose the dictionary again. The interval
/// doubles while nothing changes, and starts over when the compression ratio falls. Not thread-safe.
class Sampler {
 public:
  /// The first interval has `first_bytes` of values.
  explicit Sampler(uint64_t first_bytes) : first_bytes_(first_bytes) {}

  /// `frame_bytes` is the compressed size of `value`, or 0. `epoch` is that of a dictionary which contains
  /// this value and later ones. Returns the samples at the end of an interval.
  std::optional<Samples> Add(std::string_view value, size_t frame_bytes, uint64_t epoch);
  /// Discards the samples and the ratio, because another dictionary or another database is in use.
  void Restart();

 private:
  /// Measures the ratio in blocks of `first_bytes_`.
  bool HasRatioFallen(size_t plain_bytes, size_t stored_bytes);

  struct Interval {
    Samples samples{};
    uint64_t seen_bytes = 0;
    double worst_ratio = 0;
  };
  struct Block {
    uint64_t plain_bytes = 0;
    uint64_t stored_bytes = 0;
  };

  const uint64_t first_bytes_;
  Random random_{1};
  size_t doublings_ = 0;
  Interval interval_;
  Block block_;
  double usual_ratio_ = 0;  // stored per plain bytes, in the worst recent block; 0 if unknown
};

}  // namespace kvorum::compression
