#include "api/client/observer.h"

#include <utility>

namespace kvorum::client {

void Observer::Begin() {
  cluster_->loop().Post([self = shared_from_this()] { self->Read(); });
}

void Observer::End() {
  ended_ = true;
  cluster_->loop().Post([self = shared_from_this()] {
    if (self->watcher_ != nullptr) std::exchange(self->watcher_, nullptr)->End();
  });
}

void Observer::Read() {
  is_stale_ = is_reading_;
  if (ended_ || std::exchange(is_reading_, true)) return;
  const auto self = shared_from_this();
  cluster_->CallMessage<etcdserverpb::RangeResponse>(
      "/etcdserverpb.KV/Range", request_,
      {.timeout = timeout_, .retry = Retry::kUntilAnswered, .is_wanted = [self] { return !self->ended_; }},
      [self](const absl::StatusOr<etcdserverpb::RangeResponse>& state) { self->OnState(state); });
}

void Observer::OnState(const absl::StatusOr<etcdserverpb::RangeResponse>& state) {
  is_reading_ = false;
  if (ended_) return;
  callbacks_.on_state(state);
  if (!state.ok()) return End();
  if (watcher_ == nullptr && !ended_) WatchFrom(state->header().revision() + 1);
  if (is_stale_) Read();
}

void Observer::WatchFrom(int64_t revision) {
  etcdserverpb::WatchCreateRequest request;
  request.set_key(request_.key());
  request.set_range_end(request_.range_end());
  request.set_start_revision(revision);
  Watcher::Callbacks callbacks;
  callbacks.on_response = [weak = weak_from_this()](const etcdserverpb::WatchResponse& response) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    if (const absl::Status refusal = RefusalOf(response); !refusal.ok()) return self->OnWatchEnd(refusal);
    for (const mvccpb::Event& event : response.events()) {
      if (self->callbacks_.on_event && !self->ended_) self->callbacks_.on_event(response.header(), event);
    }
    self->Read();
  };
  callbacks.on_error = [weak = weak_from_this()](const absl::Status& status) {
    if (const auto self = weak.lock()) self->OnWatchEnd(status);
  };
  watcher_ = Watcher::Start(cluster_, std::move(request), std::move(callbacks));
}

void Observer::OnWatchEnd(const absl::Status& status) {
  watcher_ = nullptr;
  absl::IsOutOfRange(status) ? Read() : OnState(status);
}

}  // namespace kvorum::client
