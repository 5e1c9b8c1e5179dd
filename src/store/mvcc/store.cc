#include "store/mvcc/store.h"

#include <algorithm>

#include "base/planted_bug.h"
#include "base/status.h"
#include "store/mvcc/record_format.h"
#include "store/mvcc/record_lookup.h"
#include "store/mvcc/store_impl.h"

namespace kvorum::mvcc {
namespace {

/// How many keys a reader walks over under one hold of the lock: about 100 µs.
constexpr size_t kWalkedPerHold = 4096;
/// How many bytes of keys are handed to a visitor under one hold of the lock.
constexpr size_t kVisitedBytesPerHold = 256 << 10;

}  // namespace

absl::StatusOr<std::unique_ptr<Store>> Store::Open(const StoreOptions& options) {
  auto store = std::make_unique<StoreImpl>(options);
  KVORUM_RETURN_IF_ERROR(store->Restore());
  return store;
}

StoreImpl::StoreImpl(const StoreOptions& options)
    : backend_(options.backend),
      lease_binder_(options.leases),
      logger_(options.logger),
      clock_(options.clock),
      memory_(options.memory),
      metrics_(options.metrics),
      compactor_(&index_, &mutex_, &held_, backend_, clock_, logger_, &metrics_),
      hub_(this, logger_, &metrics_, options.budget, memory_) {
  KVORUM_CHECK(backend_ != nullptr);
}

absl::Status StoreImpl::ReportMissing(int64_t revision) const {
  absl::Status damage =
      absl::DataLossError(fmt::format("a record of revision {} or before is missing", revision));
  backend_->ReportCorruption(damage);
  return damage;
}

absl::StatusOr<RangeResult> StoreImpl::Range(const RangeOptions& options) {
  if (!options.is_uncounted) metrics_.ranges.Add();
  return Read(options, std::nullopt);
}

std::shared_ptr<const HeldRange> StoreImpl::Hold(const KeyRange& range, int64_t revision) {
  absl::ReaderMutexLock lock(&mutex_);
  return revision < compact_revision() ? nullptr : held_.Add(range, revision);
}

absl::StatusOr<KeyChanges> StoreImpl::Changes(std::string_view key, int64_t before, size_t most) {
  for (;;) {
    KeyChanges result;
    std::vector<KeyHistory::Item> items;
    uint64_t known = 0;
    {
      absl::ReaderMutexLock lock(&mutex_);
      known = generation_.load(std::memory_order_acquire);
      result.revision = current_revision();
      items = index_.Changes(key, std::min(before, result.revision + 1), most);
    }
    uint64_t generation = 0;
    result.pin = NewView(&generation);
    if (generation != known) continue;
    size_t bytes = 0;
    for (const KeyHistory::Item& item : items) {
      if (bytes > kChangesBytes && result.changes.size() > 1) break;
      const bool deleted = item.tombstone != 0;
      KVORUM_ASSIGN_OR_RETURN(
          const auto record,
          result.pin->Get(backend::Bucket::kKey, RevisionKey(item.revision(), deleted).view()));
      if (!record && item.main >= compact_revision()) return ReportMissing(item.main);
      if (!record) break;  // a compaction came this far meanwhile
      bytes += record->size();
      result.changes.push_back({.revision = item.revision(), .record = *record, .deleted = deleted});
    }
    return result;
  }
}

std::optional<std::string> StoreImpl::VisitKeys(
    const KeyRange& range, size_t most,
    absl::FunctionRef<void(std::string_view key, Revision revision)> visit) {
  absl::ReaderMutexLock lock(&mutex_);
  size_t seen = 0;
  size_t bytes = 0;
  std::optional<std::string> next;
  index_.ForEach(range, current_revision(), [&](const IndexedKey& key, Revision revision) {
    if (seen++ == most || bytes >= kVisitedBytesPerHold) {
      next = std::string(key.view());
      return false;
    }
    bytes += key.size;
    visit(key.view(), revision);
    return true;
  });
  return next;
}

int64_t StoreImpl::CountKeys(const KeyRange& range) {
  absl::ReaderMutexLock lock(&mutex_);
  return index_.Count(range, current_revision());
}

int64_t StoreImpl::CountKeysToWalk(const KeyRange& range, int64_t revision) {
  absl::ReaderMutexLock lock(&mutex_);
  return index_.CountChangedAround(range, revision);
}

absl::Status StoreImpl::VisitChanges(Revision from, int64_t to,
                                     absl::FunctionRef<bool(const ChangeView& change)> visit) {
  absl::Status bad;
  const auto scan = [&](std::string_view key, std::string_view value) {
    const std::optional<ParsedRevision> parsed = ParseRevisionKey(key);
    const std::optional<Record> record = ParseRecord(value);
    if (!parsed || !record) {
      bad = absl::DataLossError("a record of the key bucket is malformed");
      return false;
    }
    return visit({.key = record->key,
                  .revision = parsed->revision,
                  .created = !parsed->tombstone && record->create_revision == record->mod_revision,
                  .deleted = parsed->tombstone,
                  .value = record->value});
  };
  KVORUM_RETURN_IF_ERROR(NewView()->Scan(backend::Bucket::kKey, RevisionKey(from).view(),
                                         RevisionKey({to + 1, 0}).view(), scan));
  return bad;
}

absl::Status StoreImpl::CheckReadable(int64_t at, int64_t newest) const {
  if (at > newest) return FutureRevisionError();
  if (at < compact_revision() && !IsPlanted(PlantedBug::kCompactedReadServed)) return CompactedError();
  return absl::OkStatus();
}

absl::StatusOr<RangeResult> StoreImpl::Read(const RangeOptions& options, std::optional<int64_t> newest) {
  for (;;) {
    absl::StatusOr<Found> found = Search(options, newest);
    // A compaction may pass a read on its way; one that wants the newest begins again.
    if (IsCompacted(found.status()) && options.revision <= 0) continue;
    if (absl::IsAborted(found.status())) continue;
    if (!found.ok()) return found.status();
    RangeResult result{.revision = found->current,
                       .count = found->count,
                       .records = {},
                       .pin = nullptr,
                       .unchecked = {},
                       .next_key = std::move(found->next_key)};
    if (found->revisions.empty() && found->indexed.empty()) return result;
    uint64_t generation = 0;
    result.pin = NewView(&generation);
    if (generation != found->generation) continue;
    const absl::StatusOr<bool> complete = Fetch(options, std::move(found->revisions), &result);
    if (!complete.ok()) return complete.status();
    if (*complete && !found->indexed.empty()) found->indexed.MoveInto(result);
    if (*complete) return result;
    if (compact_revision() <= found->at) return ReportMissing(found->at);
    if (options.revision > 0) return CompactedError();
  }
}

template <typename Visit>
absl::Status StoreImpl::Walk(const KeyRange& range, size_t keys, Found* found, Visit visit) {
  std::string cursor(range.key);
  for (size_t seen = 0; seen < keys;) {
    const size_t stop = std::min(keys, seen + kWalkedPerHold);
    absl::ReaderMutexLock lock(&mutex_);
    if (generation_.load(std::memory_order_acquire) != found->generation) {
      return absl::AbortedError("replaced meanwhile");
    }
    KVORUM_RETURN_IF_ERROR(CheckReadable(found->at, found->current));
    const IndexedKey* last = nullptr;
    index_.ForEachWithLife({cursor, range.end}, found->at,
                           [&](const IndexedKey& key, Revision revision, KeyIndex::LifeOf life) {
                             visit(key, revision, life);
                             last = &key;
                             return ++seen < stop;
                           });
    KVORUM_CHECK(seen == stop, "{} keys of {}", seen, stop);
    cursor.assign(last->view());
    cursor.push_back('\0');
  }
  if (keys > 0) found->next_key = std::move(cursor);
  return absl::OkStatus();
}

absl::StatusOr<StoreImpl::Found> StoreImpl::Search(const RangeOptions& options,
                                                   std::optional<int64_t> newest) {
  Found found;
  const auto limit = static_cast<size_t>(std::max<int64_t>(options.limit, 0));
  const bool is_plain = options.selection.is_plain();
  {
    absl::ReaderMutexLock lock(&mutex_);
    found.generation = generation_.load(std::memory_order_acquire);
    found.current = newest.value_or(current_revision());
    found.at = options.revision <= 0 ? found.current : options.revision;
    const bool is_held = options.held != nullptr && !options.held->is_lost;
    if (!is_held || found.at > found.current) KVORUM_RETURN_IF_ERROR(CheckReadable(found.at, found.current));
    if (!options.listed.empty()) {
      found.revisions.assign(options.listed.begin(), options.listed.end());
      return found;
    }
    if (is_held) {
      found.next_key = options.held->Find(index_, options.range, limit, &found.revisions);
      return found;
    }
    if (options.range.single() && is_plain) {
      const std::optional<Revision> revision = index_.Find(options.range.key, found.at);
      found.count = revision.has_value() ? 1 : 0;
      if (revision.has_value() && !options.count_only) found.revisions.push_back(*revision);
      return found;
    }
    const bool is_old_page = limit > 0 && found.at < found.current && is_plain;
    found.count = is_old_page ? counts_.Count(index_, found.generation, options.range, found.at)
                              : index_.Count(options.range, found.at);
    if (options.count_only) return found;
  }
  const auto count = static_cast<size_t>(found.count);
  if (is_plain) {
    const size_t keys = limit > 0 ? std::min(limit, count) : count;
    found.revisions.reserve(keys);
    const auto collect = [&](const IndexedKey& key, Revision at, KeyIndex::LifeOf life) {
      if (!options.keys_only || !found.indexed.Add(key, at, life)) found.revisions.push_back(at);
    };
    KVORUM_RETURN_IF_ERROR(Walk(options.range, keys, &found, collect));
    return found;
  }
  Selector selector(options.selection, count, limit);
  const auto select = [&](const IndexedKey&, Revision at, KeyIndex::LifeOf life) { selector.Add(at, life); };
  KVORUM_RETURN_IF_ERROR(Walk(options.range, count, &found, select));
  found.revisions = selector.Take();
  return found;
}

absl::StatusOr<bool> StoreImpl::Fetch(const RangeOptions& options, std::vector<Revision> revisions,
                                      RangeResult* result) {
  if (options.selection.order == Selection::Order::kValue) {
    const auto limit = static_cast<size_t>(std::max<int64_t>(options.limit, 0));
    KVORUM_ASSIGN_OR_RETURN(const bool is_complete,
                            SortByValue(*result->pin, options.selection.is_descending, limit, &revisions));
    if (!is_complete) return false;
  }
  if (options.only_revisions) {
    result->unchecked = std::move(revisions);
    return true;
  }
  if (options.check_later) return FetchUnchecked(options.held, std::move(revisions), result);
  result->records.reserve(revisions.size());
  for (const Revision& revision : revisions) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> record,
                            result->pin->Get(backend::Bucket::kKey, RevisionKey(revision).view()));
    if (!record.has_value()) return false;
    result->records.push_back(*record);
  }
  return true;
}

