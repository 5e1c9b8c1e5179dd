#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <variant>

#include "archive/writer/archive_state.h"
#include "archive/writer/archiver_options.h"
#include "archive/writer/confirmer.h"
#include "archive/writer/own_log.h"
#include "archive/writer/own_timeline.h"
#include "archive/writer/survey.h"

namespace kvorum::archive {

/// Keeps a cluster's log in an archive: a base copy of the state now and then, and every committed entry
/// since, in order. It adds only to a timeline whose end is in this member's log, and else begins a new one.
/// Nothing of the member waits for any of this.
///
///     Lost ──► Surveying ──► Following   another member writes
///                  ├───────► Writing
///                  └───────► Beginning ──► Writing
///
/// Every error, and anything unexpected, leads back to Lost. So does a member's turn to write: nobody begins
/// without a listing. Pieces of two writers may overlap, which does no harm.
class Archiver {
 public:
  Archiver(ArchiverOptions options, std::unique_ptr<Target> target);

  /// From now on the functions of the options may be called.
  void Start();
  /// Writes what the archive lacks, whoever leads, or logs that it could not within a few seconds.
  void Finish();

  /// Committed entries, in order. Returns at once.
  void Take(std::span<const raft::Entry> entries, int64_t revision);
  /// A snapshot has taken the member there.
  void Skip(const RecentLog::State& state);
  /// Thread-safe.
  member::ArchiveStatus status() const { return state_.status(); }

 private:
  struct Lost {
    MonotonicTime until{};  ///< when it lists the archive again at the latest
  };
  /// Has a listing, and waits for the cluster's answer or for its own log to tell what that means.
  struct Surveying {
    Survey survey;
    uint64_t rounds = 0;                   ///< of the Confirmer, at the listing
    bool had_majority = false;             ///< shortly before it
    std::optional<MonotonicTime> until{};  ///< then the listing is too old
  };
  /// Waits for the copy of the state with which `next` begins.
  struct Beginning {
    Timeline next;
  };
  struct Following {};
  struct Writing {};
  using Phase = std::variant<Lost, Surveying, Beginning, Following, Writing>;

  enum class Role : uint8_t {
    kReader,
    kLeader,
    kDeputy,  ///< has begun to write because nobody did, and goes on until somebody else does
  };

  // On the executor.
  void Turn();
  absl::Status Work();
  void TakeRole();
  /// Makes `step` the phase; on an error, Lost.
  absl::Status Enter(absl::StatusOr<Phase> step);
  void Report(const absl::Status& status);
  template <typename Which>
  bool Is() const {
    return std::holds_alternative<Which>(phase_);
  }

  absl::StatusOr<Phase> Follow();
  absl::StatusOr<Phase> List();
  absl::StatusOr<Phase> Judge(Surveying surveying);
  absl::StatusOr<Phase> Write();
  absl::StatusOr<Phase> WriteHead();
  void AskForCopy();
  absl::StatusOr<Phase> AddBase(member::StateCopy copy);

  bool IsBehind() const { return log_.last().index > state_.position(); }
  /// For how long there has been something to write, and nobody has written.
  std::chrono::nanoseconds Stalled() const;
  bool ShouldWrite() const;
  bool ShouldLook() const;
  /// Nobody is likely to have the entries that follow the archive's end.
  bool AcceptsGap() const;
  absl::Status MayGoOn() const;
  void PurgeLog();

  const ArchiverOptions options_;
  const std::unique_ptr<Target> target_;
  OwnLog log_;
  ArchiveState state_;
  std::atomic<bool> finishing_{false};

  // Of the executor.
  OwnTimeline timeline_;
  Confirmer confirmer_;
  Phase phase_ = Lost();
  Role role_ = Role::kReader;
  int failures_ = 0;               ///< since it last worked
  MonotonicTime resume_at_{};      ///< after a failure, or if a copy of the state does not come
  MonotonicTime waiting_since_{};  ///< for others to write
  MonotonicTime looked_{};         ///< at the head, or at all timelines
  MonotonicTime next_listing_{};
  uint64_t listed_bytes_ = 0;
};

}  // namespace kvorum::archive
