#include "net/http/http1/session.h"

#include <time.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "base/check.h"
#include "base/percent.h"
#include "boost/asio/buffer.hpp"
#include "boost/beast/http/basic_parser.hpp"
#include "boost/beast/http/status.hpp"
#include "fmt/format.h"
#include "net/http/http1/head.h"
#include "net/http/request_memory.h"
#include "net/http/text.h"

namespace kvorum::http {

namespace beast = boost::beast;

namespace {

/// Input of later requests that may wait while one is being answered.
constexpr size_t kPendingLimit = 64 << 10;
/// Output of an upgraded connection that may wait for its client before no more input is read.
constexpr size_t kUnreadLimit = 4 << 20;
/// Rest of a body that is read and dropped after an early answer, to keep the connection.
constexpr size_t kDiscardLimit = 256 << 10;
/// The shortest end of a chunked body. Beast 1.81's parser, once it asked for more, asserts that it gets at
/// least that much.
constexpr size_t kLastChunkBytes = std::string_view("0\r\n\r\n").size();
/// After the client closed its side, a running exchange has this long: it may have closed both.
constexpr auto kHalfClosedWait = std::chrono::seconds(5);

/// "Mon, 02 Jan 2006 15:04:05 GMT", made once a second.
std::string_view DateNow(WallTime now) {
  thread_local time_t made_at = -1;
  thread_local char text[40];
  const time_t seconds = std::chrono::duration_cast<std::chrono::seconds>(now.time_since_epoch()).count();
  if (seconds != made_at) {
    tm parts;
    gmtime_r(&seconds, &parts);
    strftime(text, sizeof text, "%a, %d %b %Y %H:%M:%S GMT", &parts);
    made_at = seconds;
  }
  return text;
}

/// The head of a response in the making, or its trailers.
class HeadText {
 public:
  void Add(std::string_view text) { text_.append(text); }
  void Add(uint64_t number) {
    const fmt::format_int digits(number);
    Add({digits.data(), digits.size()});
  }
  void Add(int number) { Add(static_cast<uint64_t>(number)); }
  /// With the name as people and their scripts know it, "Content-Type", and without what would end the line.
  void AddHeader(std::string_view name, std::string_view value) {
    char before = '-';
    for (const char c : name) {
      text_.push_back(before == '-' && c >= 'a' && c <= 'z' ? static_cast<char>(c - ('a' - 'A')) : c);
      before = c;
    }
    Add(": ");
    for (const char c : value) text_.push_back(c == '\r' || c == '\n' || c == '\0' ? ' ' : c);
    Add("\r\n");
  }
  std::string_view view() const { return {text_.data(), text_.size()}; }

 private:
  fmt::basic_memory_buffer<char, 1024> text_;
};

/// Whether two hexadecimal digits follow each '%'.
bool EscapesAreWhole(std::string_view path) {
  return path.find('%') == std::string_view::npos || PercentDecode(path);
}

/// What Go's server lets stand in a Host header.
constexpr auto kHostCharacters = [] {
  std::array<bool, 256> valid{};
  for (const char c : std::string_view("0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                       "!$%&()*+,-.:;='[]_~")) {
    valid[static_cast<uint8_t>(c)] = true;
  }
  return valid;
}();

bool IsMethodCharacter(char c) { return c > ' ' && c < '\x7f'; }

bool IsHost(std::string_view text) {
  return std::all_of(text.begin(), text.end(),
                     [](char c) { return kHostCharacters[static_cast<uint8_t>(c)]; });
}

std::string_view Text(beast::string_view text) { return {text.data(), text.size()}; }

}  // namespace

/// Beast's parser, filling a request and feeding a sink.
class Http1Session::Parser final : public beast::http::basic_parser<true> {
 public:
  explicit Parser(std::shared_ptr<StoredRequest> empty) : request(std::move(empty)) {}

  std::shared_ptr<StoredRequest> request;
  RequestSink* sink = nullptr;  // null: the body is dropped
  int minor_version = 1;
  bool expects_continue = false;
  bool unknown_expectation = false;
  bool wants_trailers = false;
  bool wants_more = false;  // it could do nothing with the last input
  size_t host_headers = 0;
  bool host_malformed = false;
  bool has_encoding = false;
  bool unknown_encoding = false;  // of the body
  size_t discarded = 0;

