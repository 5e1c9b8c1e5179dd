#pragma once

#include <memory>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "store/mvcc/watch_hub.h"

namespace kvorum::mvcc {

class WatchStreamImpl final : public WatchStream {
 public:
  WatchStreamImpl(WatchHubImpl* hub, absl::AnyInvocable<void()> ready);
  ~WatchStreamImpl() override;

  absl::StatusOr<int64_t> Watch(int64_t watch_id, WatchSpec spec) override;
  bool Cancel(int64_t watch_id) override;
  std::vector<int64_t> CancelUnless(absl::FunctionRef<bool(const KeyRange&)> allowed) override;
  std::vector<WatchBatch> Take(size_t max_bytes, bool hold) override;
  int64_t SyncedRevision() override;
  int64_t SyncedRevision(int64_t watch_id) override;
  size_t watcher_count() const override { return watchers_.size(); }

 private:
  void TakeCursor(QueuedEvent& event, std::vector<WatchBatch>* batches);
  /// Forgets a watcher that has ended by itself, and gives the notice for it.
  WatchBatch Notice(Watcher* watcher, int64_t compact_revision, const absl::Status& failure);
  bool IsInUse(int64_t watch_id) const { return watchers_.contains(watch_id) || gone_.contains(watch_id); }
  void Forget(const Watcher& watcher);

  WatchHubImpl& hub_;
  const std::shared_ptr<StreamState> state_;
  /// Each holds a reference.
  absl::flat_hash_map<int64_t, Watcher*> watchers_;
  absl::flat_hash_set<int64_t> gone_;  ///< ended by a notice, and not cancelled since
  int64_t next_id_ = 0;
  absl::btree_multiset<int64_t> starts_;  ///< the start revisions of the watchers that have one
};

}  // namespace kvorum::mvcc
