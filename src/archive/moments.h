#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/env.h"
#include "base/log.h"

namespace kvorum::archive {

/// Who made a member's revisions while authentication is on, and when, for those whose times the database has
/// dropped with a compaction. Kept in a file that may lag a second behind and is not synced: losing its end
/// costs no data. The older part gets coarser when there is too much of it. Thread-safe.
class Moments {
 public:
  struct Note {
    uint64_t index = 0;    ///< the first entry that it speaks of
    int64_t revision = 0;  ///< the first revision, likewise
    int64_t unix_ms = 0;   ///< 0: not known
    std::string user;      ///< empty: not known

    bool operator==(const Note&) const = default;
  };
  static constexpr size_t kMostNotes = 200'000;

  /// Reads what the file has; a damaged end of it is dropped. Everything is borrowed.
  Moments(Env* env, std::string path, Logger* logger);

  /// A note of the same time and user is not repeated, and one of what was noted before is not taken.
  void Add(uint64_t index, int64_t revision, int64_t unix_seconds, std::string_view user = {});
  /// Writes what was added since the last call. One thread at a time.
  void Save();

  std::optional<Note> OfRevision(int64_t revision) const;
  /// See apply::RevisionAt.
  absl::StatusOr<int64_t> RevisionAt(int64_t unix_seconds, int64_t now) const;

 private:
  void Thin() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Env& env_;
  const std::string path_;
  Logger& logger_;

  mutable absl::Mutex mutex_;
  std::deque<Note> notes_ ABSL_GUARDED_BY(mutex_);  ///< Invariant: indexes and revisions do not fall
  std::string unsaved_ ABSL_GUARDED_BY(mutex_);
  bool rewrite_ ABSL_GUARDED_BY(mutex_) = false;  ///< the file has more than there is

  std::unique_ptr<WritableFile> file_;  ///< of Save
};

}  // namespace kvorum::archive
