#include "net/http/http2/stream.h"

#include "base/check.h"
#include "net/http/http2/session.h"

namespace kvorum::http {

Http2Stream::Http2Stream(Http2Session* session, uint32_t id)
    : Response(id),
      session_(session),
      request_(std::make_shared<StoredRequest>()),
      window_(session->FirstStreamWindow()),
      memory_(session) {}

Http2Stream::~Http2Stream() {
  ended_ = true;
  sink_.reset();
  session_->sender_.Forget(*this);
  SetSharedBytes(0);
  session_->held_header_bytes_ -= header_bytes_;
}

Loop& Http2Stream::loop() { return session_->host_->loop(); }

bool Http2Stream::MaySend() const { return !ended_ && !session_->broken_; }

void Http2Stream::OnField(std::string_view name, std::string_view value) {
  if (malformed_) return;
  if (received_head_) {
    malformed_ = !rules_.OnTrailerField(name, value);
    return;
  }
  const Http2Rules::Field field = rules_.OnField(name, value);
  malformed_ = field == Http2Rules::Field::kMalformed;
  if (field != Http2Rules::Field::kKept) return;
  StoredRequest& request = *request_;
  if (name[0] != ':') {
    const std::string_view kept = request.Keep(name);
    request.headers.emplace_back(kept, request.Keep(value));
  } else if (name == ":path") {
    request.SetTarget(request.Keep(value));
  } else if (name == ":method") {
    request.method = request.Keep(value);
  } else if (name == ":authority") {
    request.authority = request.Keep(value);
  }
}

void Http2Stream::SendHead(int status, const Headers& headers) {
  if (!MaySend()) return;
  KVORUM_CHECK(!std::exchange(head_sent_, true), "a second head");
  no_body_ = request_->method == "HEAD" || status == 204 || status == 304;
  session_->sender_.SendHead(*this, status, headers, BeginHead(status), /*end=*/false);
  session_->host_->WantFlush();
}

void Http2Stream::SendOnlyHead(int status, const Headers& headers) {
  if (MaySend()) {
    KVORUM_CHECK(!std::exchange(head_sent_, true), "a second head");
    session_->sender_.SendHead(*this, status, headers, BeginHead(status), /*end=*/true);
    session_->host_->WantFlush();
  }
  ended_ = true;
}

void Http2Stream::Send(Bytes data) {
  // Data counts as buffered even on a broken connection, so that the producer stops.
  if (ended_ || no_body_ || session_->aborted_ || data.empty()) return;
  KVORUM_CHECK(head_sent_ || session_->broken_, "a body before the head");
  SetSharedBytes(shared_bytes_ + data.size() - data.share());
  session_->sender_.Queue(*this, std::move(data));
  if (queued_bytes() >= kHighWater) over_high_water_ = true;
  session_->ReportMemory();
  session_->host_->WantFlush();
}

void Http2Stream::SetSharedBytes(size_t bytes) {
  session_->shared_bytes_ += bytes - std::exchange(shared_bytes_, bytes);
}

size_t Http2Stream::Room() {
  constexpr int64_t kMinPieceBytes = 4 << 10;
  if (!MaySend()) return 0;
  if (!session_->tight()) return ResponseWriter::Room();
  if (has_turn() && queued_bytes() == 0) {
    return static_cast<size_t>(std::clamp<int64_t>(session_->sender_.MaxFramePayload(*this), kMinPieceBytes,
                                                   Session::kTightRoomBytes));
  }
  session_->sender_.AwaitTurn(*this);
  session_->host_->WantFlush();
  return 0;
}

void Http2Stream::End(const Headers& trailers) {
  if (MaySend()) {
    KVORUM_CHECK(head_sent_, "an end before the head");
    session_->sender_.End(*this, trailers);
    session_->host_->WantFlush();
  }
  ended_ = true;
}

void Http2Stream::Abort(uint32_t http2_error_code) {
  if (MaySend()) {
    session_->sender_.Reset(*this, static_cast<http2::Error>(http2_error_code));
    session_->host_->WantFlush();
  }
  ended_ = true;
}

void Http2Stream::Consume(size_t size) {
  if ((input_paused_ || memory_.waiting()) && !ended_) {
    withheld_ += size;
    return;
  }
  SendWindowUpdate(window_.Consume(size));
}

void Http2Stream::SendWindowUpdate(size_t increment) {
  if (increment == 0 || received_end_ || complete() || session_->broken_) return;
  session_->sender_.SendWindowUpdate(id(), increment);
  session_->host_->WantFlush();
}

void Http2Stream::ResumeInput() {
  input_paused_ = false;
  Consume(std::exchange(withheld_, 0));
}

void Http2Stream::ExpectInput(size_t bytes) {
  memory_.Expect(bytes, loop(), [this] {
    SendWindowUpdate(window_.Grow());
    Consume(std::exchange(withheld_, 0));
  });
}

}  // namespace kvorum::http
