#pragma once

#include <nghttp2/nghttp2.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "net/http/client/http2_output.h"
#include "net/http/io/byte_stream.h"

namespace kvorum::http {

/// The client side of an HTTP/2 connection, built on nghttp2: reads, writes at the end of a turn, flow
/// control and pings. Subclasses define the streams' content: exchanges (Http2ClientConnection) or gRPC calls
/// (grpc::ClientCore). On the loop only. Shared by the creator, the streams' users and pending I/O.
class Http2Client : public TurnEnd,
                    public ByteStream::User,
                    public std::enable_shared_from_this<Http2Client> {
 public:
  struct Options {
    uint32_t stream_window = 64 << 10;       ///< bytes that a server may send ahead, on one stream
    int32_t connection_window = 4 << 20;     ///< likewise, on all of them
    uint32_t header_limit = 0;               ///< bytes of one response's headers; 0: no limit is announced
    uint32_t early_streams = 100;            ///< the stream limit until the server's SETTINGS arrive
    std::chrono::nanoseconds ping_after{0};  ///< without a byte from the server; 0: never
    std::chrono::nanoseconds ping_timeout{0};
    std::chrono::nanoseconds min_ping_interval{0};  ///< between pings with no response data in between
    bool ping_when_idle = false;
    std::chrono::nanoseconds idle_timeout{
        0};                          ///< without a stream; 0: never. REQUIRES: ping_after is given too
    std::string_view silence_error;  ///< the error message for an unanswered ping
  };

  /// One request with its response.
  class Stream {
   public:
    virtual ~Stream() = default;
    int32_t id() const { return id_; }  ///< 0 before Open

   protected:
    friend class Http2Client;

    /// Returns how many request bytes are ready to send. Sets `last` if no more will follow.
    virtual size_t Unsent(bool* last) const = 0;
    /// Moves the next `size` of them to `out`.
    virtual void Take(OutputQueue* out, size_t size) = 0;
    /// Returning false rejects the response and resets the stream.
    virtual bool OnHeader(std::string_view name, std::string_view value) = 0;
    /// The headers or trailers that came are complete. `last`: nothing follows them.
    virtual void OnHeadersEnd(bool last) = 0;
    virtual void OnData(std::string_view data) = 0;
    /// The response is complete.
    virtual void OnResponseEnd() {}
    /// While true, flow-control credit for new data is withheld until TakeAgain.
    virtual bool paused() const = 0;
    /// The request was not sent.
    virtual void OnNotSent(int nghttp2_error) = 0;
    /// Last call.
    virtual void OnClose(uint32_t http2_error) = 0;

   private:
    int32_t id_ = 0;
    size_t withheld_ = 0;    // flow-control credit withheld while paused
    bool deferred_ = false;  // nghttp2 waits for more of the request
    bool reset_ = false;
  };

  ~Http2Client() override;

  /// Sends the connection preface. Call once, before anything else.
  void Start();
  void Close(const absl::Status& reason);
  bool closed() const { return closed_; }
  /// Whether the server has ended the connection with "too_many_pings".
  bool has_pinged_too_often() const { return has_pinged_too_often_; }

  void OnRead(size_t size, bool broken) final;
  void OnWritable() final;
  void OnTurnEnd() final;

 protected:
  Http2Client(Loop& loop, std::unique_ptr<ByteStream> stream, const Options& options);

  // Callbacks for subclasses. Each may close the connection.
  virtual bool HasStreams() const = 0;
  virtual void OnSettings() {}
  virtual void OnGoAway() = 0;
  /// All available output was written, or the socket is full (`blocked`).
  virtual void OnFlushed(bool blocked) = 0;
  /// Ends all streams. nghttp2 may still access the streams until the connection is destroyed.
  virtual void OnClosed(const absl::Status& reason) = 0;
  /// Returns the status for a failed read. `why` is empty if the byte stream gave no reason.
  virtual absl::Status ReadError(std::string_view why, bool broken) const = 0;

  /// Returns false if the connection accepts no more streams. `stream` is borrowed until OnClose.
  bool Open(Stream* stream, const nghttp2_nv* headers, size_t count, bool has_body);
  /// Returns null for an unknown stream, or if the connection is closed.
  Stream* Find(int32_t id) const;
  void Reset(Stream* stream, uint32_t http2_error);
  /// Call when more of the request is ready to send.
  void SendMore(Stream* stream);
  /// Returns the withheld flow-control credit to the server.
  void TakeAgain(Stream* stream);
  void WantFlush();

  Loop& loop() const { return loop_; }
  nghttp2_session* session() const { return session_; }

 private:
  struct Callbacks;

  void OnFrame(const nghttp2_frame& frame);
  void OnData(int32_t id, std::string_view data);
  void Flush();
  void Arm(MonotonicTime when);
  void OnTimer();

  Loop& loop_;
  const std::unique_ptr<ByteStream> stream_;
  const Options options_;
  nghttp2_session* session_ = nullptr;
  const std::unique_ptr<char[]> buffer_;
  Http2Output output_;
  bool flush_wanted_ = false;
  bool write_blocked_ = false;
  bool closed_ = false;
  MonotonicTime last_input_{};              // kept while there is a timer
  std::optional<MonotonicTime> ping_sent_;  // reset by any input
  MonotonicTime next_ping_{};               // the earliest time; reset by response data
  bool has_pinged_too_often_ = false;
  Executor::TimerId timer_ = 0;
};

}  // namespace kvorum::http