Bytes StoreImpl::RescuedRecord(const HeldRange* held, Revision revision) const {
  if (held == nullptr) return {};
  absl::ReaderMutexLock lock(&mutex_);
  const auto found = held->records.find(revision);
  return found == held->records.end() ? Bytes() : found->second;
}

absl::StatusOr<bool> StoreImpl::FetchUnchecked(const HeldRange* held, std::vector<Revision> revisions,
                                               RangeResult* result) {
  result->records.resize(revisions.size());
  bool is_complete = true;
  const auto take = [&](size_t at, const std::optional<backend::Located>& record) {
    if (record) {
      result->records[at] = record->value;
    } else {
      const Bytes rescued = RescuedRecord(held, revisions[at]);
      is_complete = is_complete && !rescued.is_null();
      if (is_complete) result->records[at] = result->pin->Keep(std::string(rescued.view()));
    }
    if (!record || record->checked) revisions[at] = {};
  };
  KVORUM_RETURN_IF_ERROR(
      LocateRecords(*result->pin, revisions.size(), [&](size_t at) { return PutAt(revisions[at]); }, take));
  if (!is_complete) return false;
  result->unchecked = std::move(revisions);
  return true;
}

absl::Status RangeResult::Check(size_t i) {
  if (unchecked[i] == Revision{}) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(records[i],
                          pin->Open(backend::Bucket::kKey, RevisionKey(unchecked[i]).view(), records[i]));
  unchecked[i] = {};
  return absl::OkStatus();
}

