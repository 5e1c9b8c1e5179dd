#include "net/http/http2/session.h"

#include <algorithm>

#include "base/check.h"
#include "net/http/text.h"

namespace kvorum::http {

namespace {

/// Beyond this memory, a connection gets new streams only if the admission has room for them.
constexpr size_t kUncheckedBytes = 16 << 20;
/// The limit on a server without admission (docs/reference/limits.md, "Size limits").
constexpr size_t kMaxUnadmittedBytes = 256 << 20;
/// The memory of an open stream and the handler's state, excluding headers and bodies.
constexpr size_t kStreamBytes = 3 << 10;
/// Frames that no window holds back (heads, acknowledgements, resets) may fill the output up to here.
constexpr size_t kOutputLimit = 2 << 20;
/// Requests that may still be running after their streams were closed. Exceeds a member's limit on pending
/// proposals (5,000), so that a slow disk and client timeouts do not trigger this limit.
constexpr size_t kAbandonedLimit = 10'000;
/// The rate limit for frames that request no work.
constexpr double kIdleFramesBurst = 1000;
constexpr double kIdleFramesPerSecond = 100;
constexpr double kIdleFramesPerRequest = 4;
constexpr int kMaxPingStrikes = 2;
/// How long the first step of a graceful GOAWAY waits for the client's answer.
constexpr auto kDrainPingWait = std::chrono::milliseconds(500);
constexpr std::string_view kDrainPing = "draining";
constexpr std::string_view kKeepalivePing = "is alive";

}  // namespace

Http2Session::Http2Session(SessionHost* host, const ServerOptions& options, MonotonicTime now)
    : Session(*host, options),
      host_(host),
      secure_(host->secure()),
      common_name_(host->common_name()),
      options_(options),
      header_since_(now),
      now_(now),
      last_input_(now),
      idle_frames_(kIdleFramesBurst, kIdleFramesPerSecond) {
  std::vector<std::pair<http2::Setting, uint32_t>> settings = {
      {http2::Setting::kInitialWindowSize, static_cast<uint32_t>(FirstStreamWindow())},
      {http2::Setting::kMaxHeaderListSize, static_cast<uint32_t>(options.max_header_bytes)},
  };
  if (options.max_concurrent_streams != UINT32_MAX) {
    settings.emplace_back(http2::Setting::kMaxConcurrentStreams, options.max_concurrent_streams);
  }
  sender_.SendSettings(settings);
  sender_.SendWindowUpdate(0, Window::kSize - http2::kDefaultWindow);
  host_->WantFlush();
}

Http2Session::~Http2Session() { Abort(); }

// ---- The connection.

void Http2Session::Receive(std::string_view data, MonotonicTime now) {
  if (broken_) return;
  now_ = now;
  last_input_ = now;
  ping_outstanding_ = false;  // any input shows that the client is alive
  reader_.Feed(data);
  // Nearly all input brings something to send: replies, acknowledgements, data that waited for a window.
  host_->WantFlush();
}

void Http2Session::ReceiveEnd() { Break(); }

bool Http2Session::Produce(size_t limit) {
  if (std::exchange(initial_window_changed_, false)) ApplyInitialWindow();
  while (!broken_) {
    Http2Sender::Response* const response = sender_.SendNext(limit);
    if (response == nullptr) break;
    OnSent(*static_cast<Http2Stream*>(response));
  }
  return !broken_ && sender_.HasMore();
}

bool Http2Session::WantsInput() const {
  if (broken_) return false;
  // Stop reading from a client that leaves too much output unread. If only flow control blocks the output,
  // keep reading, because the input carries the window updates.
  return output_.size() < kOutputLimit;
}

bool Http2Session::Finished() const {
  return broken_ || ((final_goaway_ || client_goaway_) && streams_.empty());
}

void Http2Session::Terminate(http2::Error error, std::string_view reason) {
  if (broken_) return;
  KVORUM_LOG(*options_.logger, kWarn, "closing HTTP/2 connection", {"remote-addr", host_->remote()},
             {"reason", reason});
  sender_.SendGoAway(last_accepted_id_, error, reason);
  Break();
}

void Http2Session::Break() {
  broken_ = true;
  reader_.Stop();
  host_->WantFlush();
}

void Http2Session::Drain() {
  if (draining_ || broken_) return;
  draining_ = true;
  drain_started_ = host_->loop().clock().Now();
  // Two steps, as RFC 9113 §6.8 advises, so that requests sent before the client sees the GOAWAY are still
  // served.
  sender_.SendGoAway(http2::kLargestStreamId, http2::Error::kNone);
  sender_.SendPing(kDrainPing, /*ack=*/false);
  for (const auto& [id, stream] : streams_) {
    if (stream->listens()) stream->sink_->OnDrain();
  }
  host_->WantFlush();
}

void Http2Session::SendFinalGoAway() {
  if (std::exchange(final_goaway_, true)) return;
  sender_.SendGoAway(last_accepted_id_, http2::Error::kNone);
  host_->WantFlush();
}

std::optional<MonotonicTime> Http2Session::Tick(MonotonicTime now) {
  if (broken_) return std::nullopt;
  std::optional<MonotonicTime> next;
  const auto due = [&](MonotonicTime at) {
    if (at <= now) return true;
    if (!next || at < *next) next = at;
    return false;
  };
  if (draining_ && !final_goaway_ && due(drain_started_ + kDrainPingWait)) SendFinalGoAway();
  if (header_stream_ != 0 && due(header_since_ + options_.header_timeout)) {
    Terminate(http2::Error::kEnhanceYourCalm, "slow_headers");
    return std::nullopt;
  }
  if (ping_outstanding_ && due(ping_sent_ + options_.keepalive_timeout)) {
    Break();
    return std::nullopt;
  }
  if (!ping_outstanding_ && options_.keepalive_interval.count() > 0 &&
      due(last_input_ + options_.keepalive_interval)) {
    ping_outstanding_ = true;
    ping_sent_ = now;
    sender_.SendPing(kKeepalivePing, /*ack=*/false);
    host_->WantFlush();
    due(ping_sent_ + options_.keepalive_timeout);
  }
  return next;
}

void Http2Session::Abort() {
  if (std::exchange(aborted_, true)) return;
  broken_ = true;
  reader_.Stop();
  last_found_ = nullptr;
  for (const auto& [id, stream] : streams_) {
    if (stream->listens()) stream->sink_->OnAbort();
    stream->ended_ = true;
  }
  streams_.clear();
}

size_t Http2Session::ExchangeBytes() const {
  return streams_.size() * kStreamBytes + held_header_bytes_ + sender_.queued_bytes() -
         std::min(shared_bytes_, sender_.queued_bytes());
}

bool Http2Session::DropStalled(int sweeps) {
  const bool sends = std::exchange(sent_since_sweep_, false);
  std::vector<uint32_t> stalled;
  for (const auto& [id, stream] : streams_) {
    // On a slow connection, a stream can wait long for its turn without being stalled.
    const bool unread = stream->queued_bytes() > 0 && (!sends || sender_.IsBlocked(*stream));
    if (!unread && !(stream->listens() && stream->memory_.awaits_input())) {
      stream->stalled_sweeps_ = 0;
    } else if (stream->stalled_sweeps_++ >= sweeps) {
      stalled.push_back(id);
    }
  }
  std::ranges::sort(stalled);
  // After this error, clients resume a watch, and do not assume that a write had no effect.
  for (const uint32_t id : stalled) Refuse(*Find(id), http2::Error::kInternal);
  host_->WantFlush();
  return !stalled.empty();
}

// ---- Frames of the connection.

void Http2Session::OnSetting(http2::Setting setting, uint32_t value) {
  switch (setting) {
    case http2::Setting::kHeaderTableSize:
      return sender_.LimitHeaderTable(value);
    case http2::Setting::kEnablePush:
      if (value > 1) Terminate(http2::Error::kProtocol, "bad_setting");
      return;
    case http2::Setting::kInitialWindowSize:
      if (value > http2::kLargestWindow) return Terminate(http2::Error::kFlowControl, "window_too_large");
      initial_window_changed_ = true;
      return sender_.SetInitialWindow(value);
    case http2::Setting::kMaxFrameSize:
      if (value < http2::kDefaultFrameBytes || value > http2::kLargestFrameBytes) {
        return Terminate(http2::Error::kProtocol, "bad_setting");
      }
      return sender_.LimitFrames(value);
    default:
      return;
  }
}

void Http2Session::OnSettingsEnd() {
  sender_.AcknowledgeSettings();
  OnIdleFrame();
}

// Visits every stream, and therefore runs only once per batch of settings.
void Http2Session::ApplyInitialWindow() {
  for (const auto& [id, stream] : streams_) {
    if (!sender_.IncreaseWindow(*stream, 0)) return Terminate(http2::Error::kFlowControl, "window_too_large");
  }
}

void Http2Session::OnWindowUpdate(uint32_t id, uint32_t increment) {
  if (id == 0) {
    if (increment == 0) return Terminate(http2::Error::kProtocol, "empty_window_update");
    if (!sender_.IncreaseWindow(increment)) Terminate(http2::Error::kFlowControl, "window_too_large");
    return;
  }
  Http2Stream* const stream = CheckOpened(id) ? Find(id) : nullptr;
  if (stream == nullptr) return;
  if (increment == 0) return Refuse(*stream);
  if (!sender_.IncreaseWindow(*stream, increment)) Refuse(*stream, http2::Error::kFlowControl);
}

void Http2Session::OnPing(std::string_view payload, bool ack) {
  if (ack) {
    if (draining_ && payload == kDrainPing) SendFinalGoAway();
    return;
  }
  sender_.SendPing(payload, /*ack=*/true);
  const MonotonicTime previous = std::exchange(last_ping_received_, now_);
  // gRPC's rule: a ping right after we sent something is forgiven, too frequent ones count as strikes.
  if (sender_.TakeActivity()) {
    ping_strikes_ = 0;
    return;
  }
  // etcd applies that rule on a TLS port only if the port serves nothing but gRPC.
  if (secure_ && options_.handler != nullptr) {
    if (!idle_frames_.Take(now_)) Terminate(http2::Error::kEnhanceYourCalm, "too_many_pings");
    return;
  }
  if (previous != MonotonicTime{} && now_ - previous < options_.keepalive_min_time) ++ping_strikes_;
  if (ping_strikes_ > kMaxPingStrikes) Terminate(http2::Error::kEnhanceYourCalm, "too_many_pings");
}

void Http2Session::OnIdleFrame() {
  if (!idle_frames_.Take(now_)) Terminate(http2::Error::kEnhanceYourCalm, "too_many_idle_frames");
}

// ---- Heads and trailers.

void Http2Session::OnBlockBegin(uint32_t id) {
  header_since_ = now_;
  header_stream_ = id;
  if (id % 2 == 0) return Terminate(http2::Error::kProtocol, "bad_stream_id");
  if (id > last_id_) return Open(id);
  Http2Stream* const stream = Find(id);
  if (stream == nullptr && !MayBeUnaware(id)) return Terminate(http2::Error::kProtocol, "closed_stream");
  if (stream != nullptr && stream->received_end_) Refuse(*stream, http2::Error::kStreamClosed);
}

void Http2Session::Open(uint32_t id) {
  last_id_ = id;
  if (final_goaway_) return;
  if (streams_.size() >= options_.max_concurrent_streams)
    return sender_.SendReset(id, http2::Error::kRefusedStream);
  last_accepted_id_ = id;
  last_found_ = streams_.emplace(id, std::make_unique<Http2Stream>(this, id)).first->second.get();
}

void Http2Session::OnBlockPiece(std::string_view piece) {
  Http2Stream* const stream = Find(header_stream_);
  if (stream == nullptr || stream->header_bytes_ > 0 || !decoder_.between_fields()) {
    Decode(piece, stream);  // even a discarded block changes the decoder's table
    return;
  }
  const uint64_t table = decoder_.table_version();
  if (const Http2KnownHeads::Head* known = known_heads_.Find(piece, table)) {
    decoder_.SkipFields();
    stream->request_->Borrow(known->request);
    stream->rules_ = known->rules;
    stream->header_bytes_ = known->header_bytes;
    held_header_bytes_ += known->header_bytes;
  } else if (Decode(piece, stream) && decoder_.between_fields() && decoder_.table_version() == table &&
             stream->header_bytes_ > 0 && !stream->malformed_) {
    known_heads_.Add(piece, *stream->request_, stream->rules_, stream->header_bytes_);
  }
}

bool Http2Session::Decode(std::string_view piece, Http2Stream* stream) {
  const bool decoded = decoder_.Feed(piece, [this, stream](std::string_view name, std::string_view value) {
    if (stream != nullptr) OnField(*stream, name, value);
  });
  if (!decoded) Terminate(http2::Error::kCompression, "bad_header_block");
  return decoded;
}

void Http2Session::OnField(Http2Stream& stream, std::string_view name, std::string_view value) {
  const size_t bytes = hpack::Field{name, value}.bytes();
  stream.header_bytes_ += bytes;
  held_header_bytes_ += bytes;
  if (stream.header_bytes_ <= options_.max_header_bytes) return stream.OnField(name, value);
  if (stream.header_bytes_ > 4 * options_.max_header_bytes) {
    Terminate(http2::Error::kEnhanceYourCalm, "header_flood");
  }
}

void Http2Session::OnBlockEnd(bool end_stream) {
  if (!decoder_.EndBlock()) return Terminate(http2::Error::kCompression, "bad_header_block");
  Http2Stream* const stream = Find(std::exchange(header_stream_, 0));
  if (stream == nullptr) return;
  if (!std::exchange(stream->received_head_, true)) {
    if (stream->malformed_ || !stream->rules_.OnHeadEnd(end_stream)) return Refuse(*stream);
    return OnRequestHead(*stream, end_stream);
  }
  if (stream->malformed_ || !stream->rules_.OnTrailerEnd(end_stream)) return Refuse(*stream);
  OnRequestEnd(*stream);
}

// ---- Requests.

void Http2Session::OnRequestHead(Http2Stream& stream, bool end) {
  idle_frames_.Give(kIdleFramesPerRequest);
  StoredRequest& request = *stream.request_;
  request.protocol = Protocol::kHttp2;
  request.remote = request.Keep(host_->remote());
  request.secure = secure_;
  request.client = client();
  ReportMemory();
  if (!common_name_.empty()) request.common_name = request.Keep(common_name_);
  if (request.authority.empty()) {
    if (const std::string_view* host = request.Find("host")) request.authority = *host;
  }
  if (!HasRoomForStream()) return RefuseForMemory(stream, end);
  if (stream.header_bytes_ > options_.max_header_bytes) {
    stream.ReplyError(431, "431 Request Header Fields Too Large");
  } else {
    StartRequest(stream);
  }
  if (end) OnRequestEnd(stream);
}

void Http2Session::StartRequest(Http2Stream& stream) {
  Handler* handler = SelectHandler(options_, *stream.request_);
  stream.sink_ = handler->Start(*stream.request_, stream);
  KVORUM_CHECK(stream.sink_ != nullptr, "a handler returned no sink");
  if (draining_ && stream.listens()) stream.sink_->OnDrain();
  if (handler == options_.grpc_handler || !stream.listens()) return;  // each message has its own length
  const std::string_view* length = stream.request_->Find("content-length");
  if (uint64_t bytes = 0; length != nullptr && ParseDecimal(*length, &bytes)) {
    stream.ExpectInput(std::min<uint64_t>(bytes, RequestMemory::kMaxAnnouncedBytes));
  }
}

bool Http2Session::HasRoomForStream() const {
  const size_t bytes = ExchangeBytes();
  return bytes < kUncheckedBytes || (client() != nullptr ? client()->Fits(0) : bytes < kMaxUnadmittedBytes);
}

void Http2Session::RefuseForMemory(Http2Stream& stream, bool end) {
  if (client() != nullptr) client()->CountRefusal();
  // Only a head, because flow control could hold a body back.
  if (SelectHandler(options_, *stream.request_) == options_.grpc_handler) {
    const absl::Status error = admission::OverloadError();
    stream.SendOnlyHead(200, {{"content-type", "application/grpc"},
                              {"grpc-status", std::to_string(error.raw_code())},
                              {"grpc-message", std::string(error.message())}});
  } else {
    stream.SendOnlyHead(429, {});
  }
  end ? Close(stream) : Refuse(stream, http2::Error::kNone);
}

void Http2Session::OnRequestEnd(Http2Stream& stream) {
  stream.received_end_ = true;
  if (stream.listens()) stream.sink_->OnEnd();
}

// ---- Bodies.

void Http2Session::OnDataBegin(uint32_t id, size_t length, size_t content) {
  if (!CheckOpened(id)) return;
  if (!window_.Receive(length)) return Terminate(http2::Error::kFlowControl, "window_exceeded");
  Consume(length - content);
  Http2Stream* const stream = Find(id);
  if (stream == nullptr) {
    if (!MayBeUnaware(id)) sender_.SendReset(id, http2::Error::kStreamClosed);
    return;
  }
  if (stream->received_end_) return Refuse(*stream, http2::Error::kStreamClosed);
  if (!stream->window_.Receive(length)) return Refuse(*stream, http2::Error::kFlowControl);
  if (!stream->rules_.OnData(content)) return Refuse(*stream);
  stream->Consume(length - content);
}

void Http2Session::OnData(uint32_t id, std::string_view piece) {
  if (Http2Stream* const stream = Find(id)) {
    stream->stalled_sweeps_ = 0;
    stream->memory_.OnInput(piece.size());
    if (stream->listens()) stream->sink_->OnData(piece);
    stream->Consume(piece.size());
  }
  Consume(piece.size());
}

void Http2Session::OnDataEnd(uint32_t id) {
  Http2Stream* const stream = Find(id);
  if (stream == nullptr) return;
  if (!stream->rules_.OnDataEnd()) return Refuse(*stream);
  OnRequestEnd(*stream);
}

void Http2Session::Consume(size_t size) {
  const size_t increment = window_.Consume(size);
  if (increment > 0 && !broken_) sender_.SendWindowUpdate(0, increment);
}

// ---- Streams.

Http2Stream* Http2Session::Find(uint32_t id) {
  // The frames of one request follow each other.
  if (last_found_ != nullptr && last_found_->id() == id) return last_found_;
  const auto found = streams_.find(id);
  return last_found_ = found == streams_.end() ? nullptr : found->second.get();
}

bool Http2Session::CheckOpened(uint32_t id) {
  if (id % 2 == 1 && id <= last_id_) return true;
  Terminate(http2::Error::kProtocol, "idle_stream");
  return false;
}

void Http2Session::OnSent(Http2Stream& stream) {
  sent_since_sweep_ = true;
  stream.stalled_sweeps_ = 0;
  stream.SetSharedBytes(std::min(stream.shared_bytes_, stream.queued_bytes()));
  if (stream.has_turn()) {
    if (stream.listens()) stream.sink_->OnWritable();
    return sender_.EndTurn(stream);
  }
  if (stream.complete()) {
    // The rest of the request, if there is one, is not wanted.
    return stream.received_end_ ? Close(stream) : Refuse(stream, http2::Error::kNone);
  }
  if (!stream.over_high_water_ || stream.queued_bytes() >= ResponseWriter::kHighWater / 2) return;
  stream.over_high_water_ = false;
  if (stream.listens()) stream.sink_->OnWritable();
}

void Http2Session::OnReset(uint32_t id) {
  if (!CheckOpened(id)) return;
  // Cancellations are not limited. Close limits the work that they leave behind.
  if (Http2Stream* const stream = Find(id)) return Close(*stream);
  OnIdleFrame();
}

void Http2Session::Refuse(Http2Stream& stream, http2::Error error) {
  if (!broken_) sender_.Reset(stream, error);
  Close(stream);
}

void Http2Session::Close(Http2Stream& stream) {
  if (stream.listens()) {
    stream.ended_ = true;
    stream.sink_->OnAbort();
  }
  const std::shared_ptr<StoredRequest> request = std::move(stream.request_);
  last_found_ = nullptr;
  streams_.extract(stream.id());
  if (request.use_count() == 1) return;  // any unfinished work holds a reference
  request->CountIn(abandoned_);
  if (abandoned_->load(std::memory_order_relaxed) > kAbandonedLimit) {
    Terminate(http2::Error::kEnhanceYourCalm, "too_many_abandoned_requests");
  }
}

std::unique_ptr<Session> NewHttp2Session(SessionHost* host, const ServerOptions& options, MonotonicTime now) {
  return std::make_unique<Http2Session>(host, options, now);
}

}  // namespace kvorum::http
