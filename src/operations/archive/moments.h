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

/// Records which user made each revision while authentication is enabled, and when. The times serve revisions
/// whose times the database has dropped in a compaction. The file may lag by a second and is not synced,
/// because losing its end loses no key-value data. Beyond kMaxNotes, older notes are merged. Thread-safe.
class Moments {
 public:
  struct Note {
    uint64_t index = 0;    ///< the first log entry that the note covers
    int64_t revision = 0;  ///< the first revision that the note covers
    int64_t unix_ms = 0;   ///< 0: not known
    std::string user;      ///< empty: not known

    bool operator==(const Note&) const = default;
  };
  static constexpr size_t kMaxNotes = 200'000;

  /// Loads the file, and drops a corrupt tail. Borrows `env` and `logger`.
  Moments(Env* env, std::string path, Logger* logger);

  /// Ignores a note that has the same time and user as the last one, or an earlier index or revision.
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
  std::deque<Note> notes_ ABSL_GUARDED_BY(mutex_);  ///< Invariant: sorted by index and revision
  std::string unsaved_ ABSL_GUARDED_BY(mutex_);
  bool rewrite_ ABSL_GUARDED_BY(mutex_) = false;  ///< the file must be rewritten from notes_

  std::unique_ptr<WritableFile> file_;  ///< used only by Save
};

}  // namespace kvorum::archive
