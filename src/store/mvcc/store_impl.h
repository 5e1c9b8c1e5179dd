#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "store/mvcc/compactor.h"
#include "store/mvcc/count_cache.h"
#include "store/mvcc/key_index.h"
#include "store/mvcc/keys_only.h"
#include "store/mvcc/store.h"
#include "store/mvcc/store_metrics.h"
#include "store/mvcc/watch_history.h"
#include "store/mvcc/watch_hub.h"

namespace kvorum::mvcc {

class FrozenContent;

/// How readers outside see all of a transaction or nothing: they read at a main revision that is at most
/// `current_`, which the writer raises when the transaction's last change is in index and backend. What the
/// index gains before that is newer than any such revision, and so not there for them.
///
/// When another database takes the place of this one, index and views must not be mixed. `generation_` rises
/// when the backend's content is about to be replaced (from then on views are of what was frozen before) and
/// when the index was; a reader whose view is not of the generation in which it looked at the index begins
/// again.
class StoreImpl final : public Store, public WatchHistory {
 public:
  explicit StoreImpl(const StoreOptions& options);
  ~StoreImpl() override;

  /// Reads everything from the backend; before any other call.
  absl::Status Restore();

  absl::StatusOr<KeyChanges> Changes(std::string_view key, int64_t before, size_t most) override;
  absl::StatusOr<RangeResult> Range(const RangeOptions& options) override;
  std::optional<std::string> VisitKeys(
      const KeyRange& range, size_t most,
      absl::FunctionRef<void(std::string_view key, Revision revision)> visit) override;
  absl::StatusOr<std::optional<SizeCursor>> VisitSizes(
      const SizeCursor& from, std::string_view end, bool with_history,
      absl::FunctionRef<void(const RevisionSize& record)> visit) override;
  std::shared_ptr<const HeldRange> Hold(const KeyRange& range, int64_t revision) override;
  int64_t CountKeys(const KeyRange& range) override;
  int64_t CountKeysToWalk(const KeyRange& range, int64_t revision) override;
  void TrackSizes(bool is_wanted) override;
  absl::StatusOr<bool> MeasureSizesStep() override;
  bool lacks_sizes() const override;
  Usage UsageOf(const KeyRange& range) override;
  Usage growth() const override { return {.keys = grown_keys_.load(), .bytes = grown_bytes_.load()}; }
  absl::Status VisitChanges(Revision from, int64_t to,
                            absl::FunctionRef<bool(const ChangeView& change)> visit) override;
  std::unique_ptr<WriteTxn> Begin() override;
  int64_t current_revision() const override { return current_.load(std::memory_order_acquire); }
  int64_t compact_revision() const override { return compacted_.load(std::memory_order_acquire); }
  absl::Status StartCompaction(int64_t revision) override;
  void SkipTo(int64_t revision) override;
  bool CompactStep(size_t max_records) override;
  bool TakeCompactionCommit() override { return compactor_.TakeCommit(); }
  bool compacting() const override { return compacting_.load(std::memory_order_acquire); }
  absl::StatusOr<HashResult> Hash(int64_t revision) override;
  HashSteps BeginHash() override;
  void BeginReload() override;
  absl::Status Reload() override;
  absl::StatusOr<bool> HashCompactionStep() override;
  std::vector<HashResult> compaction_hashes() const override;
  WatchHub& watch_hub() override { return hub_; }
  int64_t key_count() const override { return live_keys_.load(std::memory_order_relaxed); }
  void CheckInvariants() const override;

  std::unique_ptr<backend::ReadView> NewView() override {
    uint64_t generation = 0;
    return NewView(&generation);
  }
  int64_t oldest_stored_revision() const override { return oldest_stored_.load(std::memory_order_acquire); }
  absl::StatusOr<Revision> ReadChanges(backend::ReadView& view, Revision from, int64_t to, size_t max_records,
                                       Split split, std::span<const KeyRange> wanted,
                                       std::vector<HistoryChange>* changes) override;
  absl::StatusOr<std::optional<StoredPut>> StoredRecordAt(backend::ReadView& view, std::string_view key,
                                                          int64_t revision) override;

 private:
  class Txn;

  /// What a range found in the index.
  struct Found {
    uint64_t generation = 0;
    int64_t current = 0;
    int64_t at = 0;  ///< the revision read
    int64_t count = 0;
    std::vector<Revision> revisions;  ///< of the records to read
    IndexedRecords indexed;
    std::string next_key;
  };

  /// `newest`: the revision that the reader may see at most; nothing: the published one.
  absl::StatusOr<RangeResult> Read(const RangeOptions& options, std::optional<int64_t> newest);
  absl::StatusOr<Found> Search(const RangeOptions& options, std::optional<int64_t> newest);
  /// Visits the first `keys` of the range under the lock, which the writer can get in between.
  template <typename Visit>
  absl::Status Walk(const KeyRange& range, size_t keys, Found* found, Visit visit);
  absl::Status CheckReadable(int64_t at, int64_t newest) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  /// Tells the backend that a record is missing, and returns DataLoss.
  absl::Status ReportMissing(int64_t revision) const;
  /// False where a record is missing.
  absl::StatusOr<bool> Fetch(const RangeOptions& options, std::vector<Revision> revisions,
                             RangeResult* result);
  absl::StatusOr<bool> FetchUnchecked(const HeldRange* held, std::vector<Revision> revisions,
                                      RangeResult* result);
  /// Null if no compaction has moved the record there.
  Bytes RescuedRecord(const HeldRange* held, Revision revision) const;

