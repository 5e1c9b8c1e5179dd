#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <span>
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory_budget.h"
#include "base/memory_gauge.h"
#include "base/metrics.h"
#include "store/backend/backend.h"
#include "store/mvcc/selection.h"
#include "store/mvcc/types.h"
#include "store/mvcc/watch.h"

namespace kvorum::mvcc {

struct StoreOptions {
  backend::Backend* backend = nullptr;   ///< borrowed
  LeaseBinder* leases = nullptr;         ///< borrowed; null: keys have no leases
  Logger* logger = &NullLogger();        ///< borrowed
  metrics::Registry* metrics = nullptr;  ///< borrowed; may be null
  const Clock* clock = nullptr;          ///< borrowed; for durations in metrics and logs alone
  MemoryBudget budget{};                 ///< for the events that wait for watchers
  const MemoryGauge* memory = nullptr;   ///< borrowed; null: memory is never short
};

struct HeldRange;

struct RangeOptions {
  KeyRange range;
  int64_t revision = 0;  ///< <= 0: the newest
  int64_t limit = 0;     ///< <= 0: no limit
  bool count_only = false;
  /// The walk over the index may end at the limit; RangeResult::count is then just what was seen. For reads
  /// in pieces, each of which would count all that follow again.
  bool skip_count = false;
  /// Records of the database may come unchecked: see RangeResult::Check.
  bool check_later = false;
  /// With `check_later`: records may come without their values.
  bool keys_only = false;
  bool is_uncounted = false;  ///< no read of its own, so the metrics leave it out
  Selection selection{};      ///< applied before the limit
  /// Gives no records, but their revisions in RangeResult::unchecked, for `listed`.
  bool only_revisions = false;
  /// Reads these records instead of searching the range. REQUIRES: they were found at `revision`
  std::span<const Revision> listed{};
  /// Lets the read succeed after a compaction. Gives no count. REQUIRES: check_later; the same revision;
  /// `listed`, or a limit and a plain selection of the held range from some key on
  const HeldRange* held = nullptr;
};

/// What a range found. A record is an encoded mvccpb.KeyValue, ready to be copied into a reply; the views
/// live as long as the result.
struct RangeResult {
  int64_t revision = 0;  ///< the store's, when it was read
  int64_t count = 0;     ///< of keys in the range, whatever the limit
  std::vector<std::string_view> records;
  std::unique_ptr<backend::ReadView> pin;
  /// Of `check_later`: beside each record its revision where it is to be checked, else zero.
  std::vector<Revision> unchecked;
  /// Where a range goes on behind the last record. Empty without records, and for a single key.
  std::string next_key;

  // Of a read with `check_later`, whose records are as they are stored.

  /// Makes records[i] fit for use. Errors: DataLoss.
  absl::Status Check(size_t i);
  /// The same without keeping it: it may be in `buffer`.
  absl::StatusOr<std::string_view> Read(size_t i, std::string& buffer) const;
  /// The size that it has then.
  size_t SizeOf(size_t i) const {
    return unchecked[i] == Revision{} ? records[i].size() : pin->PlainSize(records[i]);
  }
};

/// One key's past, newest first, as far as it was not compacted.
struct KeyChanges {
  struct Change {
    Revision revision;
    std::string_view record;  ///< an encoded mvccpb.KeyValue; of a deletion with the key alone
    bool deleted = false;
  };
  int64_t revision = 0;  ///< the store's, when it was read
  std::vector<Change> changes;
  std::unique_ptr<backend::ReadView> pin;  ///< the records live as long
};

struct HashResult {
  uint32_t hash = 0;
  int64_t revision = 0;           ///< the revision hashed
  int64_t compact_revision = -1;  ///< -1: never compacted
  int64_t current_revision = 0;
};

/// The size of one revision of a key.
struct RevisionSize {
  std::string_view key;
  bool is_live = false;  ///< otherwise history: an old value, or a deletion
  bool is_deletion = false;
  int64_t revision = 0;
  int64_t plain_bytes = 0;
  int64_t stored_bytes = 0;  ///< after compression
};

/// Where Store::VisitSizes continues.
struct SizeCursor {
  std::string key;
  int64_t revision = 0;  ///< the older revisions of `key` have been visited
};

class WriteTxn;

/// The multi-version store: an index of keys in memory over the revisions in the backend
/// (docs/internals/etcd/backend-schema.md). One writer thread; reads from any thread, which hold a shared
/// lock for the walk over the index only.
class Store {
 public:
  /// Builds the index from what the backend holds, and attaches keys to their leases. An interrupted
  /// compaction goes on: see `compacting()`.
  static absl::StatusOr<std::unique_ptr<Store>> Open(const StoreOptions& options);
  virtual ~Store() = default;