absl::StatusOr<std::string_view> RangeResult::Read(size_t i, std::string& buffer) const {
  if (unchecked[i] == Revision{}) return records[i];
  const RevisionKey key(unchecked[i]);
  KVORUM_RETURN_IF_ERROR(pin->Check(backend::Bucket::kKey, key.view(), records[i]));
  return pin->Decompress(backend::Bucket::kKey, key.view(), records[i], buffer);
}

absl::Status StoreImpl::StartCompaction(int64_t revision) {
  KVORUM_CHECK(!in_txn_);
  if (revision <= compact_revision()) return CompactedError();
  if (revision > current_revision()) return FutureRevisionError();
  backend_->Put(backend::Bucket::kMeta, kScheduledCompactKey, Bytes::Copy(RevisionKey({revision, 0}).view()));
  {
    absl::MutexLock lock(&hashes_mutex_);
    to_hash_.reset();
    if (!compacting()) {
      to_hash_ = {.at = revision,
                  .compacted = compact_revision(),
                  .generation = generation_.load(),
                  .before_compaction = true};
    }
  }
  {
    absl::MutexLock lock(&mutex_);
    compacted_.store(revision, std::memory_order_release);
  }
  metrics_.compact_revision.Set(revision);
  compactor_.Start(revision);
  compacting_.store(true, std::memory_order_release);
  return absl::OkStatus();
}

