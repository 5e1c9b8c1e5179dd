#include "net/http/client/http2_client.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "fmt/format.h"
#include "net/http/client/nghttp2_text.h"

namespace kvorum::http {

namespace {

constexpr size_t kBufferBytes = 64 << 10;
constexpr size_t kFrameHeaderBytes = 9;
constexpr uint8_t kPing[8] = {'a', 'l', 'i', 'v', 'e', '?', 0, 0};

}  // namespace

struct Http2Client::Callbacks {
  static Http2Client& Self(void* user_data) { return *static_cast<Http2Client*>(user_data); }

  static ssize_t ReadRequest(nghttp2_session*, int32_t, uint8_t*, size_t length, uint32_t* flags,
                             nghttp2_data_source* source, void*) {
    auto* stream = static_cast<Stream*>(source->ptr);
    bool last = false;
    const size_t unsent = stream->Unsent(&last);
    const size_t n = std::min(length, unsent);
    if (n == 0 && !last) {
      stream->deferred_ = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (last && n == unsent) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(n);
  }

  static int SendData(nghttp2_session*, nghttp2_frame*, const uint8_t* head, size_t length,
                      nghttp2_data_source* source, void* user_data) {
    Http2Output& output = Self(user_data).output_;
    if (output.full()) return NGHTTP2_ERR_WOULDBLOCK;
    output.queue().Append(TextOf(head, kFrameHeaderBytes));
    static_cast<Stream*>(source->ptr)->Take(&output.queue(), length);
    return 0;
  }

  static const nghttp2_session_callbacks* Get() {
    static const nghttp2_session_callbacks* callbacks = [] {
      nghttp2_session_callbacks* c;
      KVORUM_CHECK(nghttp2_session_callbacks_new(&c) == 0, "out of memory");
      nghttp2_session_callbacks_set_on_header_callback(
          c,
          [](nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
             const uint8_t* value, size_t value_size, uint8_t, void* user_data) -> int {
            Stream* stream = Self(user_data).Find(frame->hd.stream_id);
            if (stream == nullptr) return 0;
            return stream->OnHeader(TextOf(name, name_size), TextOf(value, value_size))
                       ? 0
                       : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
          });
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
          c, [](nghttp2_session*, uint8_t, int32_t id, const uint8_t* data, size_t size, void* user_data) {
            Self(user_data).OnData(id, TextOf(data, size));
            return 0;
          });
      nghttp2_session_callbacks_set_on_frame_recv_callback(
          c, [](nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
            Self(user_data).OnFrame(*frame);
            return 0;
          });
      nghttp2_session_callbacks_set_on_stream_close_callback(
          c, [](nghttp2_session* session, int32_t id, uint32_t error_code, void* user_data) {
            Stream* stream = Self(user_data).Find(id);
            if (stream == nullptr) return 0;
            nghttp2_session_set_stream_user_data(session, id, nullptr);
            stream->OnClose(error_code);
            return 0;
          });
      nghttp2_session_callbacks_set_on_frame_not_send_callback(
          c, [](nghttp2_session*, const nghttp2_frame* frame, int error, void* user_data) {
            const bool request = frame->hd.type == NGHTTP2_HEADERS;
            Stream* stream = request ? Self(user_data).Find(frame->hd.stream_id) : nullptr;
            if (stream != nullptr) stream->OnNotSent(error);
            return 0;
          });
      nghttp2_session_callbacks_set_send_data_callback(c, &SendData);
      return c;
    }();
    return callbacks;
  }
};

Http2Client::Http2Client(Loop& loop, std::unique_ptr<ByteStream> stream, const Options& options)
    : loop_(loop),
      stream_(std::move(stream)),
      options_(options),
      buffer_(new char[kBufferBytes]),
      output_(stream_.get()) {
  nghttp2_option* option;
  KVORUM_CHECK(nghttp2_option_new(&option) == 0, "out of memory");
  nghttp2_option_set_peer_max_concurrent_streams(option, options.early_streams);
  nghttp2_option_set_no_closed_streams(option, 1);
  // Flow-control credit is returned when data is consumed, not on arrival.
  nghttp2_option_set_no_auto_window_update(option, 1);
  const int error = nghttp2_session_client_new2(&session_, Callbacks::Get(), this, option);
  nghttp2_option_del(option);
  KVORUM_CHECK(error == 0, "nghttp2: {}", nghttp2_strerror(error));
}

Http2Client::~Http2Client() {
  if (timer_ != 0) loop_.CancelTimer(timer_);
  nghttp2_session_del(session_);
}

void Http2Client::Start() {
  absl::InlinedVector<nghttp2_settings_entry, 3> settings = {
      {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, options_.stream_window},
  };
  if (options_.header_limit != 0)
    settings.push_back({NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, options_.header_limit});
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, options_.connection_window);
  WantFlush();
  if (options_.ping_after.count() > 0) {
    last_input_ = loop_.clock().Now();
    Arm(last_input_ + options_.ping_after);
  }
  stream_->Read(buffer_.get(), kBufferBytes, shared_from_this());
}

void Http2Client::Close(const absl::Status& reason) {
  if (std::exchange(closed_, true)) return;
  const std::shared_ptr<Http2Client> self = weak_from_this().lock();  // null during destruction
  if (timer_ != 0) loop_.CancelTimer(std::exchange(timer_, 0));
  stream_->Close();
  OnClosed(reason);
}

// ---- streams ----

