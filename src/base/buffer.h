#pragma once

#include <charconv>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

// Reading and writing of binary fields, for code that must not leave its buffer. Each access goes through
// the bounds checks of the standard library, which stop the process: callers check the length of input first.

// Mark an exception from Clang's -Wunsafe-buffer-usage, which scripts/lint applies to the parsers.
#ifdef __clang__
#define KVORUM_UNCHECKED_BUFFER_BEGIN _Pragma("clang unsafe_buffer_usage begin")
#define KVORUM_UNCHECKED_BUFFER_END _Pragma("clang unsafe_buffer_usage end")
#else
#define KVORUM_UNCHECKED_BUFFER_BEGIN
#define KVORUM_UNCHECKED_BUFFER_END
#endif

namespace kvorum {

/// Removes a big-endian number of `size` bytes from the front of `in`. REQUIRES: size <= 8
constexpr uint64_t TakeBigEndian(std::string_view& in, size_t size) {
  uint64_t number = 0;
  for (size_t i = 0; i < size; ++i) number = number << 8 | static_cast<uint8_t>(in[i]);
  in.remove_prefix(size);
  return number;
}

/// Returns nullopt unless all of `digits` is a number that fits the type.
template <typename Integer>
std::optional<Integer> ParseDigits(std::string_view digits, int base = 10) {
  Integer number = 0;
  const char* const end = std::to_address(digits.end());
  const auto [parsed, error] = std::from_chars(digits.data(), end, number, base);
  return error == std::errc() && parsed == end ? std::optional(number) : std::nullopt;
}

/// Fills a buffer from its front.
class BufferWriter {
 public:
  explicit BufferWriter(std::span<char> room) : room_(room) {}

  /// Returns the next `size` bytes, for the caller to fill.
  std::span<char> Take(size_t size) {
    const std::span<char> taken = room_.first(size);
    room_ = room_.subspan(size);
    return taken;
  }
  void Append(std::string_view bytes) { bytes.copy(Take(bytes.size()).data(), bytes.size()); }
  /// REQUIRES: size <= 8
  void AppendBigEndian(uint64_t number, size_t size) {
    for (char& byte : Take(size)) byte = static_cast<char>(number >> (8 * --size));
  }
  size_t room() const { return room_.size(); }

 private:
  std::span<char> room_;
};

}  // namespace kvorum
