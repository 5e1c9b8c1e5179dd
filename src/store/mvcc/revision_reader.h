#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/bytes.h"
#include "store/mvcc/watch_history.h"

namespace kvorum::mvcc {

/// The events that a watcher wants of one revision.
struct EventSelection {
  int64_t revision = 0;
  std::string key;
  std::string end;  ///< as KeyRange::end
  bool with_previous = false;
  bool no_put = false;
  bool no_delete = false;

  /// A compaction beyond this revision removes records that the events need.
  int64_t oldest_revision() const { return revision - (with_previous ? 1 : 0); }
};

/// Consecutive changes of a revision, from the sub-revision `first` to before `end`.
struct ChangeSpan {
  int64_t first = 0;
  int64_t end = 0;
};

/// The selected events of some consecutive changes.
struct EventPiece {
  /// Only a single event makes a piece larger.
  static constexpr size_t kMaxBytes = 64 << 10;

  ChangeSpan changes;
  size_t event_count = 0;
  Bytes events;  ///< the wire forms, joined
};

/// Reads parts of a revision that may be too large for memory. Each call takes about a millisecond, and
/// leaves no view of the database open. Errors: DataLoss; CompactedError once a compaction removes the
/// records. Thread-safe.
class RevisionReader {
 public:
  explicit RevisionReader(WatchHistory* history) : history_(*history) {}

  struct Encoded {
    std::vector<EventPiece> pieces;
    int64_t end = 0;  ///< where to continue, if that is before the end of the requested changes
  };
  /// Encodes the selected events of `changes`, up to about a megabyte.
  absl::StatusOr<Encoded> Encode(const EventSelection& selection, ChangeSpan changes) const;

 private:
  absl::StatusOr<Encoded> EncodeUnchecked(const EventSelection& selection, ChangeSpan changes) const;
  absl::StatusOr<Bytes> EncodeEvent(const EventSelection& selection, backend::ReadView& view,
                                    const HistoryChange& change) const;

  WatchHistory& history_;
};

}  // namespace kvorum::mvcc
