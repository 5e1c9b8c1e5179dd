#include "net/http/http2/frame_reader.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/buffer.h"

namespace kvorum::http {
namespace {

/// Frames that a header block may need besides its first: they hold 16 KiB each.
constexpr size_t kMaxContinuations = 80;
constexpr size_t kMaxSettings = 32;

constexpr size_t kPriorityBytes = 5;
constexpr size_t kSettingBytes = 6;
constexpr size_t kPingBytes = 8;
constexpr size_t kGoAwayBytes = 8;

/// A stream ID or a window increment, without the reserved bit.
uint32_t TakeUint31(std::string_view& fields) { return TakeBigEndian(fields, 4) & http2::kLargestStreamId; }

}  // namespace

void Http2FrameReader::Feed(std::string_view data) {
  while (!data.empty()) {
    switch (part_) {
      case Part::kPreface:
        if (const auto preface = Take(data, http2::kPreface.size())) {
          part_ = Part::kHead;
          if (*preface != http2::kPreface) Fail(http2::Error::kProtocol, "bad_preface");
        }
        break;
      case Part::kHead:
        if (const auto head = Take(data, http2::kFrameHeadBytes)) OnHead(*head);
        break;
      case Part::kFields:
        if (const auto fields = Take(data, fields_)) OnFields(*fields);
        break;
      case Part::kContent:
      case Part::kPadding: {
        size_t& left = part_ == Part::kContent ? content_ : padding_;
        const std::string_view piece = data.substr(0, left);
        data.remove_prefix(piece.size());
        left -= piece.size();
        if (part_ == Part::kContent) OnContent(piece);
        Advance();
        break;
      }
      case Part::kStopped:
        return;
    }
  }
}

std::optional<std::string_view> Http2FrameReader::Take(std::string_view& data, size_t size) {
  const std::string_view taken = data.substr(0, size - held_size_);
  data.remove_prefix(taken.size());
  if (taken.size() == size) return taken;
  BufferWriter(std::span(held_).subspan(held_size_)).Append(taken);
  held_size_ += taken.size();
  if (held_size_ < size) return std::nullopt;
  held_size_ = 0;
  return std::string_view(held_).substr(0, size);
}

void Http2FrameReader::OnHead(std::string_view head) {
  length_ = TakeBigEndian(head, 3);
  type_ = static_cast<http2::FrameType>(TakeBigEndian(head, 1));
  flags_ = static_cast<uint8_t>(TakeBigEndian(head, 1));
  id_ = TakeUint31(head);
  if (!CheckOrder() || !CheckShape()) return;
  content_ = length_;
  part_ = Part::kFields;
  if (type_ == http2::FrameType::kHeaders) {
    block_id_ = id_;
    block_ends_stream_ = Has(http2::kEndStream);
    continuations_ = 0;
    visitor_.OnBlockBegin(id_);
  }
  if (fields_ == 0 && part_ != Part::kStopped) OnFields({});
}

bool Http2FrameReader::CheckOrder() {
  if (std::exchange(first_frame_, false) && (type_ != http2::FrameType::kSettings || Has(http2::kAck))) {
    return Fail(http2::Error::kProtocol, "settings_expected");
  }
  if (type_ != http2::FrameType::kContinuation) {
    return block_id_ == 0 || Fail(http2::Error::kProtocol, "continuation_expected");
  }
  if (block_id_ == 0 || id_ != block_id_) return Fail(http2::Error::kProtocol, "unexpected_continuation");
  return ++continuations_ <= kMaxContinuations || Fail(http2::Error::kEnhanceYourCalm, "header_flood");
}

bool Http2FrameReader::CheckShape() {
  using enum http2::FrameType;
  const size_t pad_length = Has(http2::kPadded) ? 1 : 0;
  bool right_stream = id_ != 0;
  bool right_length = true;
  fields_ = 0;
  switch (type_) {
    case kData:
      fields_ = pad_length;
      break;
    case kHeaders:
      fields_ = pad_length + (Has(http2::kHasPriority) ? kPriorityBytes : 0);
      break;
    case kPriority:
      right_length = length_ == kPriorityBytes;
      fields_ = kPriorityBytes;
      break;
    case kReset:
      right_length = length_ == sizeof(uint32_t);
      break;
    case kSettings:
      if (length_ > kMaxSettings * kSettingBytes)
        return Fail(http2::Error::kEnhanceYourCalm, "too_many_settings");
      right_stream = id_ == 0;
      right_length = Has(http2::kAck) ? length_ == 0 : length_ % kSettingBytes == 0;
      fields_ = std::min(length_, kSettingBytes);
      break;
    case kPushPromise:
      return Fail(http2::Error::kProtocol, "push_from_client");
    case kPing:
      right_stream = id_ == 0;
      right_length = length_ == kPingBytes;
      fields_ = kPingBytes;
      break;
    case kGoAway:
      right_stream = id_ == 0;
      fields_ = kGoAwayBytes;
      break;
    case kWindowUpdate:
      right_stream = true;
      right_length = length_ == sizeof(uint32_t);
      fields_ = sizeof(uint32_t);
      break;
    default:
      right_stream = true;
  }
  if (!right_length || length_ < fields_ || length_ > http2::kDefaultFrameBytes) {
    return Fail(http2::Error::kFrameSize, "bad_frame_size");
  }
  return right_stream || Fail(http2::Error::kProtocol, "bad_stream_id");
}

void Http2FrameReader::OnFields(std::string_view fields) {
  using enum http2::FrameType;
  content_ -= fields_;
  if ((type_ == kData || type_ == kHeaders) && Has(http2::kPadded)) {
    padding_ = TakeBigEndian(fields, 1);
    if (padding_ > content_) return void(Fail(http2::Error::kProtocol, "bad_padding"));
    content_ -= padding_;
  }
  if (type_ == kPriority || (type_ == kHeaders && Has(http2::kHasPriority))) {
    if (TakeUint31(fields) == id_) return void(Fail(http2::Error::kProtocol, "depends_on_itself"));
  }
  switch (type_) {
    case kData:
      if (content_ == 0 && !Has(http2::kEndStream)) visitor_.OnIdleFrame();
      if (part_ != Part::kStopped) visitor_.OnDataBegin(id_, length_, content_);
      break;
    case kSettings: {
      if (fields.empty()) break;
      const auto setting = static_cast<http2::Setting>(TakeBigEndian(fields, 2));
      visitor_.OnSetting(setting, static_cast<uint32_t>(TakeBigEndian(fields, 4)));
      if (content_ > 0) return;  // the next one
      break;
    }
    case kPing:
      visitor_.OnPing(fields, Has(http2::kAck));
      break;
    case kWindowUpdate:
      visitor_.OnWindowUpdate(id_, TakeUint31(fields));
      break;
    default:
      break;
  }
  Advance();
}

void Http2FrameReader::OnContent(std::string_view piece) {
  if (type_ == http2::FrameType::kData) {
    visitor_.OnData(id_, piece);
  } else if (block_id_ != 0) {
    visitor_.OnBlockPiece(piece);
  }
}

void Http2FrameReader::Advance() {
  if (part_ == Part::kStopped) return;
  if (content_ > 0) {
    part_ = Part::kContent;
  } else if (padding_ > 0) {
    part_ = Part::kPadding;
  } else {
    part_ = Part::kHead;
    EndFrame();
  }
}

void Http2FrameReader::EndFrame() {
  using enum http2::FrameType;
  switch (type_) {
    case kData:
      if (Has(http2::kEndStream)) visitor_.OnDataEnd(id_);
      return;
    case kHeaders:
    case kContinuation:
      if (!Has(http2::kEndHeaders)) return;
      block_id_ = 0;
      return visitor_.OnBlockEnd(block_ends_stream_);
    case kSettings:
      return Has(http2::kAck) ? visitor_.OnIdleFrame() : visitor_.OnSettingsEnd();
    case kReset:
      return visitor_.OnReset(id_);
    case kGoAway:
      return visitor_.OnGoAway();
    case kPing:
    case kWindowUpdate:
      return;
    default:
      return visitor_.OnIdleFrame();
  }
}

bool Http2FrameReader::Fail(http2::Error error, std::string_view reason) {
  Stop();
  visitor_.OnBadFrame(error, reason);
  return false;
}

}  // namespace kvorum::http
