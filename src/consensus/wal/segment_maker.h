#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/env.h"
#include "consensus/wal/wal.h"

namespace kvorum::wal {

/// A file that becomes the next segment: reserved, locked, at position 0, still named `N.tmp`.
struct NewSegment {
  std::unique_ptr<WritableFile> file;
  std::unique_ptr<FileLock> lock;
  std::string path;
};

/// Makes the next segment's file ahead of need. Thread-safe.
class SegmentMaker {
 public:
  /// What is borrowed by `options` must outlive this.
  SegmentMaker(std::string directory, const Options& options);
  /// Removes the file that nobody took. REQUIRES: no Prepare is running
  ~SegmentMaker();

  /// True where no file is ready or being made.
  bool IsIdle() const;

  /// Makes a file unless there is one. Errors are forgotten.
  void Prepare();

  /// The prepared file, or a new one.
  absl::StatusOr<NewSegment> Take();

 private:
  enum class State : uint8_t { kIdle, kMaking, kReady };

  absl::StatusOr<NewSegment> Make(uint64_t number);

  const std::string directory_;
  const Options options_;

  mutable absl::Mutex mutex_;
  State state_ ABSL_GUARDED_BY(mutex_) = State::kIdle;
  uint64_t made_ ABSL_GUARDED_BY(mutex_) = 0;
  NewSegment ready_ ABSL_GUARDED_BY(mutex_);  // where kReady
};

}  // namespace kvorum::wal
