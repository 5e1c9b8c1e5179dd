#pragma once

#include <atomic>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "bootstrap/record_file.h"
#include "repair/parts.h"

namespace kvorum::repair {

/// Keeps what the record says of the other members up to date, and gives their acked indexes to the member.
/// These rise with every write, and an old one is still true, so they are saved only now and then. On one
/// thread, which never waits for the disk.
class PeerMemory {
 public:
  /// Borrows `record`.
  PeerMemory(const Parts& parts, bootstrap::RecordFile* record, std::chrono::nanoseconds save_interval);

  /// Takes in the member's health.
  void Update();
  /// Has the writer save what is not saved yet.
  void Flush();
  /// Writes the record unless it has what was last flushed, which also mends a damaged one. Thread-safe;
  /// waits for the disk.
  void Save();

 private:
  struct Known {
    std::optional<recovery::Peers> peers;
    bool requires_tls = false;
    identity::HistoryId history{};
    health::RevisionAges revision_ages{};
    bool operator==(const Known&) const = default;
  };

  /// 0 if it is void.
  uint64_t OnlyVoterSince(const recovery::Peers& peers) const;
  void TellMember();
  /// In more than acked indexes and ages that have risen.
  bool DiffersFromSaved() const;

  member::Member& member_;
  bootstrap::RecordFile& record_;
  const std::chrono::nanoseconds save_interval_;
  Executor& writer_;
  Logger& logger_;
  const backend::Backend& backend_;
  Known known_;
  mutable absl::Mutex mutex_;
  Known saved_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_save_;
  std::atomic<bool> is_writing_{false};
};

}  // namespace kvorum::repair