  /// Thread-safe. Errors: CompactedError, FutureRevisionError, DataLoss.
  virtual absl::StatusOr<RangeResult> Range(const RangeOptions& options) = 0;

  /// Keeps `range` readable at `revision` while the result lives, unless memory gets short. Null if the
  /// revision is compacted already. Thread-safe; the result is shared with the writer.
  virtual std::shared_ptr<const HeldRange> Hold(const KeyRange& range, int64_t revision) = 0;

  /// The last `most` changes of a key before revision `before`. They end early once there are two or more
  /// that exceed kChangesBytes. Thread-safe. Errors: DataLoss.
  virtual absl::StatusOr<KeyChanges> Changes(std::string_view key, int64_t before, size_t most) = 0;
  static constexpr size_t kChangesBytes = size_t{2} << 20;

  /// The first `most` keys of a range, as they are now, or fewer if they are long. `visit` runs under the
  /// lock of the index and may do no more than copy the key. Gives where to go on, or nothing at the range's
  /// end. Thread-safe.
  virtual std::optional<std::string> VisitKeys(
      const KeyRange& range, size_t most,
      absl::FunctionRef<void(std::string_view key, Revision revision)> visit) = 0;
  /// Visits a few thousand records from `from` to the range end `end`, by key, and returns where to continue.
  /// Neither verifies nor decompresses values. Thread-safe. Errors: DataLoss. REQUIRES: `end` is not empty
  virtual absl::StatusOr<std::optional<SizeCursor>> VisitSizes(
      const SizeCursor& from, std::string_view end, bool with_history,
      absl::FunctionRef<void(const RevisionSize& record)> visit) = 0;
  /// How many keys there are. Thread-safe; takes no longer for many.
  virtual int64_t CountKeys(const KeyRange& range) = 0;
  /// How many keys a read at an old revision has to look at, deleted ones included. Thread-safe.
  virtual int64_t CountKeysToWalk(const KeyRange& range, int64_t revision) = 0;

  /// Begins or ends keeping the size of each live key in the index, which takes about 5 bytes for each key.
  /// Keys that exist already, also after a Reload, have no size until MeasureSizesStep reaches them.
  /// Writer only. REQUIRES: no transaction is open
  virtual void TrackSizes(bool is_wanted) = 0;
  /// Looks up a few hundred of the missing sizes, without decompressing a value. Returns true if more are
  /// missing. Thread-safe; may wait for the disk. Errors: DataLoss.
  virtual absl::StatusOr<bool> MeasureSizesStep() = 0;
  /// Whether MeasureSizesStep has work left. Thread-safe.
  virtual bool lacks_sizes() const = 0;
  /// The live data in a range, perhaps with a part of the open transaction. Thread-safe; takes no longer for
  /// many keys. REQUIRES: !range.single()
  virtual Usage UsageOf(const KeyRange& range) = 0;
  /// Counters that never fall. No range has grown by more than these counters since the store was
  /// empty. Thread-safe, without a lock.
  virtual Usage growth() const = 0;

  struct ChangeView {
    std::string_view key;
    Revision revision;
    bool created = false;
    bool deleted = false;
    std::string_view value;
  };
  /// The changes from `from` to the end of revision `to` that were not compacted, the oldest first, until
  /// `visit` returns false. Thread-safe. Errors: DataLoss.
  virtual absl::Status VisitChanges(Revision from, int64_t to,
                                    absl::FunctionRef<bool(const ChangeView& change)> visit) = 0;

  /// The writer's next transaction. REQUIRES: none is open.
  virtual std::unique_ptr<WriteTxn> Begin() = 0;

