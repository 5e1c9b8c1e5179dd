#pragma once

#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "net/http/http2/frame_reader.h"
#include "net/http/http2/hpack_decoder.h"
#include "net/http/http2/known_heads.h"
#include "net/http/http2/sender.h"
#include "net/http/http2/stream.h"
#include "net/http/session.h"

namespace kvorum::http {

/// The server side of an HTTP/2 connection (RFC 9113): streams and limits. Priorities are ignored.
class Http2Session final : public Session, private Http2FrameReader::Visitor {
 public:
  Http2Session(SessionHost* host, const ServerOptions& options, MonotonicTime now);
  ~Http2Session() override;

  void Receive(std::string_view data, MonotonicTime now) override;
  void ReceiveEnd() override;
  bool Produce(size_t limit) override;
  void Written() override {}
  bool WantsInput() const override;
  bool Finished() const override;
  void Drain() override;
  std::optional<MonotonicTime> Tick(MonotonicTime now) override;
  void Abort() override;
  bool DropStalled(int sweeps) override;

 private:
  friend class Http2Stream;
  using Window = ReceiveWindow<4 << 20>;

  size_t ExchangeBytes() const override;
  /// With admission, a large request gets a larger window when its memory is reserved.
  size_t FirstStreamWindow() const { return client() != nullptr ? 64 << 10 : Http2Stream::Window::kSize; }

  void OnDataBegin(uint32_t id, size_t length, size_t content) override;
  void OnData(uint32_t id, std::string_view piece) override;
  void OnDataEnd(uint32_t id) override;
  void OnBlockBegin(uint32_t id) override;
  void OnBlockPiece(std::string_view piece) override;
  void OnBlockEnd(bool end_stream) override;
  void OnSetting(http2::Setting setting, uint32_t value) override;
  void OnSettingsEnd() override;
  void OnPing(std::string_view payload, bool ack) override;
  void OnReset(uint32_t id) override;
  void OnWindowUpdate(uint32_t id, uint32_t increment) override;
  void OnGoAway() override { client_goaway_ = true; }
  void OnIdleFrame() override;
  void OnBadFrame(http2::Error error, std::string_view reason) override { Terminate(error, reason); }

  void Open(uint32_t id);
  /// Returns null unless the stream is open.
  Http2Stream* Find(uint32_t id);
  /// If the client has not opened the stream yet, terminates the connection and returns false.
  bool CheckOpened(uint32_t id);
  /// Whether the client may not know yet that the server has closed the stream. The stream's frames are then
  /// dropped without an error (RFC 9113 §5.1). Errs towards true, because closed streams leave no state.
  bool MayBeUnaware(uint32_t id) const { return final_goaway_ || id <= sender_.highest_reset_id(); }
  /// Passes the fields to `stream`, if any. For malformed input, terminates the connection and returns false.
  bool Decode(std::string_view piece, Http2Stream* stream);
  void OnField(Http2Stream& stream, std::string_view name, std::string_view value);
  void OnRequestHead(Http2Stream& stream, bool end);
  void StartRequest(Http2Stream& stream);
  bool HasRoomForStream() const;
  /// Answers with the error for overload, and destroys `stream`.
  void RefuseForMemory(Http2Stream& stream, bool end);
  static void OnRequestEnd(Http2Stream& stream);
  /// Returns `size` bytes of credit to the connection's window.
  void Consume(size_t size);
  void ApplyInitialWindow();
  void OnSent(Http2Stream& stream);
  /// Sends a stream error, and destroys `stream`.
  void Refuse(Http2Stream& stream, http2::Error error = http2::Error::kProtocol);
  /// Destroys `stream`.
  void Close(Http2Stream& stream);

  /// Sends GOAWAY with that reason, and then closes the connection.
  void Terminate(http2::Error error, std::string_view reason);
  void Break();
  void SendFinalGoAway();

  SessionHost* const host_;
  const bool secure_;
  const std::string common_name_;  // of the client's certificate
  const ServerOptions& options_;

  Http2FrameReader reader_{this};
  HpackDecoder decoder_;
  Http2KnownHeads known_heads_;
  Http2Sender sender_{&output_};
  Window window_;
  bool initial_window_changed_ = false;  // ApplyInitialWindow is due

  absl::flat_hash_map<uint32_t, std::unique_ptr<Http2Stream>> streams_;
  Http2Stream* last_found_ = nullptr;
  uint32_t last_id_ = 0;           // that the client has opened
  uint32_t last_accepted_id_ = 0;  // for GOAWAY
  size_t shared_bytes_ = 0;        // of all streams
  bool sent_since_sweep_ = false;
  size_t held_header_bytes_ = 0;

  bool broken_ = false;  // input is ignored, and only output_ is still sent
  bool aborted_ = false;
  bool draining_ = false;
  bool final_goaway_ = false;
  bool client_goaway_ = false;
  uint32_t header_stream_ = 0;  // whose header block is being received, or 0
  MonotonicTime header_since_;

  // Keep-alive and its enforcement (docs/internals/etcd/v3-api.md, "Limits and keep-alive").
  MonotonicTime now_;  // of the input being processed
  MonotonicTime last_input_;
  MonotonicTime last_ping_received_{};
  int ping_strikes_ = 0;
  bool ping_outstanding_ = false;
  MonotonicTime ping_sent_;
  MonotonicTime drain_started_;

  RateLimit idle_frames_;  // settings, priorities, empty data, and resets of closed streams
  /// Requests whose streams are closed, by the client or their deadline, and whose work goes on.
  const std::shared_ptr<StoredRequest::Count> abandoned_ = std::make_shared<StoredRequest::Count>(0);
};

}  // namespace kvorum::http
