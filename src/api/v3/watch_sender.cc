#include "api/v3/watch_sender.h"

#include <algorithm>
#include <utility>

#include "api/v3/watch_response.h"

namespace kvorum::api_v3 {

void WatchSender::Send(grpc::Payload response) {
  if (is_busy()) {
    waiting_bytes_ += sizeof(response) + response.size();
    waiting_.push_back(std::move(response));
    return;
  }
  counter_.Sent(response.size());
  writer_.Send(std::move(response));
}

void WatchSender::Begin(std::string head, std::shared_ptr<mvcc::EventCursor> cursor, size_t bytes,
                        size_t fragment_bytes) {
  head_ = std::move(head);
  cursor_ = std::move(cursor);
  response_bytes_ = bytes;
  fragment_bytes_ = fragment_bytes;
}

absl::StatusOr<Bytes> WatchSender::ReadPiece() {
  if (message_bytes_ == 0) BeginMessage();
  return cursor_->Next();
}

void WatchSender::BeginMessage() {
  std::string head = head_;
  message_bytes_ = response_bytes_;
  if (head.size() + response_bytes_ >= fragment_bytes_) {
    std::string marked = head;
    MarkAsFragment(marked);
    message_bytes_ = cursor_->BytesWithin(fragment_bytes_ - marked.size() - 1);
    if (message_bytes_ < response_bytes_) head = std::move(marked);
  }
  counter_.Sent(head.size() + message_bytes_);
  writer_.BeginMessage(head, message_bytes_);
}

void WatchSender::SendPiece(Bytes piece) {
  message_bytes_ -= piece.size();
  response_bytes_ -= piece.size();
  writer_.ContinueMessage(std::move(piece));
  if (response_bytes_ > 0) return;
  cursor_ = nullptr;
  waiting_bytes_ = 0;
  for (grpc::Payload& response : std::exchange(waiting_, {})) Send(std::move(response));
}

}  // namespace kvorum::api_v3
