#include "net/http/http2/sender.h"

#include <algorithm>

#include "base/buffer.h"

namespace kvorum::http {
namespace {

/// Applies even if the client accepts larger frames, because a response waits for one frame of each long
/// response.
constexpr size_t kMaxSentFrameBytes = 64 << 10;
constexpr size_t kKeptBlockBytes = 1 << 10;

}  // namespace

void Http2Sender::SendFrameHead(http2::FrameType type, uint8_t flags, uint32_t id, size_t length) {
  char head[http2::kFrameHeadBytes];
  BufferWriter out(head);
  out.AppendBigEndian(length, 3);
  out.AppendBigEndian(static_cast<uint8_t>(type), 1);
  out.AppendBigEndian(flags, 1);
  out.AppendBigEndian(id, 4);
  output_.Append({head, sizeof head});
}

void Http2Sender::SendFrame(http2::FrameType type, uint8_t flags, uint32_t id, std::string_view payload) {
  SendFrameHead(type, flags, id, payload.size());
  output_.Append(payload);
}

void Http2Sender::SendNumber(http2::FrameType type, uint32_t id, uint32_t number) {
  char payload[4];
  BufferWriter(payload).AppendBigEndian(number, sizeof payload);
  SendFrame(type, 0, id, {payload, sizeof payload});
}

void Http2Sender::SendSettings(std::span<const std::pair<http2::Setting, uint32_t>> settings) {
  std::string payload(6 * settings.size(), '\0');
  BufferWriter out(payload);
  for (const auto& [setting, value] : settings) {
    out.AppendBigEndian(static_cast<uint32_t>(setting), 2);
    out.AppendBigEndian(value, 4);
  }
  SendFrame(http2::FrameType::kSettings, 0, 0, payload);
}

void Http2Sender::SendPing(std::string_view payload, bool ack) {
  SendFrame(http2::FrameType::kPing, ack ? http2::kAck : 0, 0, payload);
}

void Http2Sender::SendGoAway(uint32_t last_id, http2::Error error, std::string_view reason) {
  std::string payload(8, '\0');
  BufferWriter out(payload);
  out.AppendBigEndian(last_id, 4);
  out.AppendBigEndian(static_cast<uint32_t>(error), 4);
  SendFrame(http2::FrameType::kGoAway, 0, 0, payload.append(reason));
}

void Http2Sender::SendWindowUpdate(uint32_t id, size_t increment) {
  SendNumber(http2::FrameType::kWindowUpdate, id, static_cast<uint32_t>(increment));
}

void Http2Sender::SendReset(uint32_t id, http2::Error error) {
  highest_reset_id_ = std::max(highest_reset_id_, id);
  SendNumber(http2::FrameType::kReset, id, static_cast<uint32_t>(error));
}

void Http2Sender::SendBlock(uint32_t id, bool end) {
  http2::FrameType type = http2::FrameType::kHeaders;
  uint8_t flags = end ? http2::kEndStream : 0;
  std::string_view left = block_;
  for (; left.size() > frame_bytes_; left.remove_prefix(frame_bytes_)) {
    SendFrame(type, flags, id, left.substr(0, frame_bytes_));
    type = http2::FrameType::kContinuation;
    flags = 0;
  }
  SendFrame(type, flags | http2::kEndHeaders, id, left);
  active_ = true;
  block_.clear();
  if (block_.capacity() > kKeptBlockBytes) block_.shrink_to_fit();
}

void Http2Sender::SendHead(Response& response, int status, const Headers& headers,
                           std::span<const HeaderView> more, bool end) {
  encoder_.Begin(block_);
  HpackEncoder::AddStatus(block_, status);
  for (const auto& [name, value] : headers) encoder_.Add(block_, name, value);
  for (const auto& [name, value] : more) encoder_.Add(block_, name, value);
  SendBlock(response.id_, end);
  if (!end) return;
  response.state_ = Response::State::kComplete;
  response.unlink();
  Schedule(response);
}

void Http2Sender::AwaitTurn(Response& response) {
  response.turn_ = Response::Turn::kAwaited;
  Schedule(response);
}

void Http2Sender::EndTurn(Response& response) {
  if (response.has_turn()) response.turn_ = Response::Turn::kNone;
  if (response.body_.size() == 0 || !response.is_linked()) return;
  response.unlink();
  sending_.push_front(response);
}

void Http2Sender::Queue(Response& response, Bytes data) {
  queued_bytes_ += data.size();
  response.body_.Push(std::move(data));
  Schedule(response);
}

void Http2Sender::End(Response& response, const Headers& trailers) {
  response.state_ = Response::State::kEnding;
  if (NeedsNoTurn(response)) {
    response.unlink();
    if (response.body_.size() > 0) SendData(response, !trailers.empty());
    SendEnd(response, trailers);
  } else {
    response.trailers_ = trailers;
  }
  Schedule(response);
}

bool Http2Sender::NeedsNoTurn(const Response& response) const {
  const size_t size = response.body_.size();
  if (size == 0) return true;
  const bool alone = response.is_linked() && &sending_.front() == &sending_.back();
  return alone && output_.size() + size <= http2::kDefaultFrameBytes &&
         static_cast<int64_t>(size) <= WindowFor(response);
}

void Http2Sender::Reset(Response& response, http2::Error error) {
  if (response.was_reset()) return;
  SendReset(response.id_, error);
  Forget(response);
  response.state_ = Response::State::kReset;
  Schedule(response);
}

void Http2Sender::Forget(Response& response) {
  response.unlink();
  if (response.body_.size() == 0) return;
  queued_bytes_ -= response.body_.size();
  response.body_ = {};
}

void Http2Sender::Schedule(Response& response) {
  if (response.is_linked()) return;
  const bool awaits = response.turn_ == Response::Turn::kAwaited && response.state_ == Response::State::kOpen;
  if (response.body_.size() > 0 || awaits) {
    if (WindowOf(response) > 0) sending_.push_back(response);
  } else if (response.state_ != Response::State::kOpen) {
    ending_.push_back(response);
  }
}

Http2Sender::Response* Http2Sender::SendNext(size_t limit) {
  const bool ends = !ending_.empty();
  if (!ends && (!HasMore() || output_.size() >= limit)) return nullptr;
  Response& response = (ends ? ending_ : sending_).front();
  response.unlink();
  if (!ends && response.body_.size() == 0) {
    response.turn_ = Response::Turn::kGiven;
    return &response;
  }
  if (!ends) SendData(response, !response.trailers_.empty());
  if (response.body_.size() > 0 || response.state_ == Response::State::kOpen) {
    Schedule(response);
  } else if (response.state_ == Response::State::kEnding) {
    SendEnd(response, response.trailers_);
  }
  return &response;
}

void Http2Sender::SendData(Response& response, bool has_trailers) {
  const int64_t allowed = WindowFor(response);
  if (allowed <= 0) return;  // the initial window has shrunk meanwhile
  const size_t size = std::min({response.body_.size(), frame_bytes_, static_cast<size_t>(allowed)});
  const bool last =
      size == response.body_.size() && response.state_ == Response::State::kEnding && !has_trailers;
  SendFrameHead(http2::FrameType::kData, last ? http2::kEndStream : 0, response.id_, size);
  response.body_.PopInto(&output_, size);
  if (last) response.state_ = Response::State::kComplete;
  queued_bytes_ -= size;
  window_ -= static_cast<int64_t>(size);
  response.credit_ -= static_cast<int64_t>(size);
  active_ = true;
}

void Http2Sender::SendEnd(Response& response, const Headers& trailers) {
  if (std::exchange(response.state_, Response::State::kComplete) == Response::State::kComplete) return;
  if (trailers.empty()) {
    active_ = true;
    return SendFrameHead(http2::FrameType::kData, http2::kEndStream, response.id_, 0);
  }
  encoder_.Begin(block_);
  for (const auto& [name, value] : trailers) encoder_.Add(block_, name, value);
  SendBlock(response.id_, /*end=*/true);
}

void Http2Sender::LimitFrames(uint32_t bytes) { frame_bytes_ = std::min<size_t>(bytes, kMaxSentFrameBytes); }

bool Http2Sender::IncreaseWindow(uint32_t increment) {
  window_ += increment;
  return window_ <= http2::kLargestWindow;
}

bool Http2Sender::IncreaseWindow(Response& response, uint32_t increment) {
  response.credit_ += increment;
  Schedule(response);
  return WindowOf(response) <= http2::kLargestWindow;
}

}  // namespace kvorum::http
