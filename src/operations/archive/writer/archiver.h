#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <variant>

#include "operations/archive/writer/archive_state.h"
#include "operations/archive/writer/archiver_options.h"
#include "operations/archive/writer/confirmer.h"
#include "operations/archive/writer/own_log.h"
#include "operations/archive/writer/own_timeline.h"
#include "operations/archive/writer/survey.h"

namespace kvorum::archive {

/// Archives a cluster's Raft log: periodic base backups, and every committed entry since, in order. The
/// archiver appends only to a timeline whose end is in this member's log, and otherwise starts a new
/// timeline. The member never waits for the archiver.
///
///     Lost ──► Surveying ──► Following   another member writes
///                  ├───────► Writing
///                  └───────► Beginning ──► Writing
///
/// Every error or unexpected state leads back to Lost. So does becoming the writer, so that no member starts
/// to write without a fresh listing. Pieces from two writers may overlap, which is harmless.
class Archiver {
 public:
  Archiver(ArchiverOptions options, std::unique_ptr<Target> target);

  /// After this call, the archiver may invoke the callbacks in the options.
  void Start();
  /// Archives the remaining entries, even on a follower, or logs a warning if that takes over a few seconds.
  void Finish();

  /// Queues committed entries, which must arrive in order. Does not block.
  void Take(std::span<const raft::Entry> entries, int64_t revision);
  /// Notes that installing a snapshot has advanced the member to `state`.
  void Skip(const RecentLog::State& state);
  /// Thread-safe.
  member::ArchiveStatus status() const { return state_.status(); }

 private:
  struct Lost {
    MonotonicTime until{};  ///< deadline for the next listing
  };
  /// Has a listing, and waits for the cluster's commit index or for the local log to catch up.
  struct Surveying {
    Survey survey;
    uint64_t rounds = 0;                   ///< Confirmer::rounds() at the time of the listing
    bool had_quorum = false;               ///< a quorum was confirmed shortly before the listing
    std::optional<MonotonicTime> until{};  ///< when the listing expires
  };
  /// Waits for the copy of the state that becomes the first base backup of `next`.
  struct Beginning {
    Timeline next;
  };
  struct Following {};
  struct Writing {};
  using Phase = std::variant<Lost, Surveying, Beginning, Following, Writing>;

  enum class Role : uint8_t {
    kReader,
    kLeader,
    kFallbackWriter,  ///< a follower that writes because no other member did, until another member does
  };

  // On the executor.
  void Turn();
  absl::Status Work();
  void UpdateRole();
  /// Enters the phase `step`, or Lost if `step` is an error.
  absl::Status Enter(absl::StatusOr<Phase> step);
  void Report(const absl::Status& status);
  template <typename Which>
  bool Is() const {
    return std::holds_alternative<Which>(phase_);
  }

  absl::StatusOr<Phase> Follow();
  /// Finds out, while another member writes, whether this one could.
  void CheckWriting();
  void ForgetWriteCheck();
  absl::StatusOr<Phase> List();
  absl::StatusOr<Phase> Evaluate(Surveying surveying);
  absl::StatusOr<Phase> Write();
  absl::StatusOr<Phase> WriteHead();
  void RequestStateCopy();
  absl::StatusOr<Phase> AddBase(member::StateCopy copy);

  bool IsBehind() const { return log_.last().index > state_.position(); }
  /// How long entries have been waiting without any member archiving them.
  std::chrono::nanoseconds StallDuration() const;
  bool ShouldWrite() const;
  bool ShouldPoll() const;
  /// Whether to accept a gap, because probably no member has the entries that follow the archive's end.
  bool AcceptsGap() const;
  absl::Status CheckNotStopping() const;

  const ArchiverOptions options_;
  const std::unique_ptr<Target> target_;
  OwnLog log_;
  ArchiveState state_;
  std::atomic<bool> finishing_{false};

  // Owned by the executor.
  OwnTimeline timeline_;
  Confirmer confirmer_;
  Phase phase_ = Lost();
  Role role_ = Role::kReader;
  int failures_ = 0;               ///< consecutive failures
  MonotonicTime resume_at_{};      ///< end of the back-off, or of the wait for a copy of the state
  MonotonicTime waiting_since_{};  ///< start of the wait for another member to write
  MonotonicTime last_poll_{};      ///< when the head was last read, or the archive listed
  MonotonicTime next_listing_{};
  MonotonicTime next_write_check_{};
  uint64_t listed_bytes_ = 0;
  /// The end of this member's log at some time. Once the archive has that entry, the lag counts from that
  /// time.
  struct {
    uint64_t index = 0;
    MonotonicTime time{};
  } milestone_;
};

}  // namespace kvorum::archive
