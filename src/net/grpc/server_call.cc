#include "net/grpc/server_call.h"

#include "base/check.h"
#include "net/admission/client.h"
#include "net/grpc/metadata.h"

namespace kvorum::grpc {

namespace {

const http::Headers& ResponseHead() {
  static const http::Headers head{{"content-type", "application/grpc"}};
  return head;
}

const http::Headers& OkTrailers() {
  static const http::Headers trailers = StatusTrailers(absl::OkStatus());
  return trailers;
}

/// What is taken of a message source at a time, a little less than a whole number of pages for what stands
/// before it in memory.
constexpr size_t kPieceBytes = (64 << 10) - 64;
/// Less than this counts as a part of a stream's fixed cost, so that a lease renewal is never refused.
constexpr size_t kUncountedBytes = 1 << 10;
/// A source that holds more is paused while memory is scarce.
constexpr size_t kLargeSourceBytes = 64 << 10;

absl::Status DeadlineStatus() { return absl::DeadlineExceededError("context deadline exceeded"); }

}  // namespace

ServerCall::ServerCall(const ServerOptions& options, MethodKind kind, CallInfo info,
                       std::string_view encoding, http::ResponseWriter& writer, MonotonicTime began)
    : options_(options),
      kind_(kind),
      info_(std::move(info)),
      writer_(writer),
      reader_(options.max_receive_bytes, encoding),
      began_(began) {}

ServerCall::~ServerCall() {
  if (timer_ != 0) writer_.loop().CancelTimer(timer_);
  if (kept_ + held_ > 0) writer_.Keep(-static_cast<ptrdiff_t>(kept_ + held_));
}

void ServerCall::KeepAccount() {
  if (mid_message()) WatchDeadline();  // the rest may never come
  size_t kept = reader_.kept();
  if (client_ != nullptr) kept = kept + request_bytes_ < kUncountedBytes ? 0 : kept + request_bytes_;
  if (kept != kept_ && !writer_.Keep(static_cast<ptrdiff_t>(kept) - static_cast<ptrdiff_t>(kept_))) {
    return Break(Overloaded());
  }
  kept_ = kept;
  if (mid_message()) writer_.ExpectInput(reader_.missing());
}

bool ServerCall::Hold(size_t bytes) {
  if (bytes == held_ || client_ == nullptr) return true;
  if (!writer_.Keep(static_cast<ptrdiff_t>(bytes) - static_cast<ptrdiff_t>(held_))) return false;
  held_ = bytes;
  return true;
}

absl::Status ServerCall::Overloaded() {
  if (client_ == nullptr) {
    return absl::ResourceExhaustedError("grpc: too many bytes of incomplete messages on this connection");
  }
  client_->CountRefusal();
  return admission::OverloadError();
}

void ServerCall::OnData(std::string_view data) {
  if (over_) return;
  absl::Status status = reader_.Feed(data, [this](std::string_view message) {
    ++messages_received_;
    bytes_received_ += message.size();
    return TakeMessage(message) && !over_;
  });
  if (over_) return;
  if (!status.ok()) return Break(status);
  KeepAccount();
}

void ServerCall::OnAbort() {
  if (over_) return;
  over_ = true;
  Account(absl::StatusCode::kCancelled);
  OnCancelled();
}

void ServerCall::WatchDeadline() {
  if (!info_.deadline || over_ || timer_ != 0) return;
  timer_ = writer_.loop().PostAt(*info_.deadline, [this] {
    timer_ = 0;
    Break(DeadlineStatus());
  });
}

void ServerCall::SendHeadOnce() {
  if (std::exchange(head_sent_, true)) return;
  writer_.SendHead(200, ResponseHead());
}

void ServerCall::EndWith(const absl::Status& status) {
  if (std::exchange(over_, true)) return;
  if (timer_ != 0) writer_.loop().CancelTimer(std::exchange(timer_, 0));
  Hold(0);
  if (absl::IsDeadlineExceeded(status) && mid_response()) {
    // All clients take this for DeadlineExceeded, but most take trailers behind half a message for Internal.
    writer_.Abort(http::kHttp2Cancel);
  } else if (mid_response() && is_repeatable() && info_.Find("x-forwarded-for") == nullptr) {
    // Clients take this for Unavailable, and repeat the call. An HTTP proxy would do so too, although it has
    // forwarded a part of the response.
    writer_.Abort(http::kHttp2RefusedStream);
  } else if (head_sent_ && status.ok()) {
    writer_.End(OkTrailers());
  } else if (head_sent_) {
    writer_.End(StatusTrailers(status));
  } else {
    http::Headers head = ResponseHead();
    for (auto& trailer : StatusTrailers(status)) head.push_back(std::move(trailer));
    if (status.code() == absl::StatusCode::kUnimplemented) head.emplace_back("grpc-accept-encoding", "gzip");
    writer_.SendOnlyHead(200, head);
  }
  Account(status.code());
}

void ServerCall::Break(const absl::Status& status) {
  if (over_) return;
  EndWith(status);
  OnCancelled();
}

void ServerCall::Account(absl::StatusCode code) {
  if (!options_.finished) return;
  options_.finished({.info = info_for_account(),
                     .kind = kind_,
                     .code = code,
                     .duration = writer_.loop().clock().Now() - began_,
                     .messages_received = messages_received_,
                     .messages_sent = messages_sent_,
                     .bytes_received = bytes_received_,
                     .bytes_sent = bytes_sent_});
}

namespace {

class UnaryExchange;

/// What the implementation of a unary method holds. May outlive the exchange, which then is null.
class UnaryCallImpl final : public UnaryCall {
 public:
  UnaryCallImpl(UnaryExchange* exchange, http::Loop& loop, CallInfo info, std::string request)
      : exchange_(exchange), loop_(loop), info_(std::move(info)), request_(std::move(request)) {}
  ~UnaryCallImpl() override;

