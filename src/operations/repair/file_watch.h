#pragma once

#include <array>
#include <functional>
#include <string>

#include "consensus/snap/snapshotter.h"
#include "consensus/wal/scrub.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/repair/options.h"
#include "operations/repair/parts.h"
#include "operations/repair/scrubber.h"

namespace kvorum::repair {

/// Checks what only the next start needs: the WAL, the snapshot file, and the paths of open files. A member
/// with such corruption can still serve, and does so until recovery::JudgeTurn allows the repair.
class FileWatch {
 public:
  /// `snapshot` is the one that the member has started from. `on_turn` runs on the scheduler's executor.
  FileWatch(const Options& options, const Parts& parts, bootstrap::Layout layout, raft::Index snapshot,
            std::function<void(const absl::Status& corruption)> on_turn);

  // Steps of a Scrubber, on the background thread.
  absl::StatusOr<bool> ScrubLog(size_t bytes);
  /// Checks the snapshot file and the paths of open files.
  absl::StatusOr<bool> ScrubOtherFiles();

 private:
  enum Check : uint8_t { kNames, kLog, kSnapshot, kCheckCount };
  struct Finding {
    absl::Status corruption;
    bool was_unreadable = false;  ///< at the previous check
  };

  // On the background thread.
  absl::Status CheckNames();
  void MeasureKeptFiles();
  absl::Status CheckSnapshot();
  absl::StatusOr<wal::Scrub::Needed> NeededLog();
  void Record(Check check, absl::Status read);

  // On the executor.
  absl::Status FirstCorruption() const;
  void TakeTurn(maintenance::Scheduler::Done done);
  void LogOnce(std::string_view message, std::string_view why);

  const Options options_;
  const Parts parts_;
  const bootstrap::Layout layout_;
  const std::function<void(const absl::Status&)> on_turn_;
  metrics::Gauge& awaits_repair_;
  metrics::Gauge& keeps_files_;
  metrics::Gauge& imported_bytes_;
  const std::function<void()> take_turn_;

  // Owned by the background thread.
  wal::Scrub log_;
  snap::Snapshotter snapshots_;
  std::string open_segment_;
  uint64_t file_id_ = 0;        // of `open_segment_`
  raft::Index snapshot_;        // the highest snapshot index seen
  bool has_seen_file_ = false;  // a snapshot file; etcd may have left none

  // Owned by the executor.
  std::array<Finding, kCheckCount> findings_;
  std::string last_logged_;
};

}  // namespace kvorum::repair
