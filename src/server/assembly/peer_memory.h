#pragma once

#include <atomic>
#include <string>

#include "base/executor.h"
#include "bootstrap/notes.h"
#include "member/member.h"

namespace kvorum::server {

/// Keeps bootstrap::PeerNote up to date, and gives its marks to the member. Marks rise with every write, and
/// an old one is still true, so they are saved only now and then. On one thread, which never waits for the
/// disk.
class PeerMemory {
 public:
  /// Borrows everything. Reads the note, on the calling thread. `writer` may wait for the disk.
  PeerMemory(member::Member* member, Env* env, std::string member_dir, std::chrono::nanoseconds save_interval,
             Executor* writer, Logger* logger);

  /// Takes in the member's health.
  void Update();
  /// Has the writer save what is not saved yet.
  void Flush();

 private:
  void TellMember();

  member::Member& member_;
  Env& env_;
  const std::string member_dir_;
  const std::chrono::nanoseconds save_interval_;
  Executor& writer_;
  Logger& logger_;
  bootstrap::PeerNote note_;
  bootstrap::PeerNote saved_;
  MonotonicTime next_save_;
  std::atomic<bool> is_writing_{false};
};

}  // namespace kvorum::server
