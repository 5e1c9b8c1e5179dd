#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace kvorum::archive {

/// How the body of an object is compressed. Every release reads deflate. Zstandard looks back much further,
/// so it finds an earlier version of a value.
enum class Codec : uint8_t { kDeflate, kZstd };

/// Compressed at a time: what the processor's own memory holds. A little more is taken together.
inline constexpr size_t kPackedTogether = size_t{256} << 10;
inline constexpr size_t kMostTogether = kPackedTogether + kPackedTogether / 4;

/// Compresses one body.
class Encoder {
 public:
  /// REQUIRES: exactly `body_bytes` are appended
  static std::unique_ptr<Encoder> New(Codec codec, size_t body_bytes);
  virtual ~Encoder() = default;

  /// REQUIRES: at most kMostTogether
  virtual void Append(std::string_view block, std::string* out) = 0;
  virtual void Finish(std::string* out) = 0;
};

/// Whether `encoded` can stand for so many bytes. Takes no memory.
bool MayDecodeTo(Codec codec, std::string_view encoded, size_t bytes);
/// Fills `*body`. False if `encoded` is malformed, or stands for another size than `*body` has.
bool Decode(Codec codec, std::string_view encoded, std::string* body);

}  // namespace kvorum::archive
