#include "api/gateway/websocket.h"

#include <openssl/sha.h>
#include <wslay/wslay.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/check.h"

namespace kvorum::api_gateway {
namespace {

constexpr std::string_view kBearer = "Bearer";

bool Has(const http::Request& request, std::string_view name, std::string_view wanted) {
  const std::string_view* const value = request.Find(name);
  if (value == nullptr) return false;
  const auto same = [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a + 32 : a) == b; };
  return std::search(value->begin(), value->end(), wanted.begin(), wanted.end(), same) != value->end();
}

/// The value of Sec-WebSocket-Accept (RFC 6455 §4.2.2).
std::string AcceptFor(std::string_view key) {
  const std::string text = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest);
  return absl::Base64Escape(absl::string_view(reinterpret_cast<const char*>(digest), sizeof digest));
}

/// The POST that the WebSocket stands for.
struct Post final : http::Request {
  explicit Post(const http::Request& outer) : outer(outer.shared_from_this()) {
    protocol = outer.protocol;
    method = "POST";
    path = outer.path;
    query = outer.query;
    authority = outer.authority;
    remote = outer.remote;
    secure = outer.secure;
    client = outer.client;
    common_name = outer.common_name;
    if (const std::string_view* subprotocols = outer.Find("sec-websocket-protocol")) {
      const size_t comma = subprotocols->find(',');
      if (subprotocols->starts_with(kBearer) && comma != std::string_view::npos) {
        const std::string_view token = subprotocols->substr(comma + 1);
        authorization =
            "Bearer " + std::string(token.substr(std::min(token.find_first_not_of(' '), token.size())));
      }
    }
    for (const auto& [name, value] : outer.headers) {
      const bool replaced = name == "authorization" && !authorization.empty();
      if (!replaced && name != "upgrade" && name != "connection") headers.emplace_back(name, value);
    }
    if (!authorization.empty()) headers.emplace_back("authorization", authorization);
  }

  std::string authorization;
  const std::shared_ptr<const http::Request> outer;  // owns the other strings
};

class WebSocket final : public http::RequestSink, private http::ResponseWriter {
 public:
  WebSocket(const http::Request& request, http::ResponseWriter& writer, size_t max_message_bytes,
            bool one_message)
      : writer_(writer), one_message_(one_message), request_(std::make_shared<Post>(request)) {
    static constexpr wslay_event_callbacks kCallbacks = {.recv_callback = &Receive,
                                                         .send_callback = &Write,
                                                         .genmask_callback = nullptr,
                                                         .on_frame_recv_start_callback = nullptr,
                                                         .on_frame_recv_chunk_callback = nullptr,
                                                         .on_frame_recv_end_callback = nullptr,
                                                         .on_msg_recv_callback = &OnMessage};
    KVORUM_CHECK(wslay_event_context_server_init(&frames_, &kCallbacks, this) == 0, "no memory");
    wslay_event_config_set_max_recv_msg_length(frames_, max_message_bytes);
  }
  ~WebSocket() override {
    if (sink_ != nullptr && !response_ended_) sink_->OnAbort();
    wslay_event_context_free(frames_);
  }

  void Begin(http::Handler& handler) { sink_ = handler.Start(*request_, *this); }

  void OnData(std::string_view data) override {
    if (closed_) return;
    input_ = data;
    receiving_ = true;
    const bool good = wslay_event_recv(frames_) == 0;
    receiving_ = false;
    Flush();
    // wslay reads no more after a Close, and after a frame that breaks the protocol (RFC 6455 §7.1.7).
    const bool closed = !good || wslay_event_want_read(frames_) == 0;
    if (closed || response_ended_) Finish();
  }
  void OnEnd() override {}
  void OnAbort() override {
    closed_ = true;
    if (!std::exchange(response_ended_, true)) sink_->OnAbort();
  }
  void OnWritable() override {
    if (!response_ended_) sink_->OnWritable();
  }
  void OnDrain() override {
    if (!response_ended_) sink_->OnDrain();
  }

 private:
  // wslay's callbacks; `user` is the WebSocket.

  static ssize_t Receive(wslay_event_context_ptr frames, uint8_t* buffer, size_t size, int, void* user) {
    std::string_view& input = static_cast<WebSocket*>(user)->input_;
    if (input.empty()) {
      wslay_event_set_error(frames, WSLAY_ERR_WOULDBLOCK);
      return -1;
    }
    const size_t taken = input.copy(reinterpret_cast<char*>(buffer), size);
    input.remove_prefix(taken);
    return static_cast<ssize_t>(taken);
  }
  static ssize_t Write(wslay_event_context_ptr, const uint8_t* data, size_t size, int, void* user) {
    static_cast<WebSocket*>(user)->writer_.Send(std::string_view(reinterpret_cast<const char*>(data), size));
    return static_cast<ssize_t>(size);
  }
  static void OnMessage(wslay_event_context_ptr, const wslay_event_on_msg_recv_arg* message, void* user) {
    auto* const self = static_cast<WebSocket*>(user);
    if (self->response_ended_ || self->body_complete_ || wslay_is_ctrl_frame(message->opcode)) return;
    self->body_complete_ = self->one_message_;
    std::string piece(reinterpret_cast<const char*>(message->msg), message->msg_length);
    piece += '\n';
    self->sink_->OnData(piece);
    if (self->body_complete_ && !self->response_ended_) self->sink_->OnEnd();
  }

