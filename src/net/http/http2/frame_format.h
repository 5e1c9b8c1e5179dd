#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

/// The wire format of HTTP/2 (RFC 9113). Numbers are big-endian.
namespace kvorum::http::http2 {

inline constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Length (3 bytes), type, flags, stream (4 bytes).
inline constexpr size_t kFrameHeadBytes = 9;
inline constexpr uint32_t kDefaultFrameBytes = 1 << 14;
inline constexpr uint32_t kLargestFrameBytes = (1 << 24) - 1;
inline constexpr int64_t kDefaultWindow = 65'535;
inline constexpr int64_t kLargestWindow = INT32_MAX;
/// Also the mask of numbers whose first bit is reserved.
inline constexpr uint32_t kLargestStreamId = INT32_MAX;

enum class FrameType : uint8_t {
  kData = 0,
  kHeaders = 1,
  kPriority = 2,
  kReset = 3,
  kSettings = 4,
  kPushPromise = 5,
  kPing = 6,
  kGoAway = 7,
  kWindowUpdate = 8,
  kContinuation = 9,
};

// Flags.
inline constexpr uint8_t kEndStream = 0x1;
inline constexpr uint8_t kAck = 0x1;
inline constexpr uint8_t kEndHeaders = 0x4;
inline constexpr uint8_t kPadded = 0x8;
inline constexpr uint8_t kHasPriority = 0x20;

enum class Setting : uint16_t {
  kHeaderTableSize = 1,
  kEnablePush = 2,
  kMaxConcurrentStreams = 3,
  kInitialWindowSize = 4,
  kMaxFrameSize = 5,
  kMaxHeaderListSize = 6,
};

enum class Error : uint32_t {
  kNone = 0,
  kProtocol = 1,
  kInternal = 2,
  kFlowControl = 3,
  kStreamClosed = 5,
  kFrameSize = 6,
  kRefusedStream = 7,
  kCompression = 9,
  kEnhanceYourCalm = 11,
};

}  // namespace kvorum::http::http2
