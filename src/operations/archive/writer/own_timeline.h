#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "operations/archive/writer/archive_state.h"
#include "operations/archive/writer/archiver_options.h"
#include "operations/archive/writer/confirmer.h"
#include "operations/archive/writer/own_log.h"
#include "operations/archive/writer/upkeep.h"

namespace kvorum::archive {

/// This member's view of the timeline that its log continues, and the operations that append to the timeline.
/// The Archiver decides which operations may run. All methods run on the archiver's executor.
class OwnTimeline {
 public:
  /// Borrows everything.
  OwnTimeline(const ArchiverOptions* options, Target* target, OwnLog* log, ArchiveState* state)
      : options_(*options), target_(*target), log_(*log), state_(*state) {}

  /// Adopts the timeline that a Survey has found.
  absl::Status Adopt(Timeline timeline, const Tip& end, bool writes);
  /// Whether another member has written the head of `found` since this member last read or wrote it.
  bool HasNewHead(const Timeline& found) const { return found.stored_head != timeline_.stored_head; }

  enum class Head : uint8_t {
    kNone,        ///< there never was a head: the writer runs Kvorum 0.1
    kSame,        ///< unchanged
    kMoved,       ///< changed, and this member has adopted the new head
    kUnexpected,  ///< lost, or from a different history
  };
  absl::StatusOr<Head> FollowHead();
  /// Writes a small object beside the head, and removes that object again.
  absl::Status WriteProbe();

  /// Archives the pending entries. Returns false if this member no longer has the entries after the end.
  absl::StatusOr<bool> WriteLog();
  bool IsHeadStored() const { return timeline_.head.SerializeAsString() == timeline_.stored_head; }
  /// When the head should next be written.
  MonotonicTime HeadDue() const;
  /// Returns false if another writer has changed or removed the head. `closes` marks the timeline as ended.
  absl::StatusOr<bool> WriteHead(const Confirmer::Answer& confirmed, bool closes);

  bool WantsBase() const;
  /// Returns the link at the position of `copy`. Call this before WriteLog, which frees the entries.
  Link LinkOf(const member::StateCopy& copy);
  /// Writes a base backup. If `next` is set, the backup goes to that timeline, which then replaces the
  /// current one. `between` is called after each part, and its errors are returned.
  absl::Status AddBase(member::StateCopy copy, const Link& link, std::optional<Timeline> next,
                       absl::FunctionRef<absl::Status()> between);

  /// Runs the upkeep that is due: scrubbing objects, pruning old ones, and merging small ones.
  /// `check_not_stopping` is called before each request, and its errors are returned.
  absl::Status RunUpkeep(absl::FunctionRef<absl::Status()> check_not_stopping);

  uint64_t end() const { return end_.link.index; }
  /// When any member last advanced end().
  MonotonicTime advanced() const { return advanced_; }

 private:
  absl::Status DiscardForeignPieces(Timeline* timeline);
  absl::Status PruneAndMerge(Target& target);
  /// The retention period in effect; 0: forever.
  std::chrono::nanoseconds Keep() const;
  bool IsTooLarge(uint64_t ignored_bytes = 0) const;
  /// Whether the size limit needs a base backup before the scheduled one.
  bool WantsBaseToFit() const;
  void MoveEnd(const Tip& end);
  /// Recomputes the start of the restorable range from the catalog, and publishes the range.
  void UpdateRange();
  void Publish();

  /// The state of the upkeep, which is reset for each timeline.
  struct UpkeepState {
    Scrub scrub;
    int pieces = 0;                         ///< pieces written since the last merge
    uint64_t merged_to = 0;                 ///< those pieces follow this entry
    std::optional<uint64_t> merged_base{};  ///< all pieces before this base backup are merged
    std::string unfinished{};               ///< the folder of the last base backup, if that backup failed
    MonotonicTime next_scrub{};
    MonotonicTime next_cleanup{};
    std::optional<uint64_t> earlier_bytes{};  ///< of earlier timelines, at the last pruning
    bool was_too_large = false;               ///< the last cleanup could not reach the limit
    uint64_t written_base = 0;  ///< this member's last base backup, even if that turned out corrupt
    std::chrono::nanoseconds cleanup_backoff{0};  ///< back-off after the last failure
    MonotonicTime next_repair{};                  ///< earliest time for a backup that repairs corruption
    std::chrono::nanoseconds repair_backoff{0};   ///< back-off after that backup
    bool has_marked_limit = false;                ///< the writer has been told that this member has a limit
  };
  void ResetUpkeep();

  const ArchiverOptions& options_;
  Target& target_;
  OwnLog& log_;
  ArchiveState& state_;

  Timeline timeline_;
  Tip end_;
  MonotonicTime advanced_{};
  MonotonicTime written_{};  ///< when this member last wrote the head
  UpkeepState upkeep_;
};

}  // namespace kvorum::archive