  const CallInfo& info() const override { return info_; }
  http::Loop& loop() override { return loop_; }
  std::string_view request() const override { return request_; }
  bool Reserve(size_t bytes) override;
  void Reply(Payload response) override;
  void Reply(size_t size, absl::FunctionRef<void(char* out)> fill) override;
  void Reply(std::unique_ptr<MessageSource> source) override;
  void Fail(const absl::Status& status) override;
  bool cancelled() const override { return cancelled_; }
  void OnCancel(absl::AnyInvocable<void()> callback) override { on_cancel_ = std::move(callback); }

  void Cancel() {
    exchange_ = nullptr;
    cancelled_ = true;
    if (on_cancel_) std::exchange(on_cancel_, nullptr)();
  }

 private:
  /// The exchange, for the one answer; null when there is nobody to answer.
  UnaryExchange* TakeExchange();

  UnaryExchange* exchange_;
  http::Loop& loop_;
  const CallInfo info_;
  const std::string request_;
  bool cancelled_ = false;
  bool answered_ = false;
  absl::AnyInvocable<void()> on_cancel_;
};

class UnaryExchange final : public ServerCall {
 public:
  UnaryExchange(const ServerOptions& options, const UnaryMethod& method, CallInfo info,
                std::string_view encoding, http::ResponseWriter& writer, MonotonicTime began)
      : ServerCall(options, MethodKind::kUnary, std::move(info), encoding, writer, began), method_(method) {}

  ~UnaryExchange() override {
    if (call_ != nullptr) call_->Cancel();
    DropSource();
  }

  void OnEnd() override {
    if (over()) return;
    if (mid_message()) return Break(absl::UnknownError("unexpected EOF"));
    if (messages_received_ == 0) {
      return Break(absl::InternalError(
          "cardinality violation: received no request message from non-client-streaming RPC"));
    }
    deadline_ = info_.deadline;
    auto call = std::make_unique<UnaryCallImpl>(this, writer_.loop(), std::move(info_), std::move(request_));
    call_ = call.get();
    method_(std::move(call));
    if (over()) return;
    info_.deadline = deadline_;
    WatchDeadline();
  }

  bool Reserve(size_t bytes) { return Hold(held() + bytes); }

  void Answer(Payload response) {
    CountSent(response.size());
    SendHeadOnce();
    SendMessage(writer_, std::move(response));
    EndWith(absl::OkStatus());
    call_ = nullptr;
  }

  void Answer(size_t size, absl::FunctionRef<void(char* out)> fill) {
    CountSent(size);
    SendHeadOnce();
    writer_.Send(Bytes::Write(kPrefixBytes + size, [&](BufferWriter& out) {
      WritePrefix(out, size);
      fill(out.Take(size).data());
    }));
    EndWith(absl::OkStatus());
    call_ = nullptr;
  }

  void Answer(std::unique_ptr<MessageSource> source) {
    KVORUM_CHECK(source->size() <= INT32_MAX, "a message of {} bytes", source->size());
    info_ = call_->info();
    call_ = nullptr;
    source_ = std::move(source);
    left_ = kPrefixBytes + source_->size();
    is_repeatable_ = source_->is_repeatable();
    CountSent(source_->size());
    Pump();
    if (source_ != nullptr) PauseLater();
  }

