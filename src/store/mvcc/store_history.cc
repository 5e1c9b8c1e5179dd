// What the watch hub reads of the store's past: the methods of WatchHistory.

#include "base/planted_bug.h"
#include "base/status.h"
#include "store/backend/compressed_record.h"
#include "store/mvcc/indexed_changes.h"
#include "store/mvcc/record_format.h"
#include "store/mvcc/store_impl.h"

namespace kvorum::mvcc {
namespace {

using backend::Bucket;

/// One reading of history ends with the revision that exceeds this.
constexpr size_t kHistoryBytesPerRead = 1 << 20;
/// A larger revision is not read at once.
constexpr size_t kRevisionBytesPerRead = 4 << 20;

/// Takes changes in the order of their revisions, until one reading of history has enough.
class ChangeBatch {
 public:
  ChangeBatch(backend::ReadView* view, size_t max_records, WatchHistory::Split split,
              std::vector<HistoryChange>* changes)
      : view_(*view), max_records_(max_records), split_(split), changes_(*changes) {}

  /// Returns false if the batch ends before `revision`.
  bool HasRoomFor(Revision revision) {
    if (changes_.size() < max_records_ && bytes_ < kHistoryBytesPerRead) return true;
    if (changes_.back().revision.main != revision.main) {
      next_ = {changes_.back().revision.main + 1, 0};
    } else if (split_ == WatchHistory::Split::kAnywhere ||
               bytes_ + changes_.size() * 2 * sizeof(HistoryChange) >= kRevisionBytesPerRead) {
      next_ = revision;
    }
    return !next_;
  }

  /// `stored` must live as long as the view. Returns false if the record is malformed.
  bool Add(ParsedRevision at, std::string_view stored) {
    const auto compressed = backend::CompressedRecord::Parse(stored);
    const std::optional<Record> record = ParseRecord(compressed ? compressed->summary : stored);
    if (!record) return false;
    bytes_ += view_.PlainSize(stored);
    changes_.push_back({.revision = at.revision,
                        .tombstone = at.tombstone,
                        .creates = !at.tombstone && record->create_revision == record->mod_revision,
                        .key = record->key,
                        .record = stored});
    return true;
  }

  /// Where to continue, if the batch was offered all changes up to revision `to`.
  Revision Next(int64_t to) const { return next_.value_or(Revision{to + 1, 0}); }

 private:
  backend::ReadView& view_;
  const size_t max_records_;
  const WatchHistory::Split split_;
  std::vector<HistoryChange>& changes_;
  size_t bytes_ = 0;
  std::optional<Revision> next_;
};

absl::Status MalformedChangeError() { return absl::DataLossError("a record of the key bucket is malformed"); }

/// The record as it is stored, with a verified checksum.
absl::StatusOr<std::optional<std::string_view>> ReadStored(backend::ReadView& view, const RevisionKey& key) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<backend::Located> located,
                          view.Locate(Bucket::kKey, key.view()));
  if (!located) return std::nullopt;
  if (!located->checked) KVORUM_RETURN_IF_ERROR(view.Check(Bucket::kKey, key.view(), located->value));
  return located->value;
}

absl::StatusOr<Revision> ScanChanges(backend::ReadView& view, Revision from, int64_t to, ChangeBatch& batch) {
  bool is_valid = true;
  const auto visit = [&](std::string_view key, std::string_view scanned) {
    const std::optional<ParsedRevision> at = ParseRevisionKey(key);
    if (at && (at->revision.main > to || !batch.HasRoomFor(at->revision))) return false;
    is_valid = at && batch.Add(*at, IsPlanted(PlantedBug::kScannedValueBorrowed) ? scanned
                                                                                 : view.KeepScanned(scanned));
    return is_valid;
  };
  KVORUM_RETURN_IF_ERROR(view.ScanStored(Bucket::kKey, RevisionKey(from).view(), visit));
  if (!is_valid) return MalformedChangeError();
  return batch.Next(to);
}

}  // namespace

absl::StatusOr<Revision> StoreImpl::ReadChanges(backend::ReadView& view, Revision from, int64_t to,
                                                size_t max_records, Split split,
                                                std::span<const KeyRange> wanted,
                                                std::vector<HistoryChange>* changes) {
  ChangeBatch batch(&view, max_records, split, changes);
  std::optional<IndexedChanges> indexed;
  uint64_t indexed_generation = 0;
  if (!wanted.empty()) {
    const absl::ReaderMutexLock lock(&mutex_);
    indexed_generation = generation_.load(std::memory_order_acquire);
    indexed = FindChanges(index_, wanted, from.main, to, max_records);
  }
  if (!indexed) return ScanChanges(view, from, to, batch);
  for (const KeyHistory::Item& item : indexed->items) {
    if (!batch.HasRoomFor(item.revision())) break;
    const ParsedRevision at{.revision = item.revision(), .tombstone = item.tombstone != 0};
    KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> stored,
                            ReadStored(view, RevisionKey(at.revision, at.tombstone)));
    if (stored && !batch.Add(at, *stored)) return MalformedChangeError();
    if (stored || item.main < compact_revision()) continue;
    // The view may be from before a reload, and the index from after.
    uint64_t generation = 0;
    const std::unique_ptr<backend::ReadView> current = NewView(&generation);
    KVORUM_ASSIGN_OR_RETURN(const auto again, ReadStored(*current, RevisionKey(at.revision, at.tombstone)));
    if (!again && generation == indexed_generation && item.main >= compact_revision())
      return ReportMissing(item.main);
    return ScanChanges(view, at.revision, to, batch);
  }
  return batch.Next(indexed->to);
}

absl::StatusOr<std::optional<StoredPut>> StoreImpl::StoredRecordAt(backend::ReadView& view,
                                                                   std::string_view key, int64_t revision) {
  std::optional<Revision> found;
  {
    const absl::ReaderMutexLock lock(&mutex_);
    if (revision < oldest_stored_revision()) return std::nullopt;
    found = index_.Find(key, revision);
  }
  if (!found) return std::nullopt;
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> stored,
                          ReadStored(view, RevisionKey(*found)));
  if (stored) return StoredPut{.revision = *found, .stored = *stored};
  if (revision >= oldest_stored_revision()) return ReportMissing(revision);
  return std::nullopt;
}

}  // namespace kvorum::mvcc
