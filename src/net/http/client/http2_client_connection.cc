#include "net/http/client/http2_client_connection.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "fmt/format.h"
#include "net/http/client/nghttp2_text.h"
#include "net/http/http2/rules.h"
#include "net/http/text.h"

namespace kvorum::http {

namespace {

/// Concurrent streams, unless the server's limit is lower.
constexpr size_t kMaxStreams = 1024;
/// Bounds an unread response. A server can make the client hold kMaxStreams times this much.
constexpr int32_t kStreamWindow = 64 << 10;
constexpr int32_t kConnectionWindow = 4 << 20;
/// Per response, including interim responses and trailers.
constexpr size_t kHeaderLimit = 64 << 10;
constexpr size_t kUsualHeaders = 12;
constexpr int kMaxInterimResponses = 16;

}  // namespace

struct Http2ClientConnection::Request final : Stream {
  Request(Http2ClientConnection* owner, std::shared_ptr<ClientExchange> client_exchange)
      : connection(*owner), exchange(std::move(client_exchange)) {}

  size_t Unsent(bool* last) const override {
    *last = true;
    return exchange->request().body.size() - body_sent;
  }
  void Take(OutputQueue* out, size_t size) override {
    out->Append(std::string_view(exchange->request().body).substr(body_sent, size));
    body_sent += size;
  }
  bool OnHeader(std::string_view name, std::string_view value) override;
  void OnHeadersEnd(bool last) override;
  void OnData(std::string_view data) override;
  void OnResponseEnd() override;
  bool paused() const override { return !finished && exchange->paused(); }
  void OnNotSent(int) override { refused = true; }
  void OnClose(uint32_t http2_error) override { connection.OnRequestEnd(this, http2_error); }

  /// Rejects a malformed response.
  void Refuse(std::string_view why);