  void Fail(const absl::Status& status) {
    EndWith(status);
    call_ = nullptr;
  }

  void OnWritable() override { Pump(); }

 protected:
  bool TakeMessage(std::string_view message) override {
    if (messages_received_ > 1) {
      Break(absl::InternalError(
          "cardinality violation: received multiple request messages for non-client-streaming RPC"));
      return false;
    }
    request_ = message;
    request_bytes_ = message.size();
    return true;
  }

  void OnCancelled() override {
    if (call_ != nullptr) std::exchange(call_, nullptr)->Cancel();
    DropSource();
  }

  bool mid_response() const override { return is_begun_ && left_ > 0; }
  bool is_repeatable() const override { return is_repeatable_; }
  const CallInfo& info_for_account() const override;

 private:
  /// Sends what there is of the source while there is room.
  void Pump() {
    while (source_ != nullptr) {
      const size_t room = writer_.Room();
      if (room == 0) return AccountForSource();
      const absl::Status status = SendPiece(room);
      if (!status.ok() || left_ == 0) EndSource(status);
    }
  }

  void AccountForSource() {
    const size_t bytes = source_->held_bytes();
    if (bytes < kUncountedBytes) return void(Hold(0));
    const admission::Client* const client = info_.client();
    const bool scarce = client != nullptr && client->admission().scarce();
    if ((scarce && bytes > kLargeSourceBytes && bytes > held()) || !Hold(bytes)) PauseSource();
  }

  void PauseSource() {
    if (const absl::Status status = source_->Pause(); !status.ok()) return EndSource(status);
    const size_t bytes = source_->held_bytes();
    if (!Hold(bytes < kUncountedBytes ? 0 : bytes)) EndSource(Overloaded());
  }

  void PauseLater() {
    patience_ = writer_.loop().PostAfter(MessageSource::kPatience, [this] {
      PauseLater();
      PauseSource();
    });
  }

  void EndSource(const absl::Status& status) {
    DropSource();
    EndWith(status);
  }

  absl::Status SendPiece(size_t room) {
    const size_t size = std::min({left_, kPieceBytes, std::max(room, kUncountedBytes)});
    absl::Status status;
    Bytes piece = Bytes::Write(size, [&](BufferWriter& out) {
      if (left_ == kPrefixBytes + source_->size()) WritePrefix(out, source_->size());
      const std::span<char> content = out.Take(out.room());
      status = source_->Fill(content.data(), content.size());
    });
    if (!status.ok()) return status;
    left_ -= size;
    is_begun_ = true;
    SendHeadOnce();
    writer_.Send(std::move(piece));
    return status;
  }

  void DropSource() {
    source_.reset();
    if (patience_ != 0) writer_.loop().CancelTimer(std::exchange(patience_, 0));
  }

  void CountSent(size_t size) {
    ++messages_sent_;
    bytes_sent_ += size;
  }

  const UnaryMethod& method_;
  UnaryCallImpl* call_ = nullptr;  // while it is being answered
  std::string request_;
  std::optional<MonotonicTime> deadline_;
  std::unique_ptr<MessageSource> source_;  // while the response is being sent
  size_t left_ = 0;                        // of it, with its prefix
  bool is_begun_ = false;
  bool is_repeatable_ = false;
  Executor::TimerId patience_ = 0;
};

const CallInfo& UnaryExchange::info_for_account() const { return call_ != nullptr ? call_->info() : info_; }

UnaryCallImpl::~UnaryCallImpl() {
  if (UnaryExchange* exchange = TakeExchange())
    exchange->Fail(absl::InternalError("the call was not answered"));
}

UnaryExchange* UnaryCallImpl::TakeExchange() { return std::exchange(exchange_, nullptr); }

bool UnaryCallImpl::Reserve(size_t bytes) { return exchange_ == nullptr || exchange_->Reserve(bytes); }

void UnaryCallImpl::Reply(Payload response) {
  KVORUM_CHECK(!std::exchange(answered_, true), "a second answer to {}", info_.method);
  if (UnaryExchange* exchange = TakeExchange()) exchange->Answer(std::move(response));
}

void UnaryCallImpl::Reply(size_t size, absl::FunctionRef<void(char* out)> fill) {
  KVORUM_CHECK(!std::exchange(answered_, true), "a second answer to {}", info_.method);
  if (UnaryExchange* exchange = TakeExchange()) exchange->Answer(size, fill);
}

void UnaryCallImpl::Reply(std::unique_ptr<MessageSource> source) {
  KVORUM_CHECK(!std::exchange(answered_, true), "a second answer to {}", info_.method);
  if (UnaryExchange* exchange = TakeExchange()) exchange->Answer(std::move(source));
}

void UnaryCallImpl::Fail(const absl::Status& status) {
  KVORUM_CHECK(!status.ok(), "a failure that is none");
  KVORUM_CHECK(!std::exchange(answered_, true), "a second answer to {}", info_.method);
  if (UnaryExchange* exchange = TakeExchange()) exchange->Fail(status);
}

class StreamExchange final : public ServerCall, public StreamWriter {
 public:
  StreamExchange(const ServerOptions& options, MethodKind kind, CallInfo info, std::string_view encoding,
                 http::ResponseWriter& writer, MonotonicTime began)
      : ServerCall(options, kind, std::move(info), encoding, writer, began) {}

