#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "http/client/exchange.h"
#include "http/client/http2_client.h"
#include "http/io/byte_stream.h"

namespace kvorum::http {

/// Many exchanges at a time over one HTTP/2 connection, each a stream. On its loop only.
///
/// What the server did not process (it refused the stream, or went away before) is displaced; what it may
/// have processed is broken.
class Http2ClientConnection final : public ExchangeConnection, public Http2Client {
 public:
  /// `on_unusable` is called once: no more exchanges may begin, and it closes when those under way ended.
  Http2ClientConnection(ClientPool* pool, std::unique_ptr<ByteStream> stream,
                        absl::AnyInvocable<void()> on_unusable);
  ~Http2ClientConnection() override;

  /// Another exchange may begin beside those under way.
  bool HasRoom() const;
  /// An exchange over it has been answered.
  bool answered() const { return answered_; }

  void Begin(std::shared_ptr<ClientExchange> exchange) override;
  void Leave(const ClientExchange* exchange) override;
  void Pause(const ClientExchange*) override {}  // the exchange knows, and the window is not given back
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

  absl::AnyInvocable<void()> on_unusable_;  // empty once called
  std::vector<std::unique_ptr<Request>>
      requests_;                  // each open one; after Close, which nghttp2 may still look at
  std::vector<Request*> unsent_;  // of them: their exchanges wait to hear that the request left
  bool retired_ = false;
  bool answered_ = false;
};

}  // namespace kvorum::http
