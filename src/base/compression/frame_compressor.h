#pragma once

#include <atomic>
#include <cstddef>
#include <string_view>

#include "base/bytes.h"
#include "base/compression/dictionary.h"

namespace kvorum::compression {

inline constexpr int kLevel = 3;
/// Smaller values stay plain.
inline constexpr size_t kLeastBytes = 512;

/// Whether `bytes` look encrypted or compressed, so that trying to compress them would only cost time.
bool LooksRandom(std::string_view bytes);
/// Whether `bytes` are spread as evenly as in base64, so that only repetitions make them shrink enough.
bool LooksLikeBase64(std::string_view bytes);

/// Compresses with one dictionary. Construction takes milliseconds. Thread-safe.
class FrameCompressor {
 public:
  explicit FrameCompressor(SharedDictionary dictionary);

  const SharedDictionary& dictionary() const { return dictionary_; }
  /// Returns a Zstandard frame, verified by decompression because a wrong frame would reach every replica.
  /// Returns null if the frame exceeds `max_bytes`, or probably would.
  Bytes Compress(std::string_view plain, size_t max_bytes) const;

 private:
  Bytes Attempt(std::string_view plain, size_t max_bytes) const;

  const SharedDictionary dictionary_;
  const ZstdHandle<ZSTD_CDict> prepared_;          // null without a dictionary
  mutable std::atomic<uint64_t> missed_bytes_{0};  // of base64 that stayed plain, since the last success
};

}  // namespace kvorum::compression
