#pragma once

#include <atomic>
#include <map>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/repair/parts.h"

namespace kvorum::repair {

/// Keeps the peers in the identity file up to date, and passes their acked indexes to the member. Those
/// indexes rise with every write, and an old value stays valid, so they are saved only periodically. Runs on
/// one thread, which never waits for the disk.
class PeerMemory {
 public:
  /// Borrows `record`.
  PeerMemory(const Parts& parts, bootstrap::IdentityFile* record, std::chrono::nanoseconds save_interval);

  /// Reads the membership, and the acked indexes that the peers have reported.
  void Update();
  /// Saves the current state on the background thread.
  void Flush();
  /// Writes the last flushed state if the identity file differs or is corrupt. Thread-safe; waits for the
  /// disk.
  void Save();

 private:
  struct Known {
    std::optional<recovery::Peers> peers;
    bool requires_tls = false;
    identity::HistoryId history{};
    health::RevisionAges revision_ages{};
    bool operator==(const Known&) const = default;
  };

  struct Acked {
    uint64_t index = 0;
    uint64_t repairs = 0;  ///< a repair invalidates the earlier indexes
  };

  /// Thread-safe.
  void OnReport(MemberId id, const health::Report& report);
  void AddAckedIndexes(recovery::Peers& peers);
  /// Returns 0 if a removal has invalidated the index.
  uint64_t OnlyVoterSince(const recovery::Peers& peers) const;
  void UpdateMember();
  /// Ignores revision ages, and increases of nonzero acked indexes.
  bool DiffersFromSaved() const;

  member::Member& member_;
  bootstrap::IdentityFile& record_;
  const std::chrono::nanoseconds save_interval_;
  Executor& writer_;
  Logger& logger_;
  const backend::Backend& backend_;
  Known known_;
  mutable absl::Mutex mutex_;
  Known saved_ ABSL_GUARDED_BY(mutex_);
  std::map<MemberId, Acked> reported_ ABSL_GUARDED_BY(mutex_);  // since the last Update
  MonotonicTime next_save_;
  std::atomic<bool> is_writing_{false};
};

}  // namespace kvorum::repair