  Http2ClientConnection& connection;
  const std::shared_ptr<ClientExchange> exchange;
  size_t index = 0;      // in requests_
  size_t body_sent = 0;  // of the request
  size_t header_bytes = 0;
  int interim_responses = 0;
  bool refused = false;  // the request was not sent
  bool unsent = true;    // in unsent_
  bool head_delivered = false;
  bool finished = false;  // the exchange has left or has the response, and gets no more callbacks
  ClientResponse head;
};

bool Http2ClientConnection::Request::OnHeader(std::string_view name, std::string_view value) {
  header_bytes += name.size() + value.size() + 32;  // as RFC 9113 §6.5.2 counts
  if (header_bytes > kHeaderLimit) return false;
  if (head_delivered || finished) return true;  // trailers are ignored
  if (name[0] != ':') {
    if (head.headers.empty()) head.headers.reserve(kUsualHeaders);
    head.headers.emplace_back(name, value);
  } else if (uint64_t status; ParseDecimal(value, &status)) {
    head.status = static_cast<int>(status);  // validated by nghttp2
  }
  return true;
}

void Http2ClientConnection::Request::OnHeadersEnd(bool) {
  if (finished || head_delivered) return;
  if (head.status < 100) return Refuse("malformed HTTP status code");
  if (head.status < 200) {
    if (++interim_responses > kMaxInterimResponses) return Refuse("too many 1xx informational responses");
    head = ClientResponse();
    return;
  }
  head_delivered = true;
  exchange->OnHead(std::move(head));
}

void Http2ClientConnection::Request::Refuse(std::string_view why) {
  finished = true;
  connection.Reset(this, NGHTTP2_PROTOCOL_ERROR);
  exchange->OnBroken(absl::UnavailableError(absl::string_view(why.data(), why.size())), connection.answered_,
                     /*untouched=*/false);
  connection.CloseIfDone();
}

void Http2ClientConnection::Request::OnData(std::string_view data) {
  if (finished) return;
  exchange->OnRead();
  exchange->OnData(data);
}

void Http2ClientConnection::Request::OnResponseEnd() {
  if (std::exchange(finished, true)) return;
  connection.answered_ = true;
  // The answer is complete: the rest of the request, if there is one, is not wanted.
  if (nghttp2_session_get_stream_local_close(connection.session(), id()) == 0) {
    connection.Reset(this, NGHTTP2_NO_ERROR);
  }
  exchange->OnComplete();
}

Http2ClientConnection::Http2ClientConnection(ClientPool* pool, std::unique_ptr<ByteStream> stream,
                                             absl::AnyInvocable<void()> on_unusable)
    : Http2Client(pool->loop(), std::move(stream),
                  {.stream_window = kStreamWindow,
                   .connection_window = kConnectionWindow,
                   .header_limit = kHeaderLimit,
                   .ping_after = pool->options().http2_silence,
                   .ping_timeout = pool->options().http2_silence,
                   .idle_timeout = pool->options().idle_timeout,
                   .silence_error = "the server does not answer"}),
      on_unusable_(std::move(on_unusable)) {}

Http2ClientConnection::~Http2ClientConnection() = default;

bool Http2ClientConnection::HasRoom() const {
  const size_t allowed =
      nghttp2_session_get_remote_settings(session(), NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
  return !closed() && !retired_ && requests_.size() < std::min(kMaxStreams, allowed);
}

void Http2ClientConnection::OnClosed(const absl::Status& reason) {
  Retire();
  for (const std::unique_ptr<Request>& request : requests_) {
    if (std::exchange(request->finished, true)) continue;
    if (nghttp2_session_get_stream_local_close(session(), request->id()) < 0) {  // not opened yet
      request->exchange->OnDisplaced(/*dial=*/true);
    } else {
      request->exchange->OnBroken(reason, answered_, !request->head_delivered);
    }
  }
}

absl::Status Http2ClientConnection::ReadError(std::string_view why, bool broken) const {
  if (why.empty()) why = broken ? "connection reset by peer" : "EOF";
  return absl::UnavailableError(absl::string_view(why.data(), why.size()));
}

void Http2ClientConnection::Retire() {
  retired_ = true;
  if (auto callback = std::exchange(on_unusable_, nullptr)) callback();
}

void Http2ClientConnection::OnGoAway() {
  Retire();
  CloseIfDone();
}

void Http2ClientConnection::CloseIfDone() {
  if (closed() || !retired_) return;
  const bool done = std::ranges::all_of(requests_, [](const auto& open) { return open->finished; });
  if (done) Close(absl::UnavailableError("the server is going away"));
}

Http2ClientConnection::Request* Http2ClientConnection::FindOf(const ClientExchange* exchange) const {
  if (closed()) return nullptr;
  for (const std::unique_ptr<Request>& request : requests_) {
    if (request->exchange.get() == exchange && !request->finished) return request.get();
  }
  return nullptr;
}

void Http2ClientConnection::Begin(std::shared_ptr<ClientExchange> exchange) {
  KVORUM_CHECK(!closed(), "a connection that is closed");
  auto opened = std::make_unique<Request>(this, std::move(exchange));
  const ClientRequest& request = opened->exchange->request();
  const HttpUrl& url = opened->exchange->url();
  const fmt::format_int length(request.body.size());
  absl::InlinedVector<nghttp2_nv, 16> headers;
  headers.push_back(HeaderOf(":method", request.method));
  headers.push_back(HeaderOf(":scheme", url.secure ? "https" : "http"));
  headers.push_back(HeaderOf(":authority", request.host.empty() ? url.authority : request.host));
  headers.push_back(HeaderOf(":path", url.target));
  for (const auto& [name, value] : request.headers) {
    if (!IsConnectionSpecific(name, value)) headers.push_back(HeaderOf(name, value));
  }
  const bool get = request.method == "GET" || request.method == "HEAD";
  if (!request.body.empty() || !get) {
    headers.push_back(HeaderOf("content-length", {length.data(), length.size()}));
  }
  if (!Open(opened.get(), headers.data(), headers.size(),
            !request.body.empty())) {  // there are no more streams
    Retire();
    CloseIfDone();
    return opened->exchange->OnDisplaced(/*dial=*/false);
  }
  opened->index = requests_.size();
  unsent_.push_back(opened.get());
  requests_.push_back(std::move(opened));
}

void Http2ClientConnection::Leave(const ClientExchange* exchange) {
  Request* const request = FindOf(exchange);
  if (request == nullptr) return;
  request->finished = true;
  Reset(request, NGHTTP2_CANCEL);
  CloseIfDone();
}

void Http2ClientConnection::Resume(const ClientExchange* exchange) {
  if (Request* const request = FindOf(exchange)) TakeAgain(request);
}

void Http2ClientConnection::OnRequestEnd(Request* request, uint32_t http2_error) {
  const size_t index = request->index;
  std::swap(requests_[index], requests_.back());
  requests_[index]->index = index;
  const std::unique_ptr<Request> ended = std::move(requests_.back());
  requests_.pop_back();
  if (ended->unsent) std::erase(unsent_, ended.get());
  if (!std::exchange(ended->finished, true)) {
    if (ended->refused || (http2_error == NGHTTP2_REFUSED_STREAM && !ended->head_delivered)) {
      ended->exchange->OnDisplaced(/*dial=*/retired_);
    } else {
      const std::string why = ended->header_bytes > kHeaderLimit
                                  ? "net/http: header too long"
                                  : fmt::format("stream error: {}", nghttp2_http2_strerror(http2_error));
      ended->exchange->OnBroken(absl::UnavailableError(why), answered_, !ended->head_delivered);
    }
  }
  CloseIfDone();
}

void Http2ClientConnection::OnFlushed(bool blocked) {
  std::erase_if(unsent_, [&](Request* request) {
    const bool sent = !blocked && nghttp2_session_get_stream_local_close(session(), request->id()) == 1;
    if (request->finished) {
      request->unsent = false;
    } else if (sent) {
      request->unsent = false;
      request->exchange->OnWritten(/*all=*/true);
    } else {
      request->exchange->OnWriteBlocked();
    }
    return !request->unsent;
  });
}

}  // namespace kvorum::http
