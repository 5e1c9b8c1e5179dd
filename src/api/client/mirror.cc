#include "kvorum/mirror.h"

#include <atomic>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "api/client/client_impl.h"
#include "api/client/pages.h"
#include "api/client/watcher.h"

namespace kvorum {

/// On the client's thread, except for Begin, End and Read.
class Mirror::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(std::shared_ptr<Client::Impl> client, KeyRange keys, MirrorOptions options)
      : client_(std::move(client)), keys_(std::move(keys)), options_(std::move(options)) {}

  void Begin() {
    client_->cluster->loop().Post([self = shared_from_this()] { self->Load(); });
  }

  void End() {
    ended_ = true;
    client_->cluster->loop().Post([self = shared_from_this()] { self->EndWatch(); });
  }

  void Read(absl::FunctionRef<void(const Pairs&, int64_t)> read) const {
    const absl::ReaderMutexLock lock(&mutex_);
    read(pairs_, revision_);
  }

 private:
  void EndWatch() {
    if (watcher_ != nullptr) std::exchange(watcher_, nullptr)->End();
  }

  void Load() {
    const client::CallOptions call{.timeout = client_->timeout,
                                   .retry = client::Retry::kUntilAnswered,
                                   .is_wanted = [self = shared_from_this()] { return !self->ended_; }};
    LoadPage(std::make_shared<client::Pages>(client_->cluster,
                                             client_->encoder.Range(keys_, {.keys_only = options_.keys_only}),
                                             client::Pages::Options{.call = call, .first_keys = 100}),
             {});
  }

  /// The old copy stays until the new one is complete.
  void LoadPage(const std::shared_ptr<client::Pages>& pages, Pairs loaded) {
    pages->Next([self = shared_from_this(), pages,
                 loaded = std::move(loaded)](absl::StatusOr<etcdserverpb::RangeResponse> page) mutable {
      if (self->ended_) return;
      if (!page.ok()) return self->OnError(page.status());
      for (KeyValue& pair : self->client_->encoder.Decode(*page).pairs) self->Store(std::move(pair), loaded);
      pages->more() ? self->LoadPage(pages, std::move(loaded)) : self->Follow(loaded, pages->revision());
    });
  }

  void Store(KeyValue pair, Pairs& pairs) const {
    if (options_.keys_only) std::string().swap(pair.value);
    KeyValue& stored = pairs[pair.key];
    stored = std::move(pair);
  }

  void Follow(Pairs& loaded, int64_t revision) {
    {
      const absl::MutexLock lock(&mutex_);
      pairs_.swap(loaded);
      revision_ = revision;
    }
    etcdserverpb::WatchCreateRequest request = client_->encoder.Watch(keys_, {});
    request.set_start_revision(revision + 1);
    client::Watcher::Callbacks callbacks;
    callbacks.on_response = [weak = weak_from_this()](etcdserverpb::WatchResponse& response) {
      if (const auto self = weak.lock()) self->Apply(response);
    };
    callbacks.on_error = [weak = weak_from_this()](const absl::Status& error) {
      if (const auto self = weak.lock()) self->OnError(error);
    };
    watcher_ = client::Watcher::Start(client_->cluster, std::move(request), std::move(callbacks));
    Notify(revision);
  }

  void Apply(etcdserverpb::WatchResponse& response) {
    if (const absl::Status refusal = client::RefusalOf(response); !refusal.ok()) return OnError(refusal);
    if (response.events().empty()) return;
    const int64_t revision = response.events().rbegin()->kv().mod_revision();
    {
      const absl::MutexLock lock(&mutex_);
      for (mvccpb::Event& encoded : *response.mutable_events()) {
        Event event = client_->encoder.Decode(encoded);
        if (event.type == Event::Type::kDelete) {
          pairs_.erase(event.pair.key);
        } else {
          Store(std::move(event.pair), pairs_);
        }
      }
      revision_ = revision;
    }
    Notify(revision);
  }

  /// OutOfRange stands for a compaction or a restore.
  void OnError(const absl::Status& error) {
    EndWatch();
    absl::IsOutOfRange(error) && !ended_ ? Load() : Notify(error);
  }

  void Notify(const absl::StatusOr<int64_t>& revision) const {
    if (!ended_ && options_.on_change) options_.on_change(revision);
  }

  const std::shared_ptr<Client::Impl> client_;
  const KeyRange keys_;
  const MirrorOptions options_;
  std::atomic<bool> ended_{false};
  std::shared_ptr<client::Watcher> watcher_;
  mutable absl::Mutex mutex_;
  Pairs pairs_ ABSL_GUARDED_BY(mutex_);
  int64_t revision_ ABSL_GUARDED_BY(mutex_) = 0;
};

Mirror::Mirror(Client& client, const KeyRange& keys, MirrorOptions options)
    : impl_(std::make_shared<Impl>(client.impl(), keys, std::move(options))) {
  impl_->Begin();
}

Mirror::~Mirror() {
  if (impl_ != nullptr) impl_->End();
}

Mirror::Mirror(Mirror&&) noexcept = default;

Mirror& Mirror::operator=(Mirror&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}

std::optional<KeyValue> Mirror::Get(std::string_view key) const {
  std::optional<KeyValue> pair;
  Read([&](const Pairs& pairs, int64_t) {
    if (const auto found = pairs.find(key); found != pairs.end()) pair = found->second;
  });
  return pair;
}

void Mirror::Read(absl::FunctionRef<void(const Pairs&, int64_t)> read) const { impl_->Read(read); }

}  // namespace kvorum
