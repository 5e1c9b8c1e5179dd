#include "store/mvcc/write_txn.h"

#include <algorithm>
#include "store/mvcc/record_format.h"

namespace kvorum::mvcc {
namespace {

/// How many keys are deleted under one hold of the lock.
constexpr size_t kDeletedPerHold = 256;
/// After tombstones of this size, a transaction packs them, and watchers read its changes through cursors.
constexpr size_t kUnpackedTombstoneBytes = 8 << 20;
constexpr size_t kBytesBesideKey = 128;
constexpr size_t kPackBytes = 14'000;

/// The keys of one range are sorted already.
void SortByKey(std::vector<const IndexedKey*>& keys) {
  if (!std::ranges::is_sorted(keys, {}, &IndexedKey::view)) std::ranges::sort(keys, {}, &IndexedKey::view);
}

}  // namespace

std::unique_ptr<WriteTxn> StoreImpl::Begin() { return std::make_unique<Txn>(this); }

StoreImpl::Txn::Txn(StoreImpl* store) : store_(*store), begin_(store->current_revision()) {
  KVORUM_CHECK(!store_.in_txn_, "a transaction inside a transaction");
  store_.in_txn_ = true;
}

absl::StatusOr<RangeResult> StoreImpl::Txn::Range(const RangeOptions& options) {
  ++ranges_;
  return store_.Read(options, revision());
}

void StoreImpl::Txn::Put(std::string_view key, std::string_view value, LeaseId lease) {
  KVORUM_CHECK(!ended_);
  FlushPack();
  const Revision revision = NextRevision();
  const auto record_of = [&](KeyHistory::Life life) {
    return Record{.key = key,
                  .create_revision = life.created,
                  .mod_revision = revision.main,
                  .version = life.version,
                  .value = value,
                  .lease = lease};
  };
  KeyIndex::PutResult put{};
  {
    const auto size_of = [&](KeyHistory::Life life) { return RecordSize(record_of(life)); };
    absl::MutexLock lock(&store_.mutex_);
    put = store_.tracks_sizes_ ? store_.index_.PutSized(key, revision, size_of)
                               : store_.index_.Put(key, revision);
    if (lease != LeaseId(0)) put.key->needs_record = 1;
  }
  Bytes record = EncodeRecord(record_of(put.life));
  // After the index has changed, so that whoever sees the growth also sees the key.
  store_.AddGrowth({.keys = put.life.version == 1 ? 1 : 0, .bytes = static_cast<int64_t>(record.size())});
  store_.backend_->Put(backend::Bucket::kKey, RevisionKey(revision).view(), record);
  store_.BindLease(put.key, lease);
  ++puts_;
  if (put.life.version == 1) ++live_delta_;
  store_.metrics_.put_bytes.Add(key.size() + value.size());
  store_.changes_.push_back({.key = put.key->view(),
                             .record = std::move(record),
                             .tombstone = false,
                             .creates = put.life.created == revision.main});
}

std::vector<const IndexedKey*> StoreImpl::Txn::LiveKeys(const KeyRange& range) {
  std::vector<const IndexedKey*> keys;
  absl::ReaderMutexLock lock(&store_.mutex_);
  store_.index_.ForEach(range, revision(), [&](const IndexedKey& key, Revision) {
    keys.push_back(&key);
    return true;
  });
  return keys;
}

int64_t StoreImpl::Txn::DeleteRange(const KeyRange& range) {
  KVORUM_CHECK(!ended_);
  ++deletes_;
  const std::vector<const IndexedKey*> keys = LiveKeys(range);
  for (size_t done = 0; done < keys.size();) {
    const size_t stop = std::min(keys.size(), done + kDeletedPerHold);
    const size_t first = done;
    const int64_t first_sub = next_sub_;
    {
      absl::MutexLock lock(&store_.mutex_);
      for (; done < stop; ++done) {
        KVORUM_CHECK(store_.index_.Tombstone(keys[done]->view(), NextRevision()) == keys[done]);
      }
    }
    for (size_t i = first; i < stop; ++i) {
      const Revision revision{begin_ + 1, first_sub + static_cast<int64_t>(i - first)};
      AddTombstone(keys[i], revision);
      store_.BindLease(keys[i], LeaseId(0));
    }
  }
  live_delta_ -= static_cast<int64_t>(keys.size());
  return static_cast<int64_t>(keys.size());
}

void StoreImpl::Txn::AddTombstone(const IndexedKey* indexed, Revision revision) {
  const std::string_view key = indexed->view();
  Bytes record = EncodeTombstone(key);
  tombstone_bytes_ += key.size() + kBytesBesideKey;
  if (tombstone_bytes_ <= kUnpackedTombstoneBytes) {
    store_.backend_->Put(backend::Bucket::kKey, RevisionKey(revision, true).view(), record);
    store_.changes_.push_back({.key = key, .record = std::move(record), .tombstone = true, .creates = false});
    return;
  }
  packed_keys_.push_back(indexed);
  pack_.Add(RevisionKey(revision, true).view(), record.view());
  if (pack_.encoded().size() >= kPackBytes) FlushPack();
}

void StoreImpl::Txn::FlushPack() {
  if (!pack_.encoded().empty()) store_.backend_->PutPack(std::exchange(pack_, {}));
}

void StoreImpl::Txn::End() {
  if (ended_) return;
  ended_ = true;
  FlushPack();
  StoreMetrics& metrics = store_.metrics_;
  if (puts_ > 0) metrics.puts.Add(puts_);
  if (ranges_ > 0) metrics.ranges.Add(ranges_);
  if (deletes_ > 0) metrics.deletes.Add(deletes_);
  if (puts_ + ranges_ + deletes_ > 1) metrics.txns.Add();
  if (changed()) {
    store_.live_keys_.fetch_add(live_delta_, std::memory_order_relaxed);
    metrics.keys.Set(store_.key_count());
    SortByKey(packed_keys_);
    store_.hub_.Publish(revision(), store_.changes_, packed_keys_, [this] {
      store_.current_.store(revision(), std::memory_order_release);
      store_.metrics_.current_revision.Set(revision());
    });
    store_.changes_.clear();
    if (store_.changes_.capacity() > 4096) store_.changes_.shrink_to_fit();
  }
  store_.in_txn_ = false;
}

}  // namespace kvorum::mvcc