  ~StreamExchange() override { handler_.reset(); }

  void Begin(const StreamMethod& method) {
    handler_ = method(*this);
    KVORUM_CHECK(handler_ != nullptr, "{} gave no handler", info_.method);
    WatchDeadline();
  }

  const CallInfo& info() const override { return info_; }
  http::Loop& loop() override { return writer_.loop(); }
  size_t buffered() const override { return writer_.buffered(); }
  size_t Room() override { return over() ? 0 : writer_.Room(); }
  bool Keep(ptrdiff_t bytes) override { return over() || Hold(held() + static_cast<size_t>(bytes)); }

  void Send(Payload message) override {
    if (over()) return;
    ++messages_sent_;
    bytes_sent_ += message.size();
    SendHeadOnce();
    SendMessage(writer_, std::move(message));
  }

  void BeginMessage(std::string_view head, size_t more_bytes) override {
    if (over()) return;
    const size_t size = head.size() + more_bytes;
    KVORUM_CHECK(left_ == 0 && size <= INT32_MAX, "a message of {} bytes, with {} left of the last", size,
                 left_);
    ++messages_sent_;
    bytes_sent_ += size;
    left_ = more_bytes;
    SendHeadOnce();
    writer_.Send(Bytes::Write(kPrefixBytes + head.size(), [&](BufferWriter& out) {
      WritePrefix(out, size);
      out.Append(head);
    }));
  }

  void ContinueMessage(Bytes piece) override {
    if (over()) return;
    KVORUM_CHECK(piece.size() <= left_, "a piece of {} bytes, with {} left", piece.size(), left_);
    left_ -= piece.size();
    writer_.Send(std::move(piece));
  }

  void Finish(const absl::Status& status) override { EndWith(status); }

  void OnEnd() override {
    if (over()) return;
    if (mid_message()) return Break(absl::UnknownError("unexpected EOF"));
    if (kind_ == MethodKind::kServerStream && messages_received_ == 0) {
      return Break(absl::InternalError(
          "cardinality violation: received no request message from non-client-streaming RPC"));
    }
    handler_->OnHalfClose();
  }

  void OnWritable() override {
    if (!over()) handler_->OnWritable();
  }

 protected:
  bool TakeMessage(std::string_view message) override {
    if (kind_ == MethodKind::kServerStream && messages_received_ > 1) {
      Break(absl::InternalError(
          "cardinality violation: received multiple request messages for non-client-streaming RPC"));
      return false;
    }
    handler_->OnMessage(message);
    return true;
  }

  void OnCancelled() override {
    if (handler_ != nullptr) handler_->OnCancel();
  }

  bool mid_response() const override { return left_ > 0; }
  bool is_repeatable() const override { return true; }

 private:
  size_t left_ = 0;  // of the message that has been begun
  std::unique_ptr<StreamHandler> handler_;
};

}  // namespace

std::unique_ptr<http::RequestSink> StartUnaryCall(const ServerOptions& options, const UnaryMethod& method,
                                                  CallInfo info, std::string_view encoding,
                                                  http::ResponseWriter& writer, MonotonicTime began) {
  return std::make_unique<UnaryExchange>(options, method, std::move(info), encoding, writer, began);
}

std::unique_ptr<http::RequestSink> StartStreamCall(const ServerOptions& options, MethodKind kind,
                                                   const StreamMethod& method, CallInfo info,
                                                   std::string_view encoding, http::ResponseWriter& writer,
                                                   MonotonicTime began) {
  auto call = std::make_unique<StreamExchange>(options, kind, std::move(info), encoding, writer, began);
  call->Begin(method);
  return call;
}

}  // namespace kvorum::grpc
