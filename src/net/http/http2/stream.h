#pragma once

#include <memory>
#include <string>

#include "net/http/http2/rules.h"
#include "net/http/http2/sender.h"
#include "net/http/request_memory.h"
#include "net/http/request_storage.h"

namespace kvorum::http {

class Http2Session;

/// The flow-control window of a stream or a connection. Credit is returned when a sink has consumed the data,
/// not on arrival, and half a window at a time.
template <size_t kBytes>
class ReceiveWindow {
 public:
  static constexpr size_t kSize = kBytes;

  /// REQUIRES: size <= kSize
  explicit ReceiveWindow(size_t size = kSize) : size_(size) {}

  /// Returns false if the client has exceeded the window. The smaller size before Grow is not enforced.
  bool Receive(size_t size) {
    received_ += size;
    return received_ <= kSize;
  }
  /// Returns the increment to send, or 0.
  size_t Consume(size_t size) {
    consumed_ += size;
    if (consumed_ < size_ / 2) return 0;
    received_ -= consumed_;
    return std::exchange(consumed_, 0);
  }
  /// Grows the window to kSize. Returns the increment to send, or 0.
  size_t Grow() { return kSize - std::exchange(size_, kSize); }

 private:
  size_t size_;
  // Bytes whose credit has not been returned yet.
  size_t received_ = 0;
  size_t consumed_ = 0;
};

/// One exchange of an HTTP/2 connection. The session owns the stream, and destroys the stream after a
/// complete response or a reset, but never inside a call from the handler.
class Http2Stream final : public ResponseWriter, private Http2Sender::Response {
 public:
  Http2Stream(Http2Session* session, uint32_t id);
  ~Http2Stream() override;

  Loop& loop() override;
  void SendHead(int status, const Headers& headers) override;
  void SendOnlyHead(int status, const Headers& headers) override;
  void Send(Bytes data) override;
  void End(const Headers& trailers = {}) override;
  void Abort(uint32_t http2_error_code) override;
  size_t buffered() const override { return queued_bytes(); }
  size_t Room() override;
  void PauseInput() override { input_paused_ = true; }
  void ResumeInput() override;
  bool Keep(ptrdiff_t bytes) override { return memory_.Keep(bytes); }
  void ExpectInput(size_t bytes) override;

 private:
  friend class Http2Session;
  using Window = ReceiveWindow<1 << 20>;

  /// A field of the request's head or trailers.
  void OnField(std::string_view name, std::string_view value);
  /// Returns `size` bytes of credit to the stream's window. The credit is withheld while input is held back.
  void Consume(size_t size);
  void SendWindowUpdate(size_t increment);
  void SetSharedBytes(size_t bytes);
  /// Whether the handler has started and not yet ended the exchange.
  bool listens() const { return sink_ != nullptr && !ended_; }
  /// False once the handler's calls have no effect.
  bool MaySend() const;

  Http2Session* const session_;

  std::shared_ptr<StoredRequest> request_;
  size_t header_bytes_ = 0;
  Http2Rules rules_;
  std::unique_ptr<RequestSink> sink_;

  Window window_;
  RequestMemory memory_;
  size_t shared_bytes_ = 0;  // queued bytes that are shared with other holders
  int stalled_sweeps_ = 0;   // since data was last sent or received
  size_t withheld_ = 0;      // flow-control credit withheld while paused
  bool input_paused_ = false;
  bool malformed_ = false;
  bool received_head_ = false;
  bool received_end_ = false;  // the client's side is complete
  bool head_sent_ = false;
  bool no_body_ = false;  // any response body is dropped
  bool ended_ = false;    // nothing may follow from the handler
  bool over_high_water_ = false;
};

}  // namespace kvorum::http
