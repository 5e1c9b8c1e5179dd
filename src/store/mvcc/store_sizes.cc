#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "store/mvcc/record_lookup.h"
#include "store/mvcc/store_impl.h"

namespace kvorum::mvcc {
namespace {

/// Limits for one acquisition of the index's lock.
constexpr size_t kRecordsPerBatch = 4096;
constexpr size_t kKeyBytesPerBatch = size_t{256} << 10U;

/// Records that were copied from the index, so that their sizes can be looked up without the lock.
class SizeBatch {
 public:
  SizeBatch() { records_.reserve(kRecordsPerBatch); }

  /// Returns false if the batch is full, and then remembers the record as the next one.
  bool Add(const IndexedKey& key, KeyHistory::Item item, bool is_live) {
    const bool is_new_key = &key != last_key_;
    const bool is_full = records_.size() >= kRecordsPerBatch || keys_.size() >= kKeyBytesPerBatch;
    // A cursor cannot point between two changes of a key in one transaction.
    if (is_full && (is_new_key || item.main != records_.back().item.main)) {
      next_ = {.key = std::string(key.view()), .revision = is_new_key ? 0 : item.main};
      return false;
    }
    if (is_new_key) keys_.append(key.view());
    last_key_ = &key;
    records_.push_back(
        {.item = item, .key_offset = keys_.size() - key.size, .key_bytes = key.size, .is_live = is_live});
    return true;
  }

  /// A record that a compaction has removed in the meantime keeps the size 0.
  absl::Status LookUp(backend::ReadView& view) {
    return LocateRecords(
        view, records_.size(), [this](size_t at) { return records_[at].item; },
        [&](size_t at, const std::optional<backend::Located>& found) {
          if (!found) return;
          records_[at].stored_bytes = std::ssize(found->value);
          records_[at].plain_bytes = static_cast<int64_t>(PlainSizeOf(view, *found));
        });
  }

  void Visit(absl::FunctionRef<void(const RevisionSize& record)> visit) const {
    const std::string_view keys = keys_;
    for (const Entry& record : records_) {
      visit({.key = keys.substr(record.key_offset, record.key_bytes),
             .is_live = record.is_live,
             .is_deletion = record.item.tombstone != 0,
             .revision = record.item.main,
             .plain_bytes = record.plain_bytes,
             .stored_bytes = record.stored_bytes});
    }
  }

  const std::optional<SizeCursor>& next() const { return next_; }

 private:
  struct Entry {
    KeyHistory::Item item{};
    size_t key_offset = 0;  ///< in `keys_`
    size_t key_bytes = 0;
    bool is_live = false;
    int64_t plain_bytes = 0;
    int64_t stored_bytes = 0;
  };

  std::string keys_;
  std::vector<Entry> records_;
  const IndexedKey* last_key_ = nullptr;  // only compared, and only under the lock
  std::optional<SizeCursor> next_;
};

}  // namespace

absl::StatusOr<std::optional<SizeCursor>> StoreImpl::VisitSizes(
    const SizeCursor& from, std::string_view end, bool with_history,
    absl::FunctionRef<void(const RevisionSize& record)> visit) {
  KVORUM_CHECK(!end.empty());
  // The record that marks a raised revision has the empty key, which no client can write.
  const KeyRange range{.key = from.key.empty() ? std::string_view("\0", 1) : from.key, .end = end};
  for (;;) {
    SizeBatch batch;
    uint64_t index_generation = 0;
    {
      const absl::ReaderMutexLock lock(&mutex_);
      index_generation = generation_.load(std::memory_order_acquire);
      if (with_history) {
        index_.ForEachRevision(range, std::max<int64_t>(from.revision, 0), current_revision(),
                               [&batch](const IndexedKey& key, KeyHistory::Item item, bool is_live) {
                                 return batch.Add(key, item, is_live);
                               });
      } else {
        index_.ForEach(range, current_revision(), [&batch](const IndexedKey& key, Revision revision) {
          return batch.Add(key, PutAt(revision), true);
        });
      }
    }
    uint64_t view_generation = 0;
    const std::unique_ptr<backend::ReadView> view = NewView(&view_generation);
    if (view_generation != index_generation) continue;  // a snapshot has replaced the database
    KVORUM_RETURN_IF_ERROR(batch.LookUp(*view));
    batch.Visit(visit);
    return batch.next();
  }
}

}  // namespace kvorum::mvcc