 private:
  using Error = beast::error_code;

  void on_request_impl(beast::http::verb, beast::string_view method, beast::string_view target, int version,
                       Error&) override {
    minor_version = version % 10;
    request->method = request->Keep(Text(method));
    std::string_view rest = request->Keep(Text(target));
    const size_t scheme = rest.starts_with('/') ? 0 : rest.find("://");
    if ((scheme == 4 || scheme == 5) &&
        EqualsIgnoreCase(rest.substr(0, scheme), std::string_view("https").substr(0, scheme))) {
      rest.remove_prefix(scheme + 3);  // absolute form: the host there counts
      const size_t slash = std::min(rest.find_first_of("/?"), rest.size());
      request->authority = rest.substr(0, slash);
      rest.remove_prefix(slash);
      if (rest.empty()) rest = "/";
    }
    request->SetTarget(rest);
  }
  void on_response_impl(int, beast::string_view, int, Error&) override {}

  void on_field_impl(beast::http::field, beast::string_view name, beast::string_view value, Error&) override {
    if (is_header_done()) return;  // trailers tell nothing
    const std::string_view kept = request->KeepLowerCase(Text(name));
    const std::string_view text = request->Keep(Text(value));
    request->headers.emplace_back(kept, text);
    if (kept == "host") {
      ++host_headers;
      host_malformed = host_malformed || !IsHost(text);
      if (request->authority.empty()) request->authority = text;
    } else if (kept == "expect") {
      expects_continue = LowerCase(text).find("100-continue") != std::string::npos;
      unknown_expectation = !expects_continue && !text.empty();
    } else if (kept == "transfer-encoding") {
      // A proxy in front of this server may go by another one of several lines.
      unknown_encoding = std::exchange(has_encoding, true) || !EqualsIgnoreCase(text, "chunked");
    } else if (kept == "te") {
      wants_trailers = LowerCase(text).find("trailers") != std::string::npos;
    }
  }
  // Newer versions of Beast require this function. Older ones lack it, so it is not marked `override`.
  void on_trailer_field_impl(beast::http::field, beast::string_view, beast::string_view, Error&) {}
  void on_header_impl(Error&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Error&) override {}

  std::size_t on_body_impl(beast::string_view body, Error&) override { return Deliver(body); }
  void on_chunk_header_impl(std::uint64_t, beast::string_view, Error&) override {}
  std::size_t on_chunk_body_impl(std::uint64_t, beast::string_view body, Error&) override {
    return Deliver(body);
  }
  void on_finish_impl(Error&) override {}

  size_t Deliver(beast::string_view body) {
    if (sink != nullptr) {
      sink->OnData(Text(body));
    } else {
      discarded += body.size();
    }
    return body.size();
  }
};

class Http1Session::Exchange final : public ResponseWriter {
 public:
  explicit Exchange(Http1Session* session)
      : parser(session->TakeRequest()), memory(session), session_(session) {
    parser.header_limit(UINT32_MAX);  // FeedHead keeps to the limit
    parser.body_limit(boost::none);
  }
  ~Exchange() override { sink.reset(); }

  Loop& loop() override { return session_->host_->loop(); }

  void SendHead(int status, const Headers& headers) override {
    if (Over()) return;
    KVORUM_CHECK(!head_sent, "a second head");
    WriteHead(status, headers, /*has_body=*/true);
  }

  void SendOnlyHead(int status, const Headers& headers) override {
    if (Over()) return;
    KVORUM_CHECK(!head_sent, "a second head");
    WriteHead(status, headers, /*has_body=*/false);
    Finish();
  }

  void ReplyWith(int status, std::span<const HeaderView> headers, std::string_view body) override {
    if (Over()) return;
    KVORUM_CHECK(!head_sent, "a second head");
    length_ = body.size();
    WriteHead(status, headers, /*has_body=*/true);
    if (!no_body_) Put(body);
    Finish();
  }

  void Send(Bytes data) override {
    if (Over() || data.empty()) return;
    KVORUM_CHECK(head_sent, "a body before the head");
    if (no_body_) return;
    size_t size = data.size();
    if (chunked_) {
      Put(fmt::format("{:x}\r\n", size));
    } else if (length_) {
      size = std::min<uint64_t>(size, *length_);
      *length_ -= size;
    }
    session_->output_.Append(data, 0, size);
    if (chunked_) Put("\r\n");
    if (buffered() >= kHighWater) over_high_water = true;
    session_->ReportMemory();
    session_->host_->WantFlush();
  }

