#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/format/log_object.h"
#include "archive/writer/recent_log.h"
#include "base/env.h"

namespace kvorum::archive {

/// The entries that this member has applied: recent ones from memory, and older ones from the WAL. Take, Skip
/// and last are thread-safe; all other methods must be called from one thread.
class OwnLog {
 public:
  /// Borrows `env`.
  OwnLog(Env* env, std::string wal_dir) : env_(*env), wal_dir_(std::move(wal_dir)) {}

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
  Kinship Knows(const Link& link);

  /// Removes the WAL segments that the archive no longer needs, but keeps `at_least` segments. While
  /// archiving fails, a bounded number of segments is kept, and fewer if `free_bytes` is low.
  void Purge(size_t at_least, uint64_t free_bytes);

 private:
  static constexpr size_t kMostWaitingBytes = size_t{32} << 20;

  /// Reads at least one committed entry after `index` from the WAL.
  absl::StatusOr<std::vector<raft::Entry>> ReadFiles(uint64_t index);

  Env& env_;
  const std::string wal_dir_;
  RecentLog recent_{kMostWaitingBytes};
  Link released_;
  /// Committed entries that After has read from the WAL and not returned yet, because reading is expensive.
  /// About kMostWaitingBytes at most.
  std::vector<raft::Entry> read_ahead_;
};

}  // namespace kvorum::archive
