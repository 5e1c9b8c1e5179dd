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

/// The entries that this member has applied: the last ones in memory, and the others in the files of its log.
/// Take, Skip and last are thread-safe; the rest is for one thread.
class OwnLog {
 public:
  /// Borrows `env`.
  OwnLog(Env* env, std::string wal_dir) : env_(*env), wal_dir_(std::move(wal_dir)) {}

  void Take(std::span<const raft::Entry> entries, int64_t revision) { recent_.Add(entries, revision); }
  void Skip(const RecentLog::State& state) { recent_.Skip(state); }
  RecentLog::State last() const { return recent_.last(); }
  size_t waiting_bytes() const { return recent_.bytes(); }

  /// `link` is of this log, and the archive has everything up to it.
  void Release(const Link& link);
  /// About `bytes` of what follows `*tip`, which moves on. Errors: NotFound and others where that is gone.
  absl::StatusOr<EncodedLog> After(Tip* tip, size_t bytes);
  /// As far as memory tells; its witness or its term may not be known.
  Link LinkAt(uint64_t index, uint64_t look_back_to = 0);
  /// Whether `link` is of this log. REQUIRES: it is not beyond last()
  Kinship Knows(const Link& link);

  /// Removes files that the archive does not need, but keeps `at_least`. For one that fails it keeps a
  /// bounded number, and less where the disk has few `free_bytes`.
  void Purge(size_t at_least, uint64_t free_bytes);

 private:
  static constexpr size_t kMostWaitingBytes = size_t{32} << 20;

  /// Some committed entries behind `index`, at least one.
  absl::StatusOr<std::vector<raft::Entry>> ReadFiles(uint64_t index);

  Env& env_;
  const std::string wal_dir_;
  RecentLog recent_{kMostWaitingBytes};
  Link released_;
};

}  // namespace kvorum::archive