  void End(const Headers& trailers) override {
    if (Over()) return;
    KVORUM_CHECK(head_sent, "an end before the head");
    if (chunked_ && !no_body_) {
      HeadText end;
      end.Add("0\r\n");
      if (parser.wants_trailers) {
        for (const auto& [name, value] : trailers) end.AddHeader(name, value);
      }
      end.Add("\r\n");
      Put(end.view());
    }
    if (!no_body_ && length_ && *length_ > 0) keep_alive = false;  // shorter than was promised
    Finish();
  }

  void Abort(uint32_t) override {
    if (Over()) return;
    keep_alive = false;
    session_->broken_ = true;
    Finish();
  }

  size_t buffered() const override { return session_->output_.size(); }

  size_t Room() override {
    if (Over()) return 0;
    if (!session_->tight()) return ResponseWriter::Room();
    if (buffered() == 0) return kTightRoomBytes;
    over_high_water = true;
    return 0;
  }

  void PauseInput() override { input_paused_ = true; }
  void ResumeInput() override {
    if (Over() || !std::exchange(input_paused_, false)) return;
    resumed = true;
    session_->host_->WantFlush();
  }
  bool only_waits() const { return long_wait() && !head_sent; }
  bool input_paused() const { return (input_paused_ || memory.waiting()) && !ended; }

  bool Keep(ptrdiff_t bytes) override { return memory.Keep(bytes); }
  void ExpectInput(size_t bytes) override {
    memory.Expect(bytes, loop(), [this] {
      resumed = true;
      session_->host_->WantFlush();
    });
  }

  HeadEnd head_end;
  Parser parser;
  RequestMemory memory;
  std::unique_ptr<RequestSink> sink;
  bool is_head = false;  // known from the first bytes, so also of a request that is malformed
  bool started = false;
  bool received_end = false;  // the sink knows that the request is complete
  bool head_sent = false;
  bool ended = false;
  bool upgraded = false;  // to another protocol
  bool keep_alive = true;
  bool over_high_water = false;
  bool resumed = false;  // the input that waited is to be processed

 private:
  bool Over() const { return ended || session_->aborted_; }

  void Put(std::string_view text) { session_->output_.Append(text); }

  void Finish() {
    ended = true;
    parser.sink = nullptr;
    session_->host_->WantFlush();
  }

  template <typename HeaderRange>
  void WriteHead(int status, const HeaderRange& headers, bool has_body) {
    head_sent = true;
    if (status == 101) {
      upgraded = true;
      keep_alive = false;
      HeadText head;
      head.Add("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n");
      for (const auto& [name, value] : headers) head.AddHeader(name, value);
      head.Add("\r\n");
      Put(head.view());
      session_->host_->WantFlush();
      return;
    }
    const bool never_body = status / 100 == 1 || status == 204 || status == 304;
    no_body_ = never_body || is_head;
    bool has_date = false;
    HeadText head;
    head.Add(parser.minor_version == 0 ? "HTTP/1.0 " : "HTTP/1.1 ");
    head.Add(status);
    head.Add(" ");
    head.Add(Text(beast::http::obsolete_reason(static_cast<beast::http::status>(status))));
    head.Add("\r\n");
    for (const auto& [name, value] : headers) {
      if (name == "content-length") {
        uint64_t length = 0;
        if (!never_body && ParseDecimal(value, &length)) length_ = length;
        continue;
      }
      if (name == "connection") {
        if (EqualsIgnoreCase(value, "close")) keep_alive = false;
        continue;
      }
      if (name == "date") has_date = true;
      head.AddHeader(name, value);
    }
    for (const auto& [name, value] : BeginHead(status)) head.AddHeader(name, value);
    const bool has_length = length_ && !never_body;
    if (has_length) {
      head.Add("Content-Length: ");
      head.Add(*length_);
      head.Add("\r\n");
    }
    if (!has_date) head.AddHeader("Date", DateNow(loop().clock().WallNow()));
    if (!has_length && !never_body) {
      if (!has_body) {
        if (!no_body_) head.Add("Content-Length: 0\r\n");
      } else if (parser.minor_version >= 1) {
        chunked_ = true;
        head.Add("Transfer-Encoding: chunked\r\n");
      } else {
        keep_alive = false;  // the end of the connection is the end of the body
      }
    }
    // A client that waits for "100 Continue" may never send the body: what follows cannot be told apart.
    if (parser.expects_continue && !continued && !parser.is_done()) keep_alive = false;
    // Nor is much of a body read that nobody wants.
    if (parser.is_header_done() && !parser.is_done() &&
        parser.content_length_remaining().value_or(0) > kDiscardLimit) {
      keep_alive = false;
    }
    if (!parser.keep_alive() || session_->draining_ || session_->end_received_) keep_alive = false;
    if (!keep_alive) {
      head.Add("Connection: close\r\n");
    } else if (parser.minor_version == 0) {
      head.Add("Connection: keep-alive\r\n");
    }
    head.Add("\r\n");
    Put(head.view());
    session_->host_->WantFlush();
  }

