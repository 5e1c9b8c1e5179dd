#pragma once

#include <memory>
#include <string>
#include <vector>

#include "net/grpc/client.h"
#include "net/grpc/framing.h"
#include "net/http/client/http2_client.h"
#include "net/http/http2/stream.h"
#include "net/http/io/byte_stream.h"

namespace kvorum::grpc {

/// An HTTP/2 connection to a gRPC server, with a call on each stream. On its loop only; shared between its
/// ClientConnection, the handles of its streams and the I/O under way.
class ClientCore final : public http::Http2Client {
 public:
  ClientCore(http::Loop& loop, std::unique_ptr<http::ByteStream> stream, std::string authority,
             const ConnectionLimits& limits, std::string_view scheme = "http");
  ~ClientCore() override;

  /// Why it was closed; OK before.
  const absl::Status& close_reason() const { return close_reason_; }

  bool usable() const;
  void CloseWhenIdle();
  void OnReady(absl::AnyInvocable<void()> callback);
  void OnUnusable(absl::AnyInvocable<void()> callback) { on_unusable_ = std::move(callback); }

  ClientConnection::CallId Unary(std::string_view method, std::string_view request,
                                 ClientConnection::UnaryDone done, const http::Headers& metadata,
                                 MonotonicTime deadline, size_t max_response_bytes);
  void CancelUnary(ClientConnection::CallId id);
  void UnaryInPieces(std::string_view method, std::string_view request, ClientConnection::UnaryPiece on_piece,
                     ClientConnection::UnaryDone done);
  std::unique_ptr<ClientConnection::Stream> OpenStream(std::string_view method,
                                                       ClientConnection::StreamCallbacks callbacks,
                                                       const http::Headers& metadata, MonotonicTime deadline);

 private:
  struct ClientCall;
  class Handle;

  bool HasStreams() const override { return calls_ != nullptr; }
  void OnSettings() override;
  void OnGoAway() override { TellUnusable(); }
  void OnFlushed(bool blocked) override;
  void OnClosed(const absl::Status& reason) override;
  absl::Status ReadError(std::string_view why, bool broken) const override;

  /// Null where the stream could not be opened; `call` is then untouched.
  bool Submit(std::string_view method, std::unique_ptr<ClientCall>* call, const http::Headers& metadata,
              MonotonicTime deadline);
  ClientConnection::CallId StartUnary(std::string_view method, std::string_view request,
                                      std::unique_ptr<ClientCall> call, const http::Headers& metadata,
                                      MonotonicTime deadline);
  ClientCall* FindCall(ClientConnection::CallId id) const;
  static void Queue(ClientCall* call, std::string_view message);
  void Cancel(ClientCall* call);
  void Remove(ClientCall* call);
  void SetTimer(ClientCall* call, MonotonicTime deadline);
  void OnDeadline(ClientCall* call);
  void TellUnusable();
  void FinishLater(ClientCall* call, absl::Status status);
  void OnCallEnd(ClientCall* call, uint32_t http2_error);

  const std::string authority_;
  const std::string_view scheme_;
  const ConnectionLimits limits_;
  ClientCall* calls_ = nullptr;                            // a list of every open one
  std::vector<std::unique_ptr<ClientCall>> closed_calls_;  // ended by Close; nghttp2 may still look at them
  absl::Status close_reason_;
  bool close_when_idle_ = false;
  bool ready_ = false;  // the server's SETTINGS came
  absl::AnyInvocable<void()> on_ready_;
  absl::AnyInvocable<void()> on_unusable_;
  std::vector<ClientCall*> writable_;  // due for on_writable
};

}  // namespace kvorum::grpc
