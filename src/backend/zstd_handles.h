#pragma once

#include <zstd.h>

#include <bitset>
#include <cstdint>
#include <memory>
#include <string_view>

namespace kvorum::backend {

struct ZstdFree {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
  void operator()(ZSTD_CDict* dictionary) const { ZSTD_freeCDict(dictionary); }
  void operator()(ZSTD_DDict* dictionary) const { ZSTD_freeDDict(dictionary); }
};
template <typename Object>
using ZstdHandle = std::unique_ptr<Object, ZstdFree>;

/// Whether `bytes` look encrypted or compressed, so that trying to compress them would only cost time. Of 256
/// random bytes about 162 differ, of text and protobuf fewer than 100.
inline bool LooksRandom(std::string_view bytes) {
  constexpr size_t kSamples = 256;
  constexpr size_t kMostDifferent = 140;
  if (bytes.size() < kSamples) return false;
  std::bitset<256> seen;
  const size_t step = bytes.size() / kSamples;
  for (size_t i = 0; i < kSamples; ++i) seen[static_cast<uint8_t>(bytes[i * step])] = true;
  return seen.count() > kMostDifferent;
}

}  // namespace kvorum::backend