  Http1Session* const session_;
  bool no_body_ = false;
  bool chunked_ = false;
  bool input_paused_ = false;
  std::optional<uint64_t> length_;  // still to come, where it was announced

 public:
  bool continued = false;  // "100 Continue" was sent
};

Http1Session::Http1Session(SessionHost* host, const ServerOptions& options, MonotonicTime now)
    : Session(*host, options),
      host_(host),
      secure_(host->secure()),
      common_name_(host->common_name()),
      options_(options),
      now_(now),
      waiting_since_(now) {}

Http1Session::~Http1Session() { Abort(); }

void Http1Session::Receive(std::string_view data, MonotonicTime now) {
  if (closing_ && exchange_ == nullptr) return;
  now_ = now;
  sweeps_without_input_ = 0;
  if (pending_.empty()) {
    data.remove_prefix(Process(data));
    pending_.append(data);
  } else {
    pending_.append(data);
    ProcessPending();
  }
}

void Http1Session::ProcessPending() {
  pending_.erase(0, Process(pending_));
  if (pending_.empty()) pending_ = std::string();
}

size_t Http1Session::Process(std::string_view input) {
  std::string_view rest = input;
  while (!aborted_) {
    if (exchange_ != nullptr && exchange_->ended && (exchange_->parser.is_done() || !exchange_->keep_alive)) {
      EndExchange();
    }
    if (exchange_ == nullptr) {
      if (closing_) return input.size();
      // Empty lines before a request are skipped (RFC 9112 §2.2).
      rest.remove_prefix(std::min(rest.find_first_not_of("\r\n"), rest.size()));
      if (rest.empty() || output_.size() > ResponseWriter::kHighWater) break;
      if (answered_) waiting_since_ = now_;
      exchange_ = std::make_unique<Exchange>(this);
    }
    if (exchange_->upgraded) {
      if (exchange_->ended || exchange_->input_paused() || rest.empty()) break;
      exchange_->sink->OnData(std::exchange(rest, {}));
      continue;
    }
    if (exchange_->parser.is_done() || exchange_->input_paused() || !Feed(&rest)) break;
  }
  return input.size() - rest.size();
}

bool Http1Session::FeedHead(std::string_view* input) {
  Exchange& exchange = *exchange_;
  exchange.is_head = input->starts_with("HEAD ");
  const size_t size = exchange.head_end.Find(*input);
  if ((size == 0 ? input->size() : size) > options_.max_header_bytes) {
    Refuse("431 Request Header Fields Too Large");
    return false;
  }
  if (size == 0 && !IsMethodCharacter(input->front())) {  // another protocol, which may wait for its answer
    Refuse("400 Bad Request");
    return false;
  }
  if (size == 0) return false;
  std::string_view head = input->substr(0, size);
  input->remove_prefix(size);
  std::string rewritten;
  if (exchange.head_end.has_bare_line_feed()) head = rewritten = WithCarriageReturns(head);
  beast::error_code error;
  exchange.parser.put(boost::asio::const_buffer(head.data(), head.size()), error);
  if (error || !exchange.parser.is_header_done()) {
    Refuse("400 Bad Request");
    return false;
  }
  StartExchange();
  if (exchange_ == nullptr) return false;
  EndRequest();
  return true;
}

void Http1Session::EndRequest() {
  Exchange& exchange = *exchange_;
  if (exchange.upgraded || !exchange.parser.is_done() || std::exchange(exchange.received_end, true)) return;
  if (!exchange.ended) exchange.sink->OnEnd();
}

bool Http1Session::Feed(std::string_view* input) {
  Exchange& exchange = *exchange_;
  if (input->empty()) return false;
  if (!exchange.started) return FeedHead(input);
  beast::error_code error;
  if (exchange.parser.wants_more && exchange.parser.chunked() && input->size() < kLastChunkBytes)
    return false;
  const size_t used = exchange.parser.put(boost::asio::const_buffer(input->data(), input->size()), error);
  input->remove_prefix(used);
  exchange.memory.OnInput(used);
  exchange.parser.wants_more = error == beast::http::error::need_more;
  if (exchange.parser.wants_more) return false;
  if (error) {
    // There is no telling where the next request begins.
    closing_ = true;
    if (exchange.sink != nullptr && !exchange.ended) exchange.sink->OnAbort();
    if (!exchange.ended && !exchange.head_sent) {
      Refuse("400 Bad Request");
      return false;
    }
    exchange.ended = true;
    exchange.keep_alive = false;
    return true;
  }
  EndRequest();
  if (exchange.parser.discarded > kDiscardLimit) exchange.keep_alive = false;
  return true;
}

void Http1Session::StartExchange() {
  Exchange& exchange = *exchange_;
  Parser& parser = exchange.parser;
  StoredRequest& request = *parser.request;
  if (parser.minor_version >= 1 && parser.host_headers == 0) {
    return Refuse("400 Bad Request", "missing required Host header");
  }
  if (parser.host_headers > 1) return Refuse("400 Bad Request");
  if (parser.host_malformed) return Refuse("400 Bad Request", "malformed Host header");
  if (parser.unknown_encoding) {
    return RefuseWith("501 Not Implemented", "Unsupported transfer encoding");
  }
  if (!request.path.starts_with("/") && request.path != "*") return Refuse("400 Bad Request");
  if (!EscapesAreWhole(request.path)) return Refuse("400 Bad Request");
  if (parser.unknown_expectation) return Refuse("417 Expectation Failed");
  request.protocol = Protocol::kHttp1;
  request.remote = request.Keep(host_->remote());
  request.secure = secure_;
  request.client = client();
  if (!common_name_.empty()) request.common_name = request.Keep(common_name_);
  exchange.started = true;
  exchange.sink = SelectHandler(options_, request)->Start(request, exchange);
  KVORUM_CHECK(exchange.sink != nullptr, "a handler returned no sink");
  if (exchange.ended) return;
  parser.sink = exchange.sink.get();
  exchange.ExpectInput(
      std::min<uint64_t>(parser.content_length().value_or(0), RequestMemory::kMaxAnnouncedBytes));
  if (parser.expects_continue && parser.minor_version >= 1 && !parser.is_done() && !exchange.head_sent) {
    exchange.continued = true;
    output_.Append("HTTP/1.1 100 Continue\r\n\r\n");
    host_->WantFlush();
  }
}

std::shared_ptr<StoredRequest> Http1Session::TakeRequest() {
  if (spare_request_ == nullptr) return std::make_shared<StoredRequest>();
  return std::exchange(spare_request_, nullptr);
}

void Http1Session::EndExchange() {
  if (!exchange_->keep_alive || draining_ || end_received_) closing_ = true;
  std::shared_ptr<StoredRequest> request = std::move(exchange_->parser.request);
  exchange_.reset();
  if (request.use_count() == 1) {
    request->Clear();
    spare_request_ = std::move(request);
  }
  answered_ = true;
  waiting_since_ = now_;
  if (closing_) {
    pending_ = std::string();
    host_->WantFlush();
  }
}

void Http1Session::Refuse(std::string_view status, std::string_view detail) {
  const std::string text = fmt::format("{}{}{}", status, detail.empty() ? "" : ": ", detail);
  RefuseWith(text, text);
}

void Http1Session::RefuseWith(std::string_view status, std::string_view body) {
  if (exchange_->is_head) body = {};
  output_.Append(fmt::format(
      "HTTP/1.1 {}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n{}", status, body));
  closing_ = true;
  exchange_.reset();
  host_->WantFlush();
}

void Http1Session::ReceiveEnd() {
  end_received_ = now_ = host_->loop().clock().Now();
  // Who waits for what may never happen and sends no more has gone away.
  const bool rests = (Resting() && output_.empty()) || (exchange_ != nullptr && exchange_->only_waits());
  if (exchange_ == nullptr || !exchange_->started || !exchange_->parser.is_done() || exchange_->upgraded ||
      rests) {
    // No further request can come, and one that is incomplete stays so.
    if (exchange_ != nullptr && exchange_->sink != nullptr && !exchange_->ended) exchange_->sink->OnAbort();
    exchange_.reset();
    closing_ = true;
  }
  host_->WantFlush();
}

bool Http1Session::Produce(size_t) {
  if (aborted_) return false;
  // Here no sink is running, so an exchange that ended meanwhile can go, and the next request come.
  const bool over = exchange_ != nullptr && exchange_->ended;
  const bool resumed = exchange_ != nullptr && std::exchange(exchange_->resumed, false);
  if (over || resumed || (exchange_ == nullptr && !pending_.empty())) ProcessPending();
  return false;
}

void Http1Session::Written() {
  if (exchange_ != nullptr && exchange_->over_high_water && output_.size() < ResponseWriter::kHighWater / 2) {
    exchange_->over_high_water = false;
    if (!exchange_->ended) exchange_->sink->OnWritable();
  }
  if (exchange_ == nullptr && !pending_.empty()) host_->WantFlush();
}

bool Http1Session::Resting() const {
  return exchange_ != nullptr && exchange_->received_end && exchange_->head_sent && !exchange_->ended &&
         pending_.empty();
}

bool Http1Session::WantsInput() const {
  if (closing_ || end_received_) return false;
  if (exchange_ != nullptr && exchange_->input_paused()) return false;
  // After an upgrade any frame may queue an answer, as a WebSocket's ping does.
  if (exchange_ != nullptr && exchange_->upgraded && output_.size() > kUnreadLimit) return false;
  const bool in_head = exchange_ != nullptr && !exchange_->started;
  return pending_.size() < (in_head ? options_.max_header_bytes + 1 : kPendingLimit);
}

void Http1Session::Drain() {
  draining_ = true;
  if (exchange_ == nullptr || !exchange_->started) {
    exchange_.reset();
    closing_ = true;
  } else if (!exchange_->ended) {
    exchange_->sink->OnDrain();
  }
  host_->WantFlush();
}

std::optional<MonotonicTime> Http1Session::Tick(MonotonicTime now) {
  std::optional<MonotonicTime> at;
  if (end_received_) {
    if (exchange_ == nullptr) return std::nullopt;
    // What is on its way has its time; where both sides are closed, the system says so when it is written.
    if (!output_.empty()) return now + kHalfClosedWait;
    at = *end_received_ + kHalfClosedWait;
  } else if (exchange_ != nullptr && exchange_->started) {
    return std::nullopt;
  } else if (exchange_ != nullptr || !answered_) {
    at = waiting_since_ + options_.header_timeout;
  } else if (options_.idle_timeout.count() > 0) {
    at = waiting_since_ + options_.idle_timeout;
  }
  if (!at || *at > now) return at;
  closing_ = true;
  if (exchange_ != nullptr && exchange_->sink != nullptr && !exchange_->ended) exchange_->sink->OnAbort();
  exchange_.reset();
  host_->WantFlush();
  return std::nullopt;
}

bool Http1Session::DropStalled(int sweeps) {
  if (exchange_ == nullptr || exchange_->ended || !exchange_->memory.awaits_input()) {
    sweeps_without_input_ = 0;
    return false;
  }
  if (sweeps_without_input_++ < sweeps) return false;
  exchange_->sink->OnAbort();
  exchange_.reset();
  closing_ = true;
  host_->WantFlush();
  return true;
}

void Http1Session::Abort() {
  if (aborted_) return;
  aborted_ = true;
  closing_ = true;
  if (exchange_ != nullptr && exchange_->sink != nullptr && !exchange_->ended) exchange_->sink->OnAbort();
  exchange_.reset();
}

std::unique_ptr<Session> NewHttp1Session(SessionHost* host, const ServerOptions& options, MonotonicTime now) {
  return std::make_unique<Http1Session>(host, options, now);
}

}  // namespace kvorum::http
