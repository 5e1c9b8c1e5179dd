#include "client/watcher.h"

#include <algorithm>

namespace kvorum::client {

void Watcher::Begin() {
  if (ended_) return;
  ReopenedStream::Callbacks callbacks;
  callbacks.on_open = [this] { return CreateRequest(); };
  callbacks.on_message = [this](std::string_view message) { OnMessage(message); };
  callbacks.on_break = [this](const absl::Status& status) { return OnBreak(status); };
  callbacks.on_stop = [this](const absl::Status& status) { Fail(status); };
  stream_ = std::make_shared<ReopenedStream>(cluster_, "/etcdserverpb.Watch/Watch", std::move(callbacks));
  stream_->Open();
}

void Watcher::RequestProgress() {
  etcdserverpb::WatchRequest request;
  request.mutable_progress_request();
  if (stream_ != nullptr) stream_->Send(request.SerializeAsString());
}

void Watcher::End() {
  ended_ = true;
  cluster_->loop().Post([self = shared_from_this()] {
    if (self->stream_ != nullptr) self->stream_->End();
  });
}

std::string Watcher::CreateRequest() const {
  etcdserverpb::WatchRequest request;
  *request.mutable_create_request() = request_;
  request.mutable_create_request()->set_start_revision(next_);
  return request.SerializeAsString();
}

void Watcher::OnMessage(std::string_view message) {
  etcdserverpb::WatchResponse response;
  if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return Fail(absl::InternalError("the server's response cannot be read"));
  }
  if (response.canceled() || response.compact_revision() != 0) {
    if (!ended_.exchange(true)) callbacks_.on_response(response);
    return stream_->End();
  }
  const int64_t told = response.header().revision();
  if (response.created()) {
    // From here on, also on the next member: what happens meanwhile belongs to it.
    if (next_ == 0) next_ = told + 1;
    return;
  }
  const bool progress = response.events().empty();
  // A member that is asked again may begin with what was told.
  auto* events = response.mutable_events();
  const auto first = std::find_if(events->begin(), events->end(), [&](const mvccpb::Event& event) {
    return event.kv().mod_revision() >= next_;
  });
  events->erase(events->begin(), first);
  // Beside events the header says nothing: etcd puts its newest revision there while older events are to
  // come.
  if (!events->empty()) next_ = events->rbegin()->kv().mod_revision() + 1;
  if (progress) next_ = std::max(next_, told + 1);
  if ((progress || !events->empty()) && !ended_) callbacks_.on_response(response);
}

/// The stream's own ends are a matter of the member that it went to.
bool Watcher::OnBreak(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kUnimplemented:
      Fail(status);
      return false;
    default:
      return !ended_;
  }
}

void Watcher::Fail(const absl::Status& status) {
  if (!ended_.exchange(true)) callbacks_.on_error(status);
  stream_->End();
}

}  // namespace kvorum::client