bool Http2Client::Open(Stream* stream, const nghttp2_nv* headers, size_t count, bool has_body) {
  if (closed_) return false;
  const nghttp2_data_provider body{.source = {.ptr = stream}, .read_callback = &Callbacks::ReadRequest};
  const int32_t id =
      nghttp2_submit_request(session_, nullptr, headers, count, has_body ? &body : nullptr, stream);
  if (id < 0) return false;
  stream->id_ = id;
  WantFlush();
  return true;
}

Http2Client::Stream* Http2Client::Find(int32_t id) const {
  return closed_ ? nullptr : static_cast<Stream*>(nghttp2_session_get_stream_user_data(session_, id));
}

void Http2Client::Reset(Stream* stream, uint32_t http2_error) {
  if (closed_ || std::exchange(stream->reset_, true)) return;
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream->id_, http2_error);
  WantFlush();
}

void Http2Client::SendMore(Stream* stream) {
  if (closed_) return;
  if (std::exchange(stream->deferred_, false)) nghttp2_session_resume_data(session_, stream->id_);
  WantFlush();
}

void Http2Client::TakeAgain(Stream* stream) {
  if (closed_ || stream->withheld_ == 0) return;
  nghttp2_session_consume_stream(session_, stream->id_, std::exchange(stream->withheld_, 0));
  WantFlush();
}

// ---- reading ----

void Http2Client::OnRead(size_t size, bool broken) {
  if (closed_) return;
  Loop::Turn turn(loop_);
  if (broken || size == 0) return Close(ReadError(stream_->error(), broken));
  if (timer_ != 0) last_input_ = loop_.clock().Now();
  ping_sent_.reset();  // any input shows that the server is alive
  const ssize_t n = nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(buffer_.get()), size);
  if (closed_) return;  // by a callback
  if (n < 0) {
    return Close(absl::UnavailableError(
        fmt::format("malformed HTTP/2 answer: {}", nghttp2_strerror(static_cast<int>(n)))));
  }
  WantFlush();
  stream_->Read(buffer_.get(), kBufferBytes, shared_from_this());
}

void Http2Client::OnFrame(const nghttp2_frame& frame) {
  if (closed_) return;
  if (frame.hd.type == NGHTTP2_GOAWAY) {
    const std::string_view reason(reinterpret_cast<const char*>(frame.goaway.opaque_data),
                                  frame.goaway.opaque_data_len);
    has_pinged_too_often_ = has_pinged_too_often_ || reason == "too_many_pings";
    return OnGoAway();
  }
  if (frame.hd.type == NGHTTP2_SETTINGS) return OnSettings();
  if (frame.hd.type != NGHTTP2_HEADERS && frame.hd.type != NGHTTP2_DATA) return;
  next_ping_ = {};
  Stream* const stream = Find(frame.hd.stream_id);
  if (stream == nullptr) return;
  const bool last = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (frame.hd.type == NGHTTP2_HEADERS) stream->OnHeadersEnd(last);
  if (last && !closed_) stream->OnResponseEnd();
}

void Http2Client::OnData(int32_t id, std::string_view data) {
  Stream* const stream = Find(id);
  if (stream != nullptr) stream->OnData(data);
  if (closed_) return;
  if (stream == nullptr || !stream->paused()) {
    nghttp2_session_consume(session_, id, data.size());
  } else {
    nghttp2_session_consume_connection(session_, data.size());
    stream->withheld_ += data.size();
  }
}

// ---- writing ----

void Http2Client::WantFlush() {
  if (closed_ || std::exchange(flush_wanted_, true)) return;
  loop_.AtTurnEnd(shared_from_this());
}

void Http2Client::OnTurnEnd() {
  flush_wanted_ = false;
  if (!closed_ && !write_blocked_) Flush();
}

void Http2Client::OnWritable() {
  write_blocked_ = false;
  if (closed_) return;
  Loop::Turn turn(loop_);
  Flush();
}

void Http2Client::Flush() {
  const Http2Output::Result result = output_.Write(session_);
  if (closed_) return;  // by a callback
  if (result == Http2Output::Result::kBroken) return Close(absl::UnavailableError("write: broken pipe"));
  write_blocked_ = result == Http2Output::Result::kBlocked;
  if (write_blocked_) stream_->WaitWritable(shared_from_this());
  OnFlushed(write_blocked_);
  if (closed_ || write_blocked_) return;
  if (nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0) {
    Close(absl::UnavailableError("the server is going away"));
  }
}

// ---- timers ----

void Http2Client::Arm(MonotonicTime when) {
  timer_ = loop_.PostAt(when, [this] { OnTimer(); });
}

void Http2Client::OnTimer() {
  timer_ = 0;
  const MonotonicTime now = loop_.clock().Now();
  if (ping_sent_) {
    const MonotonicTime end = *ping_sent_ + options_.ping_timeout;
    return now < end ? Arm(end)
                     : Close(absl::UnavailableError(
                           absl::string_view(options_.silence_error.data(), options_.silence_error.size())));
  }
  const bool idle = !HasStreams();
  MonotonicTime next = last_input_ + options_.ping_after;
  if (idle && !options_.ping_when_idle) {
    next = std::max(next, now + options_.ping_after);
  } else if (next <= now && now < next_ping_) {
    next = std::min(next_ping_, now + options_.ping_after);
  } else if (next <= now) {
    ping_sent_ = now;
    next_ping_ = now + options_.min_ping_interval;
    nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, kPing);
    WantFlush();
    next = now + options_.ping_timeout;
  }
  if (idle && options_.idle_timeout.count() > 0) {
    const MonotonicTime end = last_input_ + options_.idle_timeout;
    if (end <= now) return Close(absl::UnavailableError("idle for too long"));
    next = std::min(next, end);
  }
  Arm(next);
}

}  // namespace kvorum::http
