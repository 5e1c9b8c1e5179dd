#pragma once

#include <algorithm>
#include <boost/intrusive/list.hpp>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "net/http/handler.h"
#include "net/http/http2/frame_format.h"
#include "net/http/http2/hpack_encoder.h"
#include "net/http/io/bytes_queue.h"
#include "net/http/io/output_queue.h"

namespace kvorum::http {

/// Makes the frames that an HTTP/2 server sends. Bodies wait for the client's windows and take turns, a frame
/// each; everything else is in the output at once.
class Http2Sender {
  using Hook = boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

 public:
  /// The response on one stream.
  class Response : public Hook {
   public:
    explicit Response(uint32_t id) : id_(id) {}

    uint32_t id() const { return id_; }
    size_t queued_bytes() const { return body_.size(); }
    /// Whether the last frame is in the output.
    bool complete() const { return state_ == State::kComplete || was_reset(); }
    bool was_reset() const { return state_ == State::kReset; }
    /// Whether SendNext has just granted the turn requested by AwaitTurn.
    bool has_turn() const { return turn_ == Turn::kGiven; }

   private:
    friend class Http2Sender;
    enum class State : uint8_t { kOpen, kEnding, kComplete, kReset };
    enum class Turn : uint8_t { kNone, kAwaited, kGiven };

    const uint32_t id_;
    State state_ = State::kOpen;
    Turn turn_ = Turn::kNone;
    int64_t credit_ = 0;  // the stream's window minus the initial window
    BytesQueue body_;
    Headers trailers_;  // while they wait for the body
  };

  /// `output` must outlive the sender.
  explicit Http2Sender(OutputQueue* output) : output_(*output) {}

  // Frames of the connection.

  void SendSettings(std::span<const std::pair<http2::Setting, uint32_t>> settings);
  void AcknowledgeSettings() { SendFrame(http2::FrameType::kSettings, http2::kAck, 0, {}); }
  void SendPing(std::string_view payload, bool ack);
  void SendGoAway(uint32_t last_id, http2::Error error, std::string_view reason = {});
  void SendWindowUpdate(uint32_t id, size_t increment);
  /// For a stream that has no response, or a complete one.
  void SendReset(uint32_t id, http2::Error error);
  /// No stream with a higher id was reset from this side.
  uint32_t highest_reset_id() const { return highest_reset_id_; }

  // A response: its head, pieces of its body and its end, or a reset at any time.

  void SendHead(Response& response, int status, const Headers& headers, std::span<const HeaderView> more,
                bool end);
  void Queue(Response& response, Bytes data);
  void End(Response& response, const Headers& trailers);
  void Reset(Response& response, http2::Error error);
  /// Drops unsent data. Call before destroying a response.
  void Forget(Response& response);

  /// Schedules a response whose data is not produced yet. Once the body queue is empty and the windows are
  /// open, SendNext returns the response with has_turn(). Data queued before EndTurn is sent next.
  void AwaitTurn(Response& response);
  void EndTurn(Response& response);
  /// The most that the next frame of a response can carry.
  int64_t MaxFramePayload(const Response& response) const {
    return std::min(WindowFor(response), static_cast<int64_t>(frame_bytes_));
  }
  /// Whether the stream's own window is exhausted.
  bool IsBlocked(const Response& response) const { return WindowOf(response) <= 0; }

  /// Advances and returns one response. Each response is returned once as complete. Returns null if there is
  /// nothing to send, or if only data is pending and the output has reached `limit` bytes.
  Response* SendNext(size_t limit);
  bool HasMore() const { return !ending_.empty() || (!sending_.empty() && window_ > 0); }
  /// The total over all responses.
  size_t queued_bytes() const { return queued_bytes_; }

  // The client's limits. IncreaseWindow returns false if a window overflows.

  void LimitHeaderTable(uint32_t bytes) { encoder_.LimitTable(bytes); }
  void LimitFrames(uint32_t bytes);
  /// Responses that wait for their window go on after `IncreaseWindow(response, 0)`.
  void SetInitialWindow(uint32_t bytes) { initial_window_ = bytes; }
  bool IncreaseWindow(uint32_t increment);
  bool IncreaseWindow(Response& response, uint32_t increment);

  /// HEADERS or DATA were sent since the last call.
  bool TakeActivity() { return std::exchange(active_, false); }

 private:
  using List = boost::intrusive::list<Response, boost::intrusive::constant_time_size<false>>;

  int64_t WindowOf(const Response& response) const { return initial_window_ + response.credit_; }
  /// The smaller of the stream's and the connection's window.
  int64_t WindowFor(const Response& response) const { return std::min(window_, WindowOf(response)); }
  /// Adds the response to `sending_` or `ending_` as needed, unless already linked.
  void Schedule(Response& response);
  /// Whether the remaining body is short, fits the windows, and would overtake no other response.
  bool NeedsNoTurn(const Response& response) const;
  void SendData(Response& response, bool has_trailers);
  /// Ends the stream, unless the last DATA frame did. REQUIRES: the body is sent
  void SendEnd(Response& response, const Headers& trailers);
  /// Sends `block_`.
  void SendBlock(uint32_t id, bool end);
  void SendFrameHead(http2::FrameType type, uint8_t flags, uint32_t id, size_t length);
  void SendFrame(http2::FrameType type, uint8_t flags, uint32_t id, std::string_view payload);
  void SendNumber(http2::FrameType type, uint32_t id, uint32_t number);

  OutputQueue& output_;
  HpackEncoder encoder_;
  std::string block_;  // empty between calls
  List sending_;       // have data or await a turn, and had a window
  List ending_;        // have no data left, and were not returned as complete
  size_t queued_bytes_ = 0;
  int64_t window_ = http2::kDefaultWindow;
  int64_t initial_window_ = http2::kDefaultWindow;
  size_t frame_bytes_ = http2::kDefaultFrameBytes;
  bool active_ = false;
  uint32_t highest_reset_id_ = 0;
};

}  // namespace kvorum::http
