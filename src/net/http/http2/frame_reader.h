#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "net/http/http2/frame_format.h"

namespace kvorum::http {

/// Splits an HTTP/2 client's input into frames, and runs the checks that need no stream state. Input may
/// arrive in pieces of any size. Data and header blocks are passed on in place, without allocation.
class Http2FrameReader {
 public:
  /// String arguments are valid only during the call.
  class Visitor {
   public:
    virtual ~Visitor() = default;

    /// `length` bytes count for flow control. Of those, `content` bytes follow in OnData.
    virtual void OnDataBegin(uint32_t id, size_t length, size_t content) = 0;
    virtual void OnData(uint32_t id, std::string_view piece) = 0;
    /// After the DATA frame that ends a stream.
    virtual void OnDataEnd(uint32_t id) = 0;

    /// A header block may span several frames. No other frame is reported before OnBlockEnd.
    virtual void OnBlockBegin(uint32_t id) = 0;
    virtual void OnBlockPiece(std::string_view piece) = 0;
    virtual void OnBlockEnd(bool end_stream) = 0;

    virtual void OnSetting(http2::Setting setting, uint32_t value) = 0;
    /// All settings of a frame have been reported, and need an acknowledgement.
    virtual void OnSettingsEnd() = 0;
    virtual void OnPing(std::string_view payload, bool ack) = 0;
    virtual void OnReset(uint32_t id) = 0;
    /// Stream 0 is the connection.
    virtual void OnWindowUpdate(uint32_t id, uint32_t increment) = 0;
    virtual void OnGoAway() = 0;
    /// A frame that asks for nothing: empty data, a priority, acknowledged settings, an unknown type.
    virtual void OnIdleFrame() = 0;
    /// A connection error. The reader has stopped.
    virtual void OnBadFrame(http2::Error error, std::string_view reason) = 0;
  };

  /// `visitor` must outlive the reader.
  explicit Http2FrameReader(Visitor* visitor) : visitor_(*visitor) {}

  void Feed(std::string_view data);
  /// Stops all callbacks, even within the current Feed.
  void Stop() { part_ = Part::kStopped; }

 private:
  /// A frame is a head, fields of a fixed size, content and padding; all but the first may be empty.
  enum class Part : uint8_t { kPreface, kHead, kFields, kContent, kPadding, kStopped };

  /// Consumes the next `size` bytes of `data`. Returns nullopt if more input is needed.
  std::optional<std::string_view> Take(std::string_view& data, size_t size);
  void OnHead(std::string_view head);
  /// Returns false if the frame is out of sequence.
  bool CheckOrder();
  /// Sets `fields_`. Returns false if the frame is malformed.
  bool CheckShape();
  void OnFields(std::string_view fields);
  void OnContent(std::string_view piece);
  /// Moves to the frame's next part, or ends the frame.
  void Advance();
  void EndFrame();
  bool Fail(http2::Error error, std::string_view reason);
  bool Has(uint8_t flag) const { return (flags_ & flag) != 0; }

  Visitor& visitor_;
  Part part_ = Part::kPreface;
  std::array<char, http2::kPreface.size()> held_{};  // the beginning of a preface, head or fields
  size_t held_size_ = 0;
  bool first_frame_ = true;

  // The frame that is being read.
  http2::FrameType type_ = http2::FrameType::kData;
  uint8_t flags_ = 0;
  uint32_t id_ = 0;
  size_t length_ = 0;
  size_t fields_ = 0;
  size_t content_ = 0;  // still to come
  size_t padding_ = 0;  // still to come

  // The header block that is being read.
  uint32_t block_id_ = 0;  // 0: none
  bool block_ends_stream_ = false;
  size_t continuations_ = 0;
};

}  // namespace kvorum::http
