#include "base/compression/frame_compressor.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <numeric>
#include <span>
#include <utility>

#include "base/check.h"

namespace kvorum::compression {
namespace {

ZstdHandle<ZSTD_CCtx> NewContext() {
  ZstdHandle<ZSTD_CCtx> context(ZSTD_createCCtx());
  KVORUM_CHECK(context != nullptr, "out of memory");
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kLevel);
  // The formats around a frame record both.
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_contentSizeFlag, 0);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_dictIDFlag, 0);
  // Zstandard otherwise copies the dictionary's hash tables, up to 768 KiB, for each value over 16 KiB. The
  // parameter is not part of the stable API, which is harmless because every frame is verified.
  constexpr ZSTD_cParameter kForceAttachDict = ZSTD_c_experimentalParam4;
  ZSTD_CCtx_setParameter(context.get(), kForceAttachDict, 1);
  return context;
}

ZSTD_CDict* Prepare(const SharedDictionary& dictionary) {
  if (dictionary == nullptr) return nullptr;
  return ZSTD_createCDict(dictionary->content().data(), dictionary->content().size(), kLevel);
}

}  // namespace

// Of 256 bytes of base64, about 510 pairs are equal. Of text, more than 1,000 are.
bool LooksLikeBase64(std::string_view bytes) {
  constexpr size_t kSamples = 256;
  constexpr size_t kMaxEqualPairs = 620;
  if (bytes.size() < kSamples) return false;
  std::array<uint16_t, 256> counts{};
  size_t pairs = 0;
  const size_t step = bytes.size() / kSamples;
  for (size_t i = 0; i < kSamples; ++i) pairs += counts[static_cast<uint8_t>(bytes[i * step])]++;
  return pairs <= kMaxEqualPairs;
}

// Of 256 random bytes, about 162 differ. Of text and protobuf, fewer than 100 do.
bool LooksRandom(std::string_view bytes) {
  constexpr size_t kSamples = 256;
  constexpr size_t kMaxDifferent = 140;
  if (bytes.size() < kSamples) return false;
  std::array<uint8_t, 256> seen{};
  const size_t step = bytes.size() / kSamples;
  for (size_t i = 0; i < kSamples; ++i) seen[static_cast<uint8_t>(bytes[i * step])] = 1;
  return std::accumulate(seen.begin(), seen.end(), 0U) > kMaxDifferent;
}

FrameCompressor::FrameCompressor(SharedDictionary dictionary)
    : dictionary_(std::move(dictionary)), prepared_(Prepare(dictionary_)) {}

// Base64 shrinks enough only if it repeats itself or the dictionary, as certificates do and Helm releases do
// not. Only an attempt shows that, so attempts become rare while they fail.
Bytes FrameCompressor::Compress(std::string_view plain, size_t max_bytes) const {
  constexpr uint64_t kMaxMissedBytes = 256 << 10;
  constexpr uint64_t kAttemptOneIn = 31;
  if (!LooksLikeBase64(plain)) return Attempt(plain, max_bytes);
  const uint64_t weight = std::min<uint64_t>(plain.size(), kMaxMissedBytes / 4);
  const uint64_t missed = missed_bytes_.fetch_add(weight, std::memory_order_relaxed);
  const bool attempts = missed < kMaxMissedBytes || missed / weight % kAttemptOneIn == 0;
  Bytes frame = attempts ? Attempt(plain, max_bytes) : Bytes();
  if (!frame.is_null()) missed_bytes_.store(0, std::memory_order_relaxed);
  return frame;
}

Bytes FrameCompressor::Attempt(std::string_view plain, size_t max_bytes) const {
  thread_local const ZstdHandle<ZSTD_CCtx> context = NewContext();
  // After a frame that did not fit, the context is in the middle of that frame.
  ZSTD_CCtx_reset(context.get(), ZSTD_reset_session_only);
  ZSTD_CCtx_refCDict(context.get(), prepared_.get());
  const auto memory = std::make_unique_for_overwrite<char[]>(plain.size());
  const std::span<char> buffer(memory.get(), plain.size());
  const size_t bytes =
      ZSTD_compress2(context.get(), buffer.data(), buffer.size(), plain.data(), plain.size());
  if (ZSTD_isError(bytes) != 0 || bytes > max_bytes) return {};
  Bytes frame = Bytes::Copy({buffer.data(), bytes});
  if (!Decompress(dictionary_.get(), frame.view(), buffer)) return {};
  return std::string_view(buffer.data(), buffer.size()) == plain ? frame : Bytes();
}

}  // namespace kvorum::compression