void StoreImpl::SkipTo(int64_t revision) {
  KVORUM_CHECK(revision > current_revision(), "from revision {} to {}", current_revision(), revision);
  // Tools read the revision from the last record. An empty record belongs to a key that no request reaches.
  backend_->Put(backend::Bucket::kKey, RevisionKey({revision, 0}).view(), Bytes::Copy(""));
  {
    absl::MutexLock lock(&mutex_);
    index_.RestorePut("", {revision, 0}, {});
    live_keys_.store(index_.live_count(), std::memory_order_relaxed);
    current_.store(revision, std::memory_order_release);
  }
  metrics_.keys.Set(key_count());
  metrics_.current_revision.Set(revision);
  KVORUM_CHECK(StartCompaction(revision).ok());
  hub_.Restart(revision);
}

bool StoreImpl::CompactStep(size_t max_records) {
  if (abandoned_) return false;
  KVORUM_CHECK(!in_txn_);
  if (oldest_stored_revision() < compact_revision()) {
    if (hub_.RescueStep(compact_revision())) return true;
    oldest_stored_.store(compact_revision(), std::memory_order_release);
  }
  const bool more = compactor_.Step(max_records);
  compacting_.store(more, std::memory_order_release);
  return more;
}

void StoreImpl::BindLease(const IndexedKey* key, LeaseId lease) {
  if (lease_binder_ == nullptr) return;
  const auto it = leases_.empty() ? leases_.end() : leases_.find(key);
  if (it != leases_.end()) {
    if (it->second == lease) return;
    if (!IsPlanted(PlantedBug::kLeaseKeyKept)) lease_binder_->Detach(it->second, key->view());
    leases_.erase(it);
  }
  if (lease == LeaseId(0)) return;
  KVORUM_CHECK(lease_binder_->Exists(lease), "a key for lease {}", lease);
  lease_binder_->Attach(lease, key->view());
  leases_.emplace(key, lease);
}

void StoreImpl::CheckInvariants() const {
  absl::ReaderMutexLock lock(&mutex_);
  index_.CheckInvariants();
  KVORUM_CHECK(compact_revision() <= current_revision());
  if (in_txn_) return;
  KVORUM_CHECK(index_.live_count() == key_count(), "{} keys, not {}", index_.live_count(), key_count());
  for (const auto& [key, lease] : leases_) {
    KVORUM_CHECK(index_.Find(key->view(), current_revision()).has_value(), "a lease on a deleted key");
  }
}

}  // namespace kvorum::mvcc
