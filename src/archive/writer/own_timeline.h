#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "archive/writer/archive_state.h"
#include "archive/writer/archiver_options.h"
#include "archive/writer/confirmer.h"
#include "archive/writer/own_log.h"
#include "archive/writer/upkeep.h"

namespace kvorum::archive {

/// The timeline that this member's log continues, as far as it knows, and the steps that add to it. The
/// Archiver says which of them may be taken. On its executor.
class OwnTimeline {
 public:
  /// Borrows everything.
  OwnTimeline(const ArchiverOptions* options, Target* target, OwnLog* log, ArchiveState* state)
      : options_(*options), target_(*target), log_(*log), state_(*state) {}

  /// Takes what a survey has found.
  absl::Status Adopt(Timeline timeline, const Tip& end, bool writes);
  /// Whether somebody else has written the head of `found` since this member last knew it.
  bool IsNews(const Timeline& found) const { return found.stored_head != timeline_.stored_head; }

  enum class Head : uint8_t {
    kNone,     ///< there never was one: Kvorum 0.1 writes
    kSame,     ///< as before
    kMoved,    ///< and this member has followed
    kStrange,  ///< lost, or not of this log
  };
  absl::StatusOr<Head> FollowHead();

  /// False if this member no longer has the entries that follow the end.
  absl::StatusOr<bool> WriteLog();
  bool IsHeadStored() const { return timeline_.head.SerializeAsString() == timeline_.stored_head; }
  /// When it should be written next.
  MonotonicTime HeadDue() const;
  /// False if somebody else has written or removed it. `closes`: nothing will follow.
  absl::StatusOr<bool> WriteHead(const Confirmer::Answer& confirmed, bool closes);

  bool WantsBase() const;
  /// Where the log ends in `copy`. To be asked before WriteLog, which lets go of the entries.
  Link LinkOf(const member::StateCopy& copy);
  /// To `next`, which then takes the place of this timeline. Errors: also those of `between`, which is called
  /// after each part.
  absl::Status AddBase(member::StateCopy copy, const Link& link, std::optional<Timeline> next,
                       absl::FunctionRef<absl::Status()> between);

  /// What is due of reading objects again, removing old ones, and joining small ones.
  /// Errors: also those of `may_go_on`, which is asked before each request.
  absl::Status KeepUp(absl::FunctionRef<absl::Status()> may_go_on);

  uint64_t end() const { return end_.link.index; }
  /// When that last moved, whoever moved it.
  MonotonicTime advanced() const { return advanced_; }

 private:
  absl::Status DiscardStrays(Timeline* timeline);
  absl::Status Tidy(Target& target);
  void MoveEnd(const Tip& end);
  /// Brings the beginning of the range up to date with the catalog, and publishes it.
  void Reckon();
  void Publish();

  /// Begins anew with each timeline.
  struct Chores {
    Scrub scrub;
    int pieces = 0;                         ///< written since the last join
    uint64_t joined_to = 0;                 ///< they follow this entry
    std::optional<uint64_t> joined_base{};  ///< all pieces before this copy are joined
    std::string unfinished{};               ///< the folder of the last base copy, if that has failed
    MonotonicTime next_scrub{};
    MonotonicTime next_tidy{};
    std::chrono::nanoseconds tidy_pause{0};  ///< after the last failure
    MonotonicTime next_mend{};               ///< the earliest time for a copy in place of damage
    std::chrono::nanoseconds mend_pause{0};  ///< after that one
  };
  void BeginChores();

  const ArchiverOptions& options_;
  Target& target_;
  OwnLog& log_;
  ArchiveState& state_;

  Timeline timeline_;
  Tip end_;
  MonotonicTime advanced_{};
  MonotonicTime written_{};  ///< the head, by this member
  Chores chores_;
};

}  // namespace kvorum::archive
