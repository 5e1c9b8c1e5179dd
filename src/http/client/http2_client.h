#pragma once

#include <nghttp2/nghttp2.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "http/client/http2_output.h"
#include "http/io/byte_stream.h"

namespace kvorum::http {

/// The client's side of an HTTP/2 connection, on nghttp2: reading, writing at the end of a turn, flow
/// control, pings. What travels on its streams is for those who derive from it: exchanges
/// (Http2ClientConnection) and gRPC calls (grpc::ClientCore). On its loop only; shared between who made it,
/// the users of its streams and the I/O under way.
class Http2Client : public TurnEnd,
                    public ByteStream::User,
                    public std::enable_shared_from_this<Http2Client> {
 public:
  struct Options {
    uint32_t stream_window = 64 << 10;       ///< bytes that a server may send ahead, on one stream
    int32_t connection_window = 4 << 20;     ///< likewise, on all of them
    uint32_t header_limit = 0;               ///< bytes of one response's headers; 0: the server is told none
    uint32_t early_streams = 100;            ///< that may be opened before the server says how many
    std::chrono::nanoseconds ping_after{0};  ///< without a byte from the server; 0: never
    std::chrono::nanoseconds ping_timeout{0};
    bool ping_when_idle = false;
    std::chrono::nanoseconds idle_timeout{
        0};                          ///< without a stream; 0: never. REQUIRES: ping_after is given too
    std::string_view silence_error;  ///< why it closes where a ping is not answered
  };

  /// One request with its response.
  class Stream {
   public:
    virtual ~Stream() = default;
    int32_t id() const { return id_; }  ///< 0 before it was opened

   protected:
    friend class Http2Client;

    /// How many bytes of the request can leave. `last`: none follow them.
    virtual size_t Unsent(bool* last) const = 0;
    /// Moves the next `size` of them to `out`.
    virtual void Take(OutputQueue* out, size_t size) = 0;
    /// False refuses the response: the stream is reset.
    virtual bool OnHeader(std::string_view name, std::string_view value) = 0;
    /// The headers or trailers that came are complete. `last`: nothing follows them.
    virtual void OnHeadersEnd(bool last) = 0;
    virtual void OnData(std::string_view data) = 0;
    /// The response is complete.
    virtual void OnResponseEnd() {}
    /// Data that come now are not given back to the window before TakeAgain.
    virtual bool paused() const = 0;
    /// The request did not leave.
    virtual void OnNotSent(int nghttp2_error) = 0;
    /// Last call.
    virtual void OnClose(uint32_t http2_error) = 0;

   private:
    int32_t id_ = 0;
    size_t withheld_ = 0;    // taken while paused: of the stream's window, not yet given back
    bool deferred_ = false;  // nghttp2 waits for more of the request
    bool reset_ = false;
  };

  ~Http2Client() override;

  /// Once, first: greets the server.
  void Start();
  void Close(const absl::Status& reason);
  bool closed() const { return closed_; }

  void OnRead(size_t size, bool broken) final;
  void OnWritable() final;
  void OnTurnEnd() final;

 protected:
  Http2Client(Loop& loop, std::unique_ptr<ByteStream> stream, const Options& options);

  // What the connection tells. Each may close it.
  virtual bool HasStreams() const = 0;
  virtual void OnSettings() {}
  virtual void OnGoAway() = 0;
  /// What could leave has left, or the system takes no more for now.
  virtual void OnFlushed(bool blocked) = 0;
  /// Every stream ends with it; nghttp2 may look at them until the connection is destroyed.
  virtual void OnClosed(const absl::Status& reason) = 0;
  /// Why reading failed; `why` is empty where the stream does not know.
  virtual absl::Status ReadError(std::string_view why, bool broken) const = 0;

  /// False where the connection opens no more streams. The connection does not own the stream, which has to
  /// live until OnClose.
  bool Open(Stream* stream, const nghttp2_nv* headers, size_t count, bool has_body);
  /// Null where there is none, or the connection is closed.
  Stream* Find(int32_t id) const;
  void Reset(Stream* stream, uint32_t http2_error);
  /// More of the request can leave.
  void SendMore(Stream* stream);
  /// Gives back what was withheld.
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
  std::optional<MonotonicTime> ping_sent_;  // and nothing came since
  Executor::TimerId timer_ = 0;
};

}  // namespace kvorum::http
