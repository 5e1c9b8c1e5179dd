#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backend/backend.h"
#include "base/bytes.h"
#include "mvcc/types.h"

namespace kvorum::mvcc {

/// One change of a key. The views live as long as what they were read from.
struct HistoryChange {
  Revision revision;
  bool tombstone = false;
  bool creates = false;  ///< a put of a key that did not exist
  std::string_view key;
  std::string_view record;  ///< checked, but as stored: see ReadView::Decompress
};

/// What the watch hub reads of the store's past. Thread-safe.
class WatchHistory {
 public:
  virtual ~WatchHistory() = default;

  virtual int64_t compact_revision() const = 0;
  virtual std::unique_ptr<backend::ReadView> NewView() = 0;
  /// Whether the events of one revision may take `bytes` (docs/limits.md, "Size limits").
  virtual bool MayHoldRevision(size_t bytes) const = 0;
  /// Always allowed.
  static constexpr size_t kUsualRevisionBytes = 16 << 20;

  /// The changes from `from` on with main <= to, oldest first, until `max_records` or a megabyte, and the
  /// last main revision begun, are read. Returns where to go on, which is inside a main revision only if that
  /// is very large. Where it is under the compact revision by the end, changes may be missing. After an
  /// error, `changes` has those before it.
  virtual absl::StatusOr<Revision> ReadChanges(backend::ReadView& view, Revision from, int64_t to,
                                               size_t max_records, std::vector<HistoryChange>* changes) = 0;

  /// The record that the key had at `revision`; nothing where it had none, or where that was compacted.
  virtual absl::StatusOr<std::optional<std::string_view>> RecordAt(backend::ReadView& view,
                                                                   std::string_view key,
                                                                   int64_t revision) = 0;
};

}  // namespace kvorum::mvcc
