#pragma once

#include <memory>
#include <string>

#include "base/executor.h"
#include "node/member/history.h"
#include "operations/archive/moments.h"
#include "operations/archive/writer/archiver.h"

namespace kvorum::archive {

/// Records a running member's history: the time and user of each revision, and the archive if one is set.
class Recorder final : public member::History {
 public:
  /// Borrows all pointers. `executor` saves the moments, and must have stopped before the Recorder is
  /// destroyed.
  Recorder(Env* env, const std::string& moments_path, Logger* logger, Executor* executor)
      : moments_(env, moments_path, logger), executor_(*executor) {
    executor_.Post([this] { Save(); });
  }

  /// Call this before the member starts.
  void SetArchiver(std::unique_ptr<Archiver> archiver) { archiver_ = std::move(archiver); }
  Archiver* archiver() const { return archiver_.get(); }
  /// Flushes everything that is pending. REQUIRES: the member has stopped
  void Finish() {
    if (archiver_ != nullptr) archiver_->Finish();
    executor_.Post([this] { moments_.Save(); });
  }

  void Connect(const apply::RevisionTimes* times) override { times_ = times; }
  void OnApplied(std::span<const raft::Entry> entries, int64_t revision) override {
    if (archiver_ != nullptr) archiver_->Take(entries, revision);
  }
  void OnInstalled(raft::EntryId entry, int64_t revision) override {
    if (archiver_ != nullptr)
      archiver_->Skip({.index = entry.index.value(), .term = entry.term.value(), .revision = revision});
  }
  void OnRevision(raft::Index index, int64_t revision, int64_t unix_seconds, std::string_view user) override {
    moments_.Add(index.value(), revision, unix_seconds, user);
  }
  std::optional<member::ArchiveStatus> archive() const override {
    return archiver_ == nullptr ? std::nullopt : std::optional(archiver_->status());
  }
  std::optional<member::Moment> MomentOf(int64_t revision) const override {
    const Moments::Note note = moments_.OfRevision(revision).value_or(Moments::Note());
    const std::chrono::seconds time(times_->TimeOf(revision).value_or(note.unix_ms / 1000));
    if (time.count() == 0 && note.user.empty()) return std::nullopt;
    return member::Moment{.time = WallTime(time), .user = note.user};
  }
  absl::StatusOr<int64_t> RevisionAt(int64_t unix_seconds, bool is_alone) const override {
    const int64_t now =
        std::chrono::floor<std::chrono::seconds>(executor_.clock().WallNow().time_since_epoch()).count();
    absl::StatusOr<int64_t> revision = times_->RevisionAt(unix_seconds, now);
    return is_alone && absl::IsNotFound(revision.status()) ? moments_.RevisionAt(unix_seconds, now)
                                                           : revision;
  }

 private:
  void Save() {
    moments_.Save();
    executor_.PostAfter(std::chrono::seconds(1), [this] { Save(); });
  }

  Moments moments_;
  std::unique_ptr<Archiver> archiver_;
  Executor& executor_;
  const apply::RevisionTimes* times_ = nullptr;
};

}  // namespace kvorum::archive
