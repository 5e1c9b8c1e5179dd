#include "net/grpc/client_core.h"

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "fmt/format.h"
#include "net/grpc/metadata.h"
#include "net/http/client/nghttp2_text.h"
#include "net/http/text.h"

namespace kvorum::grpc {

namespace {

constexpr int32_t kConnectionWindow = 256 << 20;
constexpr size_t kHighWater = http::ResponseWriter::kHighWater;
constexpr char kUntouched[] = "kvorum/untouched";

using http::HeaderOf;
using http::TextOf;

/// Where there is no grpc-status (gRPC's http-grpc-status-mapping).
absl::StatusCode CodeOfHttpStatus(std::string_view status) {
  if (status == "400") return absl::StatusCode::kInternal;
  if (status == "401") return absl::StatusCode::kUnauthenticated;
  if (status == "403") return absl::StatusCode::kPermissionDenied;
  if (status == "404") return absl::StatusCode::kUnimplemented;
  if (status == "429" || status == "502" || status == "503" || status == "504") {
    return absl::StatusCode::kUnavailable;
  }
  return absl::StatusCode::kUnknown;
}

absl::StatusCode CodeOfReset(uint32_t error_code) {
  switch (error_code) {
    case NGHTTP2_REFUSED_STREAM:
      return absl::StatusCode::kUnavailable;
    case NGHTTP2_CANCEL:
      return absl::StatusCode::kCancelled;
    case NGHTTP2_ENHANCE_YOUR_CALM:
      return absl::StatusCode::kResourceExhausted;
    case NGHTTP2_INADEQUATE_SECURITY:
      return absl::StatusCode::kPermissionDenied;
    default:
      return absl::StatusCode::kInternal;
  }
}

absl::Status Untouched(absl::Status status) {
  status.SetPayload(kUntouched, absl::Cord());
  return status;
}

absl::Status TooLarge(size_t size, size_t limit) {
  return absl::ResourceExhaustedError(
      fmt::format("grpc: trying to send message larger than max ({} vs. {})", size, limit));
}

/// Passes the one message of a response on as it comes.
class PieceReader {
 public:
  absl::Status Feed(std::string_view data, ClientConnection::UnaryPiece& on_piece) {
    while (have_ < kPrefixBytes && !data.empty()) {
      prefix_[have_++] = data.front();
      data.remove_prefix(1);
      if (have_ < kPrefixBytes) continue;
      if (prefix_[0] != 0) return absl::InternalError("a compressed response that is wanted in pieces");
      left_ = ReadMessageSize(std::string_view(prefix_));
    }
    if (data.size() > left_) return absl::InternalError("more than one message in response");
    left_ -= data.size();
    if (!data.empty()) on_piece(data);
    return absl::OkStatus();
  }
  bool complete() const { return have_ == kPrefixBytes && left_ == 0; }

 private:
  std::array<char, kPrefixBytes> prefix_;
  size_t have_ = 0;
  size_t left_ = 0;
};

}  // namespace

bool IsUntouched(const absl::Status& status) { return status.GetPayload(kUntouched).has_value(); }

struct ClientCore::ClientCall final : Stream {
  ClientCall(ClientCore* its_core, ClientConnection::UnaryDone done)
      : core(*its_core), max_receive_bytes(core.limits_.max_receive_bytes), unary_done(std::move(done)) {}
  ClientCall(ClientCore* its_core, ClientConnection::StreamCallbacks callbacks)
      : core(*its_core),
        is_stream(true),
        max_receive_bytes(core.limits_.max_receive_bytes),
        stream_callbacks(std::move(callbacks)) {}

  size_t Unsent(bool* last) const override {
    *last = half_closed;
    return queue.size();
  }
  void Take(http::OutputQueue* out, size_t size) override;
  bool OnHeader(std::string_view name, std::string_view value) override;
  void OnHeadersEnd(bool last) override;
  void OnData(std::string_view data) override;
  bool paused() const override { return held_back && !cancelled; }
  void OnNotSent(int nghttp2_error) override {
    broken = absl::UnavailableError(nghttp2_strerror(nghttp2_error));
  }
  void OnClose(uint32_t http2_error) override { core.OnCallEnd(this, http2_error); }

