#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/bytes.h"
#include "store/backend/backend.h"
#include "store/mvcc/types.h"

namespace kvorum::mvcc {

/// One change of a key. The views live as long as what they were read from.
struct HistoryChange {
  Revision revision;
  bool tombstone = false;
  bool creates = false;  ///< a put of a key that did not exist
  std::string_view key;
  std::string_view record;  ///< checked, but as stored: see ReadView::Decompress
};

/// The record of a put. The view lives as long as what it was read from.
struct StoredPut {
  Revision revision;
  std::string_view stored;  ///< checked, but perhaps compressed
};

/// The event of a change, as EncodeEvent makes it. The records are copied straight from `view`, or else
/// decompressed in `buffer`. Errors: DataLoss.
absl::StatusOr<Bytes> EncodeChange(backend::ReadView& view, const HistoryChange& change,
                                   const std::optional<StoredPut>& previous, std::string& buffer);

/// What the watch hub reads of the store's past. Thread-safe.
class WatchHistory {
 public:
  virtual ~WatchHistory() = default;

  virtual int64_t current_revision() const = 0;
  virtual int64_t compact_revision() const = 0;
  /// The records that this revision and later ones need are all in the database. Follows the compact revision
  /// when the compaction begins to remove records.
  virtual int64_t oldest_stored_revision() const = 0;
  virtual std::unique_ptr<backend::ReadView> NewView() = 0;

  /// Whether a read may end inside a main revision.
  enum class Split : uint8_t { kOnlyVeryLarge, kAnywhere };
  /// The changes from `from` on with main <= to, oldest first, until `max_records` or a megabyte, and the
  /// last main revision begun, are read. Returns where to go on. Where it is under the compact revision by
  /// the end, changes may be missing. After an error, `changes` has those before it.
  /// If `wanted` is not empty, the changes of other keys may be left out. That REQUIRES: from.sub == 0
  virtual absl::StatusOr<Revision> ReadChanges(backend::ReadView& view, Revision from, int64_t to,
                                               size_t max_records, Split split,
                                               std::span<const KeyRange> wanted,
                                               std::vector<HistoryChange>* changes) = 0;

  /// The record that the key had at `revision`; nothing where it had none, or where that was compacted.
  absl::StatusOr<std::optional<StoredPut>> RecordAt(backend::ReadView& view, std::string_view key,
                                                    int64_t revision) {
    if (revision < compact_revision()) return std::nullopt;
    return StoredRecordAt(view, key, revision);
  }
  /// The same, but also for a compacted revision from oldest_stored_revision() on.
  virtual absl::StatusOr<std::optional<StoredPut>> StoredRecordAt(backend::ReadView& view,
                                                                  std::string_view key, int64_t revision) = 0;
};

}  // namespace kvorum::mvcc
