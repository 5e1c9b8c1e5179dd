#include <utility>

#include "api/client/client_impl.h"
#include "api/client/watcher.h"

namespace kvorum {

class Watch::Impl {
 public:
  explicit Impl(std::shared_ptr<client::Watcher> to) : watcher(std::move(to)) {}

  const std::shared_ptr<client::Watcher> watcher;
};

Watch::Watch(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Watch::~Watch() {
  if (impl_ != nullptr) impl_->watcher->End();
}
Watch::Watch(Watch&&) noexcept = default;
Watch& Watch::operator=(Watch&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}

Watch Client::StartWatch(const KeyRange& keys, OnWatch on_watch, WatchOptions options) {
  auto request = impl_->encoder.Watch(keys, options);
  request.set_start_revision(options.start_revision);
  const auto callback = std::make_shared<OnWatch>(std::move(on_watch));
  client::Watcher::Callbacks callbacks;
  callbacks.on_error = [callback](const absl::Status& status) { (*callback)(status); };
  callbacks.on_response = [callback, impl = impl_](etcdserverpb::WatchResponse& response) {
    if (absl::Status refusal = client::RefusalOf(response); !refusal.ok())
      return (*callback)(std::move(refusal));
    if (response.events().empty()) return;
    WatchBatch batch{.events = {}, .revision = response.events().rbegin()->kv().mod_revision()};
    for (mvccpb::Event& event : *response.mutable_events()) {
      batch.events.push_back(impl->encoder.Decode(event));
    }
    (*callback)(std::move(batch));
  };
  return Watch(std::make_shared<Watch::Impl>(
      client::Watcher::Start(impl_->cluster, std::move(request), std::move(callbacks))));
}

}  // namespace kvorum
