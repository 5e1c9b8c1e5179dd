#include "base/check.h"
#include "base/crc32c.h"
#include "base/utf8.h"
#include "store/v2store/snapshot.h"
#include "store/v2store/store.h"
#include "store/v2store/store_impl.h"

namespace kvorum::v2store {
namespace {

/// etcd's snapshots have U+FFFD for bytes that are no UTF-8, so such names can change their order, or merge.
bool OutlastsSnapshot(std::string_view name) {
  return IsUtf8(name) && name.find("\uFFFD") == std::string_view::npos;
}

class SharedView final : public Store::View {
 public:
  explicit SharedView(Snapshot snapshot) : snapshot_(std::move(snapshot)) {}
  std::string ToJson() const override { return v2store::ToJson(snapshot_); }
  uint32_t Hash() const override {
    uint32_t crc = 0;
    std::vector<Node::Children> path = {Node::Children(*snapshot_.root)};
    while (!path.empty()) {
      const Node* const node = path.back().Next();
      if (node == nullptr) {
        path.pop_back();
      } else if (path.size() == 1) {
        if (node->name() != "0") path.emplace_back(*node);  // that one has the members
      } else if (OutlastsSnapshot(node->name())) {
        crc = Crc32c(crc + static_cast<uint32_t>(path.size()), node->name());
        crc = Crc32c(crc, ToUtf8(node->value().view()));
        path.emplace_back(*node);
      }
    }
    return crc;
  }

 private:
  const Snapshot snapshot_;
};

}  // namespace

Snapshot Store::Impl::TakeSnapshot() const {
  Snapshot snapshot{.past = hub.past(), .stats = counters.Get()};
  absl::ReaderMutexLock lock(&mutex);
  snapshot.root = tree.root();
  snapshot.index = index.load(std::memory_order_relaxed);
  return snapshot;
}

std::unique_ptr<Store::View> Store::SaveView() const {
  return std::make_unique<SharedView>(impl_->TakeSnapshot());
}

absl::Status Store::Recover(std::string_view json) {
  absl::StatusOr<Snapshot> snapshot = SnapshotFromJson(json, impl_->TakeSnapshot());
  if (!snapshot.ok()) return snapshot.status();
  Tree tree(std::move(snapshot->root));
  const uint64_t before = index();
  {
    absl::MutexLock lock(&impl_->mutex);
    std::swap(impl_->tree, tree);
    index_.store(snapshot->index, std::memory_order_release);
    ttls_.store(impl_->tree.expiring().size(), std::memory_order_release);
    impl_->bytes.store(impl_->tree.bytes(), std::memory_order_relaxed);
    auth_changes_.fetch_add(1, std::memory_order_release);
  }
  impl_->counters.Set(snapshot->stats);
  impl_->hub.Restore(std::move(snapshot->past), before, snapshot->index);
  return absl::OkStatus();
}

void Store::SkipTo(uint64_t index) {
  const uint64_t before = index_.exchange(index, std::memory_order_acq_rel);
  KVORUM_CHECK(index >= before);
  impl_->hub.Restore({.events = {}, .start_index = index + 1, .last_index = index}, before, index);
}

}  // namespace kvorum::v2store
