#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "absl/status/statusor.h"
#include "consensus/wal/entry_locations.h"
#include "operations/archive/format/log_object.h"
#include "operations/archive/writer/archiver_options.h"
#include "operations/archive/writer/recent_log.h"

namespace kvorum::archive {

/// The entries that this member has applied: recent ones from memory, and older ones from the WAL. Take, Skip
/// and last are thread-safe; all other methods must be called from one thread.
class OwnLog {
 public:
  /// Borrows `options`.
  explicit OwnLog(const ArchiverOptions* options) : options_(*options), recent_(options->waiting_bytes) {}

  void Take(std::span<const raft::Entry> entries, int64_t revision) { recent_.Add(entries, revision); }
  void Skip(const RecentLog::State& state) { recent_.Skip(state); }
  RecentLog::State last() const { return recent_.last(); }
  size_t waiting_bytes() const { return recent_.bytes(); }

  /// Frees the entries up to `link`, which belongs to this log and is archived.
  void Release(const Link& link);
  /// Returns about `bytes` of the entries after `*tip`, and advances `*tip`. Errors: NotFound or others if
  /// those entries are no longer available.
  absl::StatusOr<EncodedLog> After(Tip* tip, size_t bytes);
  /// Computes the link from the entries in memory, so its witness or term may be unknown.
  Link LinkAt(uint64_t index, uint64_t look_back_to = 0);
  /// Whether `link` belongs to this log. REQUIRES: `link` is not beyond last()
  HistoryMatch Match(const Link& link);

  /// Removes the WAL segments that the archive no longer needs, but keeps `keep_segments`. While the archive
  /// is behind, a bounded number of segments is kept, and fewer if `free_bytes` is low.
  void Purge();

 private:
  /// Finds at least one committed entry after `index` in the WAL.
  absl::StatusOr<wal::EntryLocations> Locate(uint64_t index);

  const ArchiverOptions& options_;
  RecentLog recent_;
  Link released_;
  /// The committed entries that After has last found in the WAL. They are kept because a search is expensive.
  wal::EntryLocations located_;
};

}  // namespace kvorum::archive