  bool wants_fields() const { return stream_callbacks.on_head || stream_callbacks.on_trailers; }
  absl::Status Result(uint32_t http2_error) const;
  void Finish(const absl::Status& status) {
    if (std::exchange(cancelled, true)) return;
    if (is_stream) {
      stream_callbacks.on_end(status);
    } else if (status.ok()) {
      unary_done(status, response);
    } else {
      // A method begins with its message.
      unary_done(message_left ? status : Untouched(status), {});
    }
  }

  ClientCore& core;
  const bool is_stream = false;
  bool half_closed = false;  // no more requests
  bool message_left = false;
  bool cancelled = false;  // nobody is to be told anything
  bool has_response = false;
  bool held_back = false;        // the user takes nothing for now
  bool over_high_water = false;  // of the queue
  bool writable_due = false;     // in the list for on_writable
  size_t max_receive_bytes;
  MonotonicTime deadline = MonotonicTime::max();
  Executor::TimerId timer = 0;  // of the deadline
  ClientCall* previous = nullptr;
  ClientCall* next = nullptr;
  Handle* handle = nullptr;  // of a stream, while its user has it
  ClientConnection::UnaryDone unary_done;
  ClientConnection::StreamCallbacks stream_callbacks;
  http::BytesQueue queue;
  MessageReader reader{max_receive_bytes, ""};
  std::string response;                   // of a unary call
  ClientConnection::UnaryPiece on_piece;  // of one whose response comes in pieces
  PieceReader pieces;
  std::string http_status;
  std::string grpc_status;
  std::string grpc_message;
  http::Headers fields;  // of the head or the trailers that are coming, for those who want them
  absl::Status broken;   // by what the server sent
};

void ClientCore::ClientCall::Take(http::OutputQueue* out, size_t size) {
  queue.PopInto(out, size);
  message_left = true;
  if (!over_high_water || queue.size() >= kHighWater / 2) return;
  over_high_water = false;
  if (stream_callbacks.on_writable && !std::exchange(writable_due, true)) core.writable_.push_back(this);
}

bool ClientCore::ClientCall::OnHeader(std::string_view name, std::string_view value) {
  if (name == "grpc-status") {
    grpc_status = value;
  } else if (name == "grpc-message") {
    grpc_message = value;
  } else if (name == ":status") {
    http_status = value;
  } else if (name == "grpc-encoding") {
    reader = MessageReader(max_receive_bytes, value);
  }
  if (wants_fields() && name[0] != ':') fields.emplace_back(name, value);
  return true;
}

void ClientCore::ClientCall::OnHeadersEnd(bool last) {
  if (cancelled || !wants_fields()) return;
  http::HeaderViews views;
  for (const auto& [name, value] : fields) views.emplace_back(name, value);
  if (last) {
    if (stream_callbacks.on_trailers && !grpc_status.empty()) stream_callbacks.on_trailers(views);
  } else if (stream_callbacks.on_head && http_status == "200") {
    stream_callbacks.on_head(views);
  }
  fields.clear();
}

void ClientCore::ClientCall::OnData(std::string_view data) {
  if (cancelled || !broken.ok() || http_status != "200") return;
  if (stream_callbacks.as_bytes) {
    stream_callbacks.on_message(data);
  } else if (on_piece) {
    broken = pieces.Feed(data, on_piece);
  } else {
    broken = reader.Feed(data, [this](std::string_view message) {
      if (is_stream) {
        stream_callbacks.on_message(message);
      } else {
        has_response = true;
        response = message;
      }
      return !cancelled;
    });
  }
  if (!broken.ok()) core.Reset(this, NGHTTP2_CANCEL);
}

absl::Status ClientCore::ClientCall::Result(uint32_t http2_error) const {
  if (!broken.ok()) return broken;
  uint64_t code;
  if (http::ParseDecimal(grpc_status, &code)) {
    if (code == 0 && !is_stream && !has_response && !pieces.complete())
      return absl::InternalError("a response without a message");
    return MakeStatus(static_cast<absl::StatusCode>(code), DecodeStatusMessage(grpc_message));
  }
  if (http2_error != NGHTTP2_NO_ERROR) {
    absl::Status reset = MakeStatus(CodeOfReset(http2_error),
                                    fmt::format("stream terminated by RST_STREAM with error code: {}",
                                                nghttp2_http2_strerror(http2_error)));
    return http2_error == NGHTTP2_REFUSED_STREAM ? Untouched(std::move(reset)) : reset;
  }
  if (!http_status.empty() && http_status != "200") {
    return MakeStatus(CodeOfHttpStatus(http_status),
                      fmt::format("unexpected HTTP status code received from server: {}", http_status));
  }
  return absl::InternalError("server closed the stream without sending trailers");
}

/// What the user of a stream holds.
class ClientCore::Handle final : public ClientConnection::Stream {
 public:
  Handle(std::shared_ptr<ClientCore> core, ClientCall* call) : core_(std::move(core)), call_(call) {}
  ~Handle() override {
    if (call_ == nullptr) return;
    call_->handle = nullptr;
    core_->Cancel(call_);
  }
  void Send(std::string_view message) override {
    if (call_ == nullptr || call_->half_closed) return;
    if (!call_->stream_callbacks.as_bytes && message.size() > core_->limits_.max_send_bytes) {
      call_->half_closed = true;
      return core_->FinishLater(call_, TooLarge(message.size(), core_->limits_.max_send_bytes));
    }
    Queue(call_, message);
    core_->SendMore(call_);
  }
  void HalfClose() override {
    if (call_ == nullptr) return;
    call_->half_closed = true;
    core_->SendMore(call_);
  }
  size_t buffered() const override { return call_ == nullptr ? 0 : call_->queue.size(); }
  void Pause() override {
    if (call_ != nullptr) call_->held_back = true;
  }
  void Resume() override {
    if (call_ != nullptr && std::exchange(call_->held_back, false)) core_->TakeAgain(call_);
  }
  void Forget() { call_ = nullptr; }