  void Flush() {
    while (wslay_event_want_write(frames_) != 0 && wslay_event_send(frames_) == 0) {
    }
  }

  /// One frame of a long message (RFC 6455 §5.2). wslay would copy a whole message.
  void SendFragment(std::string_view text, bool is_last) {
    if (closed_) return;
    Flush();
    const int opcode = std::exchange(is_fragmented_, !is_last) ? WSLAY_CONTINUATION_FRAME : WSLAY_TEXT_FRAME;
    const int length_bytes = text.size() < 126 ? 0 : text.size() <= UINT16_MAX ? 2 : 8;
    std::string head(1, static_cast<char>((is_last ? 0x80 : 0) | opcode));
    head += static_cast<char>(length_bytes == 0 ? text.size() : length_bytes == 2 ? 126 : 127);
    for (int i = length_bytes; i-- > 0;) head += static_cast<char>(text.size() >> (8 * i));
    writer_.Send(std::string_view(head));
    writer_.Send(text);
  }

  void SendMessage(std::string_view text) {
    if (is_fragmented_) return SendFragment(text, /*is_last=*/true);
    if (closed_ || text.empty()) return;
    const wslay_event_msg message = {.opcode = WSLAY_TEXT_FRAME,
                                     .msg = reinterpret_cast<const uint8_t*>(text.data()),
                                     .msg_length = text.size()};
    wslay_event_queue_msg(frames_, &message);
    if (!receiving_) Flush();
  }

  /// Sends a Close frame and ends the response.
  void Finish() {
    if (std::exchange(closed_, true)) return;
    wslay_event_queue_close(frames_, WSLAY_CODE_NORMAL_CLOSURE, nullptr, 0);
    Flush();
    writer_.End();
  }

  void EndResponse() {
    if (std::exchange(response_ended_, true)) return;
    SendMessage(std::exchange(line_, {}));
    if (!receiving_) Finish();
  }

  // http::ResponseWriter, towards the POST.
  http::Loop& loop() override { return writer_.loop(); }
  void SendHead(int, const http::Headers&) override {}
  void SendOnlyHead(int, const http::Headers&) override { EndResponse(); }
  void Send(Bytes data) override {
    std::string_view rest = data.view();
    for (size_t end = rest.find('\n'); end != std::string_view::npos; end = rest.find('\n')) {
      line_ += rest.substr(0, end);
      rest.remove_prefix(end + 1);
      SendMessage(std::exchange(line_, {}));
    }
    line_ += rest;
    if (line_.size() >= kHighWater) SendFragment(std::exchange(line_, {}), /*is_last=*/false);
  }
  void End(const http::Headers&) override { EndResponse(); }
  void Abort(uint32_t) override { EndResponse(); }
  size_t buffered() const override { return writer_.buffered(); }
  size_t Room() override { return writer_.Room(); }
  void PauseInput() override { writer_.PauseInput(); }
  void ResumeInput() override { writer_.ResumeInput(); }
  bool Keep(ptrdiff_t bytes) override { return writer_.Keep(bytes); }

  http::ResponseWriter& writer_;
  const bool one_message_;
  const std::shared_ptr<const Post> request_;
  wslay_event_context_ptr frames_ = nullptr;
  std::string_view input_;      // while receiving_
  std::string line_;            // of the response, incomplete
  bool is_fragmented_ = false;  // a part of that line was sent
  bool receiving_ = false;
  bool body_complete_ = false;  // the request body is complete
  bool response_ended_ = false;
  bool closed_ = false;
  std::unique_ptr<http::RequestSink> sink_;  // last: uses this as its writer
};

}  // namespace

bool IsWebSocket(const http::Request& request) {
  return request.protocol == http::Protocol::kHttp1 && request.method == "GET" &&
         Has(request, "connection", "upgrade") && Has(request, "upgrade", "websocket");
}

std::unique_ptr<http::RequestSink> StartWebSocket(http::Handler& handler, const http::Request& request,
                                                  http::ResponseWriter& writer, size_t max_message_bytes,
                                                  bool one_message) {
  const std::string_view* const key = request.Find("sec-websocket-key");
  const std::string_view* const version = request.Find("sec-websocket-version");
  if (key == nullptr || key->empty() || version == nullptr || *version != "13") {
    writer.ReplyError(400, "a WebSocket request needs a Sec-WebSocket-Key and Sec-WebSocket-Version 13");
    return http::IgnoreBody();
  }
  http::Headers head = {{"upgrade", "websocket"}, {"sec-websocket-accept", AcceptFor(*key)}};
  if (const std::string_view* subprotocols = request.Find("sec-websocket-protocol");
      subprotocols != nullptr && subprotocols->starts_with(kBearer)) {
    head.emplace_back("sec-websocket-protocol", kBearer);
  }
  writer.SendHead(101, head);
  auto socket = std::make_unique<WebSocket>(request, writer, max_message_bytes, one_message);
  socket->Begin(handler);
  return socket;
}

}  // namespace kvorum::api_gateway
