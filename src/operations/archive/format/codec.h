#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace kvorum::archive {

/// How the body of an object is compressed. Every release reads deflate. Zstandard has a much larger window,
/// so it can match earlier versions of a value.
enum class Codec : uint8_t { kDeflate, kZstd };

/// The size of the blocks that are compressed at once, chosen to fit the CPU cache. A slightly larger
/// remainder, up to kMaxCodecBlockBytes, is not split.
inline constexpr size_t kCodecBlockBytes = size_t{256} << 10;
inline constexpr size_t kMaxCodecBlockBytes = kCodecBlockBytes + kCodecBlockBytes / 4;

/// Compresses one body.
class Encoder {
 public:
  /// REQUIRES: exactly `body_bytes` are appended
  static std::unique_ptr<Encoder> New(Codec codec, size_t body_bytes);
  virtual ~Encoder() = default;

  /// REQUIRES: `block` has at most kMaxCodecBlockBytes bytes
  virtual void Append(std::string_view block, std::string* out) = 0;
  virtual void Finish(std::string* out) = 0;
};

/// Whether `encoded` could decompress to `bytes` bytes. Allocates no memory.
bool MayDecodeTo(Codec codec, std::string_view encoded, size_t bytes);
/// Fills `*body`. Returns false if `encoded` is malformed, or does not decompress to the size of `*body`.
bool Decode(Codec codec, std::string_view encoded, std::string* body);

}  // namespace kvorum::archive
