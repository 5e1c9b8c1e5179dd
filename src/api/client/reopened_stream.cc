#include "api/client/reopened_stream.h"

#include <algorithm>
#include <utility>

namespace kvorum::client {
namespace {

constexpr std::chrono::milliseconds kInitialBackoff(20);
constexpr std::chrono::milliseconds kMaxBackoff(1000);

}  // namespace

void ReopenedStream::Begin() {
  Cluster::Subscriber subscriber;
  subscriber.on_failover = [weak = weak_from_this()] {
    if (const auto self = weak.lock(); self != nullptr && self->stream_ != nullptr) self->Reopen();
  };
  subscriber.on_stop = [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Fail(absl::CancelledError("the client was closed"));
  };
  subscriber_ = cluster_->Subscribe(std::move(subscriber));
  Open();
}

void ReopenedStream::Open() {
  if (ended_) return;
  const uint64_t attempt = attempt_;
  opened_ = SystemClock().Now();
  grpc::ClientConnection::StreamCallbacks callbacks;
  callbacks.on_message = [weak = weak_from_this(), attempt](std::string_view message) {
    if (const auto self = weak.lock()) self->OnMessage(attempt, message);
  };
  callbacks.on_end = [weak = weak_from_this(), attempt](const absl::Status& status) {
    if (const auto self = weak.lock(); self != nullptr && attempt == self->attempt_) self->Break(status);
  };
  cluster_->OpenStream(method_, std::move(callbacks),
                       [weak = weak_from_this(),
                        attempt](absl::StatusOr<std::unique_ptr<grpc::ClientConnection::Stream>> stream) {
                         if (const auto self = weak.lock()) self->OnOpen(attempt, std::move(stream));
                       });
}

void ReopenedStream::OnOpen(uint64_t attempt,
                            absl::StatusOr<std::unique_ptr<grpc::ClientConnection::Stream>> stream) {
  if (attempt != attempt_) return;
  if (!stream.ok()) return Break(stream.status());
  stream_ = *std::move(stream);
  stream_->Send(callbacks_.on_open());
}

void ReopenedStream::OnMessage(uint64_t attempt, std::string_view message) {
  if (attempt != attempt_) return;
  callbacks_.on_message(message);
  if (attempt == attempt_) cluster_->NoteContact();
}

void ReopenedStream::Break(const absl::Status& status) {
  if (!ended_) cluster_->Recover(status) ? Reopen() : Fail(status);
}

void ReopenedStream::Reopen() {
  Drop();
  if (SystemClock().Now() - opened_ > kMaxBackoff) backoff_ = {};
  const auto backoff = std::exchange(
      backoff_, std::clamp<std::chrono::nanoseconds>(2 * backoff_, kInitialBackoff, kMaxBackoff));
  cluster_->loop().PostAfter(backoff, [weak = weak_from_this(), attempt = attempt_] {
    if (const auto self = weak.lock(); self != nullptr && attempt == self->attempt_) self->Open();
  });
}

void ReopenedStream::Drop() {
  ++attempt_;
  // The caller may be one of the stream's callbacks.
  if (stream_ != nullptr) cluster_->loop().Post([old = std::move(stream_)] {});
}

void ReopenedStream::Send(std::string_view message) {
  if (stream_ != nullptr) stream_->Send(message);
}

void ReopenedStream::End() {
  if (std::exchange(ended_, true)) return;
  ++attempt_;
  cluster_->Unsubscribe(subscriber_);
  stream_.reset();
}

void ReopenedStream::Fail(const absl::Status& status) {
  if (ended_) return;
  End();
  callbacks_.on_end(status);
}

}  // namespace kvorum::client
