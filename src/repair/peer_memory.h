#pragma once

#include <atomic>
#include <string>

#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "bootstrap/notes.h"
#include "repair/parts.h"

namespace kvorum::repair {

/// Keeps bootstrap::PeerNote up to date, and gives its marks to the member. Marks rise with every write, and
/// an old one is still true, so they are saved only now and then. On one thread, which never waits for the
/// disk.
class PeerMemory {
 public:
  /// Reads the note, on the calling thread.
  PeerMemory(const Parts& parts, std::string member_dir, std::chrono::nanoseconds save_interval);

  /// Takes in the member's health.
  void Update();
  /// Has the writer save what is not saved yet.
  void Flush();
  /// Writes the file unless it has what was last flushed, which also mends a damaged one. Thread-safe; waits
  /// for the disk.
  void Save();

 private:
  void TellMember();
  bootstrap::PeerNote Saved() const;

  member::Member& member_;
  Env& env_;
  const std::string member_dir_;
  const std::chrono::nanoseconds save_interval_;
  Executor& writer_;
  Logger& logger_;
  const bool compresses_;
  bootstrap::PeerNote note_;
  absl::Mutex file_mutex_;
  mutable absl::Mutex mutex_;
  bootstrap::PeerNote saved_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_save_;
  std::atomic<bool> is_writing_{false};
};

}  // namespace kvorum::repair