  virtual int64_t current_revision() const = 0;  ///< thread-safe; 1 for an empty store
  virtual int64_t compact_revision() const = 0;  ///< thread-safe; -1 where never compacted

  /// Refuses reads under `revision` from now on and schedules the removal; the writer then calls
  /// `CompactStep` between other work until it returns false. Writer only. Errors: CompactedError,
  /// FutureRevisionError.
  virtual absl::Status StartCompaction(int64_t revision) = 0;
  /// Moves the revision without a change, and starts a compaction there, as a restore with a raised revision
  /// does. Writer only. REQUIRES: `revision` is above the current one
  virtual void SkipTo(int64_t revision) = 0;
  /// One bounded step of the scheduled compaction: at most `max_records` records looked at
  /// (--compaction-batch-limit), a few milliseconds at most. True where there is more to do. Writer only.
  virtual bool CompactStep(size_t max_records) = 0;
  /// Whether the next step should wait for a commit of the database, so that the file does not grow.
  virtual bool TakeCompactionCommit() = 0;
  virtual bool compacting() const = 0;

  /// The hash of the history up to `revision` (0: current), equal to etcd's for the same history.
  /// Thread-safe; reads everything, so not on a request thread. Errors: as Range.
  virtual absl::StatusOr<HashResult> Hash(int64_t revision) = 0;
  /// The same for the store as it is now, in calls of a few milliseconds on any one thread. The last gives
  /// the hash. Errors: Aborted after a compaction or a reload; DataLoss. To be made by the writer.
  using HashSteps = absl::AnyInvocable<absl::StatusOr<std::optional<uint32_t>>()>;
  virtual HashSteps BeginHash() = 0;

  /// The backend's content is about to be replaced by another database's: until `Reload`, reads and watchers
  /// go on with the content of now. Writer only. REQUIRES: no transaction is open
  virtual void BeginReload() = 0;
  /// Goes over to what the backend holds now, as Open does; results that are out keep what they show, and
  /// watchers get what lies between from its history. Errors: DataLoss, after which the store is of no use.
  /// Writer only. REQUIRES: BeginReload, and leases that were loaded anew without keys
  virtual absl::Status Reload() = 0;
  /// Hashes the history up to the revision that StartCompaction was called with last, as it was before, a few
  /// milliseconds at a time, and keeps the result: members compare these
  /// (docs/internals/etcd/backend-schema.md, "Hash"). Nothing where a compaction was under way by then. True
  /// where there is more to do. Thread-safe. REQUIRES: no CompactStep from that StartCompaction until this
  /// returned false. Errors: DataLoss.
  virtual absl::StatusOr<bool> HashCompactionStep() = 0;
  /// What was kept, the newest first, at most kCompactionHashes. `Hash` of such a revision gives the same,
  /// and so what it gave before the compaction. Thread-safe.
  virtual std::vector<HashResult> compaction_hashes() const = 0;
  static constexpr size_t kCompactionHashes = 10;

  virtual WatchHub& watch_hub() = 0;

  /// Live keys. Thread-safe.
  virtual int64_t key_count() const = 0;

  /// Stops the process where an invariant does not hold. For tests and simulation.
  virtual void CheckInvariants() const = 0;
};

/// Changes that become visible together, at revision current + 1. Writer only.
class WriteTxn {
 public:
  /// Ends the transaction if `End` was not called.
  virtual ~WriteTxn() = default;

  /// Sees the changes of this transaction. Errors as Store::Range.
  virtual absl::StatusOr<RangeResult> Range(const RangeOptions& options) = 0;

  /// REQUIRES: a lease that is not 0 exists. The previous lease of the key is let go.
  virtual void Put(std::string_view key, std::string_view value, LeaseId lease) = 0;
  /// How many keys there were.
  virtual int64_t DeleteRange(const KeyRange& range) = 0;

  /// The store's revision as this transaction sees it: current + 1 once something changed.
  virtual int64_t revision() const = 0;
  virtual bool changed() const = 0;

  /// Publishes: readers see the changes, watchers get their events.
  virtual void End() = 0;
  /// Ends a transaction that cannot be completed. Readers and watchers never see its changes. They stay in
  /// the backend's open entry, which must not be ended, and no transaction may follow.
  virtual void Abandon() = 0;
};

}  // namespace kvorum::mvcc
