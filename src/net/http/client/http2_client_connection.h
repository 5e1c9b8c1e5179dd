#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "net/http/client/exchange.h"
#include "net/http/client/http2_client.h"
#include "net/http/io/byte_stream.h"

namespace kvorum::http {

/// Multiplexes exchanges over one HTTP/2 connection, one stream each. On the loop only.
///
/// An exchange gets OnDisplaced if the server did not process the request (a refused stream, or an earlier
/// GOAWAY), and OnBroken if the server may have.
class Http2ClientConnection final : public ExchangeConnection, public Http2Client {
 public:
  /// `on_unusable` runs once, when no more exchanges may begin. The connection closes after the running
  /// exchanges.
  Http2ClientConnection(ClientPool* pool, std::unique_ptr<ByteStream> stream,
                        absl::AnyInvocable<void()> on_unusable);
  ~Http2ClientConnection() override;

  /// Whether another exchange may begin.
  bool HasRoom() const;
  /// Whether any exchange has received a complete response.
  bool answered() const { return answered_; }

  void Begin(std::shared_ptr<ClientExchange> exchange) override;
  void Leave(const ClientExchange* exchange) override;
  void Pause(const ClientExchange*) override {}  // Request::paused withholds the credit
  void Resume(const ClientExchange* exchange) override;

 private:
  struct Request;

  bool HasStreams() const override { return !requests_.empty(); }
  void OnGoAway() override;
  void OnFlushed(bool blocked) override;
  void OnClosed(const absl::Status& reason) override;
  absl::Status ReadError(std::string_view why, bool broken) const override;

  Request* FindOf(const ClientExchange* exchange) const;
  /// Takes no more exchanges.
  void Retire();
  void CloseIfDone();
  void OnRequestEnd(Request* request, uint32_t http2_error);

  absl::AnyInvocable<void()> on_unusable_;          // empty once called
  std::vector<std::unique_ptr<Request>> requests_;  // open streams; kept after Close for nghttp2
  std::vector<Request*> unsent_;                    // requests whose exchanges still await OnWritten
  bool retired_ = false;
  bool answered_ = false;
};

}  // namespace kvorum::http
