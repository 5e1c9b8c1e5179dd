#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "net/http/http2/frame_format.h"

// For tests: frames of HTTP/2, well formed or not.

namespace kvorum::http {

inline std::string BigEndian(uint32_t number, size_t size = 4) {
  std::string bytes(size, '\0');
  BufferWriter(bytes).AppendBigEndian(number, size);
  return bytes;
}

inline std::string Frame(http2::FrameType type, uint8_t flags, uint32_t id, std::string_view payload = {}) {
  return (BigEndian(payload.size(), 3) + static_cast<char>(type) + static_cast<char>(flags) + BigEndian(id))
      .append(payload);
}

}  // namespace kvorum::http