 private:
  const std::shared_ptr<ClientCore> core_;
  ClientCall* call_;  // null once it ended
};

ClientCore::ClientCore(http::Loop& loop, std::unique_ptr<http::ByteStream> stream, std::string authority,
                       const ConnectionLimits& limits, std::string_view scheme)
    : Http2Client(loop, std::move(stream),
                  {.stream_window = limits.stream_window,
                   .connection_window = kConnectionWindow,
                   // The server's limit counts once it is known; until then calls must not wait for a guess.
                   .early_streams = UINT32_MAX,
                   .ping_after = limits.keepalive_time,
                   .ping_timeout = limits.keepalive_timeout,
                   .min_ping_interval = limits.min_ping_interval,
                   .ping_when_idle = limits.keepalive_without_calls,
                   .silence_error = "keepalive ping failed to receive ACK within timeout"}),
      authority_(std::move(authority)),
      scheme_(scheme),
      limits_(limits) {}

ClientCore::~ClientCore() { Close(absl::UnavailableError("the connection was closed")); }

bool ClientCore::usable() const {
  return !closed() && !close_when_idle_ && nghttp2_session_check_request_allowed(session()) != 0;
}

void ClientCore::CloseWhenIdle() {
  close_when_idle_ = true;
  if (calls_ == nullptr) Close(absl::UnavailableError("the connection was closed"));
}

void ClientCore::OnReady(absl::AnyInvocable<void()> callback) {
  on_ready_ = std::move(callback);
  if (!ready_) return;
  loop().Post([this, self = shared_from_this()] {
    if (auto told = std::exchange(on_ready_, nullptr)) told();
  });
}

void ClientCore::OnSettings() {
  if (std::exchange(ready_, true)) return;
  if (auto told = std::exchange(on_ready_, nullptr)) told();
}

void ClientCore::TellUnusable() {
  if (auto callback = std::exchange(on_unusable_, nullptr)) callback();
}

void ClientCore::OnClosed(const absl::Status& reason) {
  close_reason_ = reason;
  TellUnusable();
  while (calls_ != nullptr) {
    ClientCall* call = calls_;
    Remove(call);
    closed_calls_.emplace_back(call);
    call->Finish(reason);
  }
}

absl::Status ClientCore::ReadError(std::string_view why, bool) const {
  return absl::UnavailableError(why.empty() ? "the server closed the connection"
                                            : fmt::format("error reading from server: {}", why));
}

void ClientCore::Remove(ClientCall* call) {
  if (call->timer != 0) loop().CancelTimer(std::exchange(call->timer, 0));
  if (call->writable_due) std::erase(writable_, call);
  if (call->handle != nullptr) call->handle->Forget();
  call->handle = nullptr;
  if (call->previous != nullptr) call->previous->next = call->next;
  if (call->next != nullptr) call->next->previous = call->previous;
  if (calls_ == call) calls_ = call->next;
}

bool ClientCore::Submit(std::string_view method, std::unique_ptr<ClientCall>* call,
                        const http::Headers& metadata, MonotonicTime deadline) {
  const bool as_bytes = (*call)->stream_callbacks.as_bytes;
  std::string timeout;
  absl::InlinedVector<nghttp2_nv, 12> list;
  list.push_back(HeaderOf(":method", "POST"));
  list.push_back(HeaderOf(":scheme", scheme_));
  list.push_back(HeaderOf(":path", method));
  list.push_back(HeaderOf(":authority", authority_));
  list.push_back(HeaderOf("te", "trailers"));
  if (!as_bytes) {
    list.push_back(HeaderOf("content-type", "application/grpc"));
    list.push_back(HeaderOf("user-agent", "grpc-kvorum/1"));
  }
  if (deadline != MonotonicTime::max()) {
    timeout = FormatTimeout(deadline - loop().clock().Now());
    list.push_back(HeaderOf("grpc-timeout", timeout));
  }
  std::vector<std::string> encoded;
  encoded.reserve(metadata.size());
  for (const auto& [name, value] : metadata) {
    if (!as_bytes && name.ends_with("-bin")) {
      encoded.push_back(EncodeBase64(value));
      list.push_back(HeaderOf(name, encoded.back()));
    } else {
      list.push_back(HeaderOf(name, value));
    }
  }
  if (!Open(call->get(), list.data(), list.size(), /*has_body=*/true)) return false;
  ClientCall* opened = call->release();
  opened->next = calls_;
  if (calls_ != nullptr) calls_->previous = opened;
  calls_ = opened;
  if (deadline != MonotonicTime::max()) SetTimer(opened, deadline);
  return true;
}

void ClientCore::SetTimer(ClientCall* call, MonotonicTime deadline) {
  call->deadline = deadline;
  call->timer = loop().PostAt(deadline, [this, call] { OnDeadline(call); });
}

void ClientCore::OnDeadline(ClientCall* call) {
  call->timer = 0;
  if (call->handle != nullptr) std::exchange(call->handle, nullptr)->Forget();
  Reset(call, NGHTTP2_CANCEL);
  call->Finish(absl::DeadlineExceededError("context deadline exceeded"));
}

ClientConnection::CallId ClientCore::Unary(std::string_view method, std::string_view request,
                                           ClientConnection::UnaryDone done, const http::Headers& metadata,
                                           MonotonicTime deadline, size_t max_response_bytes) {
  auto call = std::make_unique<ClientCall>(this, std::move(done));
  if (max_response_bytes < call->max_receive_bytes) {
    call->max_receive_bytes = max_response_bytes;
    call->reader = MessageReader(max_response_bytes, "");
  }
  return StartUnary(method, request, std::move(call), metadata, deadline);
}

ClientCore::ClientCall* ClientCore::FindCall(ClientConnection::CallId id) const {
  return static_cast<ClientCall*>(Find(id));
}

void ClientCore::CancelUnary(ClientConnection::CallId id) {
  ClientCall* call = FindCall(id);
  if (call != nullptr && !call->is_stream) Cancel(call);
}

void ClientCore::UnaryInPieces(std::string_view method, std::string_view request,
                               ClientConnection::UnaryPiece on_piece, ClientConnection::UnaryDone done) {
  auto call = std::make_unique<ClientCall>(this, std::move(done));
  call->on_piece = std::move(on_piece);
  StartUnary(method, request, std::move(call), {}, MonotonicTime::max());
}

ClientConnection::CallId ClientCore::StartUnary(std::string_view method, std::string_view request,
                                                std::unique_ptr<ClientCall> call,
                                                const http::Headers& metadata, MonotonicTime deadline) {
  if (request.size() > limits_.max_send_bytes) {
    loop().Post([call = std::move(call), status = TooLarge(request.size(), limits_.max_send_bytes)] {
      call->Finish(status);
    });
    return 0;
  }
  Queue(call.get(), request);
  call->half_closed = true;
  ClientCall* const opened = call.get();
  if (Submit(method, &call, metadata, deadline)) return opened->id();
  loop().Post([call = std::move(call)] { call->Finish(absl::UnavailableError("the connection is broken")); });
  return 0;
}

std::unique_ptr<ClientConnection::Stream> ClientCore::OpenStream(std::string_view method,
                                                                 ClientConnection::StreamCallbacks callbacks,
                                                                 const http::Headers& metadata,
                                                                 MonotonicTime deadline) {
  auto call = std::make_unique<ClientCall>(this, std::move(callbacks));
  auto handle =
      std::make_unique<Handle>(std::static_pointer_cast<ClientCore>(shared_from_this()), call.get());
  call->handle = handle.get();
  if (Submit(method, &call, metadata, deadline)) return handle;
  // Told later, unless the handle is gone by then.
  loop().Post([call = std::move(call)] {
    if (call->handle == nullptr) return;
    std::exchange(call->handle, nullptr)->Forget();
    call->Finish(absl::UnavailableError("the connection is broken"));
  });
  return handle;
}

void ClientCore::Queue(ClientCall* call, std::string_view message) {
  if (call->stream_callbacks.as_bytes) {
    call->queue.Push(Bytes::Copy(message));
  } else {
    call->queue.Push(Bytes::Write(kPrefixBytes + message.size(), [&](BufferWriter& out) {
      WritePrefix(out, message.size());
      out.Append(message);
    }));
  }
  if (call->queue.size() >= kHighWater) call->over_high_water = true;
}

void ClientCore::Cancel(ClientCall* call) {
  call->cancelled = true;
  if (call->timer != 0) loop().CancelTimer(std::exchange(call->timer, 0));
  if (call->id() != 0) Reset(call, NGHTTP2_CANCEL);
}

void ClientCore::FinishLater(ClientCall* call, absl::Status status) {
  if (closed() || call->id() == 0) return;
  loop().Post([this, self = shared_from_this(), id = call->id(), status = std::move(status)] {
    ClientCall* const found = FindCall(id);
    if (found == nullptr || found->cancelled) return;
    if (found->handle != nullptr) std::exchange(found->handle, nullptr)->Forget();
    Reset(found, NGHTTP2_CANCEL);
    found->Finish(status);
  });
}

void ClientCore::OnCallEnd(ClientCall* call, uint32_t http2_error) {
  const std::unique_ptr<ClientCall> ended(call);
  Remove(call);
  // The server ends a call at its deadline as well, and may be heard before the timer.
  const bool overdue = http2_error == NGHTTP2_CANCEL && call->deadline <= loop().clock().Now();
  call->Finish(overdue ? absl::DeadlineExceededError("context deadline exceeded")
                       : call->Result(http2_error));
  if (close_when_idle_ && calls_ == nullptr) Close(absl::UnavailableError("the connection was closed"));
}

void ClientCore::OnFlushed(bool blocked) {
  while (!blocked && !writable_.empty()) {
    ClientCall* call = writable_.back();
    writable_.pop_back();
    call->writable_due = false;
    if (!call->cancelled) call->stream_callbacks.on_writable();
  }
}

}  // namespace kvorum::grpc