  /// A view of the content that belongs to the index, and when that was.
  std::unique_ptr<backend::ReadView> NewView(uint64_t* generation);

  /// What is built from the backend's content.
  struct Content {
    KeyIndex index;
    absl::flat_hash_map<const IndexedKey*, LeaseId> leases;
    int64_t current = 1;
    int64_t finished_compaction = -1;
    int64_t scheduled_compaction = -1;
  };
  struct RestoredRecord;
  absl::Status Load(Content* content) const;
  static absl::StatusOr<RestoredRecord> ParseRestored(std::string_view key, std::string_view value);
  void LoadBatch(const std::vector<RestoredRecord>& batch, Content* content) const;
  /// Puts it in the place of what is here, which it gets.
  void Take(Content* content) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ResumeCompaction(const Content& content);
  void AttachLeases();

  /// What is hashed; a compaction or another database meanwhile makes it begin again.
  struct ToHash {
    int64_t at = 0;         ///< the revision
    int64_t compacted = 0;  ///< as of which compaction
    uint64_t generation = 0;
    /// The store has been told to compact to `at`, and has not begun.
    bool before_compaction = false;
  };
  /// A hash in the making.
  struct Hashing {
    ToHash what;
    // First the index is walked.
    std::string cursor;
    /// No key lives at the revision: then etcd hashes every such record that its compaction left.
    bool nothing_lives = true;
    std::vector<Revision> survivors;  ///< of the compaction itself
    std::vector<Revision> kept;       ///< of the records up to the compacted revision; ascending in the end
    // Then the records.
    std::string next_record;  ///< empty until then
    size_t next_kept = 0;
    uint32_t crc = 0;
  };
  /// These take a few milliseconds. True where there is more to do. Errors: Aborted; DataLoss.
  absl::StatusOr<bool> HashStep(Hashing* hashing);
  absl::StatusOr<bool> RecordStep(Hashing* hashing);
  absl::Status KeepStep(Hashing* hashing);
  std::optional<HashResult> KeptHash(int64_t revision) const;
  /// The hash of a compaction to that revision is being made, or will be.
  bool IsBeingKept(int64_t revision);
  bool Stands(const ToHash& what) const {
    return (what.before_compaction || compact_revision() == what.compacted) &&
           generation_.load(std::memory_order_acquire) == what.generation;
  }

  /// The index has no sizes now.
  void RestartSizing() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddGrowth(Usage growth) {
    grown_keys_ += growth.keys;
    grown_bytes_ += growth.bytes;
  }

  /// The key's lease from now on; zero: none. Writer only.
  void BindLease(const IndexedKey* key, LeaseId lease);

  backend::Backend* const backend_;
  LeaseBinder* const lease_binder_;
  Logger* const logger_;
  const Clock* const clock_;
  const MemoryGauge* const memory_;
  StoreMetrics metrics_;
  HeldRanges held_{memory_};

  mutable absl::Mutex mutex_;
  KeyIndex index_ ABSL_GUARDED_BY(mutex_);
  CountCache counts_;

  /// How far MeasureSizesStep has come.
  struct Sizing {
    uint64_t round = 0;                 ///< rises whenever the index loses its sizes
    std::optional<std::string> from{};  ///< all earlier keys have a size; nullopt: nothing is left to do
    bool operator==(const Sizing&) const = default;
  };
  Sizing sizing_ ABSL_GUARDED_BY(mutex_);
  std::atomic<int64_t> grown_keys_{0};
  std::atomic<int64_t> grown_bytes_{0};

  // Written by the writer only; atomic because readers look without its turn. `compacted_` is raised under
  // `mutex_`, so that a walk over the index sees one value.
  // Invariant: compacted_ <= current_
  std::atomic<int64_t> current_{1};
  std::atomic<int64_t> compacted_{-1};
  std::atomic<int64_t> oldest_stored_{-1};  // at most compacted_
  std::atomic<int64_t> live_keys_{0};
  std::atomic<bool> compacting_{false};

  // Written by the writer; see the class comment.
  std::atomic<uint64_t> generation_{0};
  std::atomic<bool> frozen_{false};
  absl::Mutex frozen_mutex_;
  /// The content of before, while the backend's is replaced.
  std::shared_ptr<FrozenContent> frozen_content_ ABSL_GUARDED_BY(frozen_mutex_);  // shared with its views
  /// Held for a step; before hashes_mutex_.
  absl::Mutex hashing_mutex_;
  std::optional<Hashing> hashing_ ABSL_GUARDED_BY(hashing_mutex_);  // of the compaction that was scheduled
  mutable absl::Mutex hashes_mutex_;
  std::optional<ToHash> to_hash_ ABSL_GUARDED_BY(hashes_mutex_);  // of the compaction that was scheduled
  std::deque<HashResult> hashes_ ABSL_GUARDED_BY(hashes_mutex_);  // of compactions, the newest first

  // The writer's.
  bool in_txn_ = false;
  bool tracks_sizes_ = false;
  bool abandoned_ = false;  // the open transaction will never end
  /// Invariant: each key lives.
  absl::flat_hash_map<const IndexedKey*, LeaseId> leases_;
  std::vector<PublishedChange> changes_;  // of the open transaction
  Compactor compactor_;

  WatchHubImpl hub_;
};

}  // namespace kvorum::mvcc
