#pragma once

#include <atomic>
#include <deque>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/cond_var.h"
#include "store/backend/lmdb_backend.h"
#include "store/backend/lmdb_view.h"
#include "store/backend/offered_values.h"

namespace kvorum::backend {

/// The changes that are not yet committed to LMDB. Three kinds of threads share them:
///
///     writer:     puts into the active buffer, without a lock
///     readers:    share the buffers and a read transaction, under a short lock
///     committer:  waits for the interval, a full buffer or a Commit; then the active buffer is sealed, and a
///                 new one takes its place (a rotation)
///
/// A view takes the buffers and a read transaction in one critical section of `mutex_`. A transaction that
/// began after the unlock could contain changes that are newer than the view.
///
/// Buffers rotate only between entries: `gate_` is kEntry from BeginEntry to EndEntry, and kRotating while
/// the committer rotates. During an entry, the committer sets `rotation_wanted_`, and the writer rotates at
/// the entry's end. Each side writes its own atomic before reading the other's, so no rotation is missed.
class Backlog final : private ViewOwner {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;
  using Call = absl::AnyInvocable<void()>;
  using Buffers = std::vector<std::shared_ptr<WriteBuffer>>;  // shared with views

  /// Borrows `options`. REQUIRES: `options->metrics` is not null
  Backlog(const LmdbOptions* options, std::shared_ptr<LmdbEnv> env, std::string last_key,
          AppliedPosition applied);

  // As in Backend.

  void BeginEntry();
  void EndEntry(AppliedPosition position);
  void Offer(OfferedValues offered) { offered_ = std::move(offered); }
  void Put(Bucket bucket, std::string_view key, Bytes value);
  /// Returns false if the records have to be put one by one.
  bool AppendPack(const RecordPack& pack) { return in_entry_ && active_->AppendPack(pack); }
  void Delete(Bucket bucket, std::string_view key);
  std::unique_ptr<ReadView> NewReadView() ABSL_LOCKS_EXCLUDED(mutex_);
  void LogReaches(uint64_t index) ABSL_LOCKS_EXCLUDED(mutex_);
  AppliedPosition applied() const;
  void Commit(Done done) ABSL_LOCKS_EXCLUDED(mutex_);
  void ReportCorruption(const absl::Status& corruption) override;

  // Thread-safe.

  bool compresses() const { return compresses_.load(std::memory_order_relaxed); }
  bool uses_dictionaries() const { return uses_dictionaries_.load(std::memory_order_relaxed); }
  void SetUsesDictionaries(bool uses) { uses_dictionaries_.store(uses, std::memory_order_relaxed); }
  void SetCompression(bool is_on) { compresses_.store(is_on, std::memory_order_relaxed); }
  uint64_t bytes() const { return buffered_bytes_.load(std::memory_order_relaxed); }
  /// An estimate of what the changes will add to the database.
  uint64_t stored_bytes() const {
    return compresses() ? compressed_bytes_.load(std::memory_order_relaxed) : bytes();
  }
  std::shared_ptr<LmdbEnv> env() const ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status failure() const ABSL_LOCKS_EXCLUDED(mutex_);
  /// Runs `call` on the committer's thread, between two commits.
  void Post(Call call) ABSL_LOCKS_EXCLUDED(mutex_);
  /// Called by the writer, after the last write.
  void Close() ABSL_LOCKS_EXCLUDED(mutex_);

  // Called by the committer.

  /// Waits for a posted call, a buffer to commit, or the end of a view of an old state. Returns the posted
  /// calls, or nullopt once the backlog is closed and no work is left.
  std::optional<std::deque<Call>> WaitForWork() ABSL_LOCKS_EXCLUDED(mutex_);
  /// The oldest sealed buffers whose entries are durable in the WAL.
  Buffers NextBatch(size_t max_buffers) ABSL_LOCKS_EXCLUDED(mutex_);
  /// Removes a committed batch, and notifies its waiters.
  void Drop(const Buffers& batch) ABSL_LOCKS_EXCLUDED(mutex_);
  /// Fails all waiters. No commit follows.
  void Fail(const absl::Status& status) ABSL_LOCKS_EXCLUDED(mutex_);
  /// Switches to a file with the same content. Returns the old file.
  std::shared_ptr<LmdbEnv> SwitchFile(std::shared_ptr<LmdbEnv> env) ABSL_LOCKS_EXCLUDED(mutex_);
  /// Switches to a file with other content. REQUIRES: all changes are committed, and no write is in progress
  std::shared_ptr<LmdbEnv> SwitchContent(std::shared_ptr<LmdbEnv> env, std::string last_key,
                                         AppliedPosition position) ABSL_LOCKS_EXCLUDED(mutex_);
  /// Releases the file. REQUIRES: the committer has stopped
  std::shared_ptr<LmdbEnv> Release() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  enum Gate : uint8_t { kIdle, kEntry, kRotating };

  void EnterGate() ABSL_LOCKS_EXCLUDED(mutex_);
  void LeaveGate() ABSL_LOCKS_EXCLUDED(mutex_);
  /// After each entry, and each write outside of one.
  void AfterWrites() ABSL_LOCKS_EXCLUDED(mutex_);
  void WaitForSpace() ABSL_LOCKS_EXCLUDED(mutex_);
  void SetApplied(AppliedPosition position);
  void Rotate() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Rotates if the batch interval has passed, or for Commit or Close. During an entry, leaves the rotation
  /// to the writer.
  void RotateIfDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Whether a sealed buffer is ready to be committed.
  bool MayCommit() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Publish(DatabaseState state) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ViewClosed(const DatabaseState* state) override ABSL_LOCKS_EXCLUDED(mutex_);

  const LmdbOptions& options_;
  metrics::Gauge& open_views_;

  // Owned by the writer, or by the committer while `gate_` is kRotating.
  WriteBuffer* active_ = nullptr;  ///< the last buffer of `state_`
  bool in_entry_ = false;
  OfferedValues offered_;
  bool dirty_ = false;                     ///< the committer knows that the active buffer has changes
  uint64_t counted_bytes_ = 0;             ///< of the active buffer, in `buffered_bytes_`
  uint64_t counted_compressed_bytes_ = 0;  ///< of the active buffer, in `compressed_bytes_`
  AppliedPosition last_position_;

  // Read by other threads without a lock.
  std::atomic<bool> compresses_{options_.compression == true};
  std::atomic<bool> uses_dictionaries_{true};
  std::atomic<Gate> gate_{kIdle};
  std::atomic<bool> rotation_wanted_{false};
  std::atomic<uint64_t> log_end_{std::numeric_limits<uint64_t>::max()};
  std::atomic<bool> waits_for_log_{false};  ///< LogReaches must wake the committer
  std::atomic<uint64_t> sequence_{0};
  std::atomic<uint64_t> buffered_bytes_{0};
  std::atomic<uint64_t> compressed_bytes_{0};
  std::atomic<uint64_t> position_version_{0};  ///< odd while the position is being written
  std::atomic<uint64_t> applied_index_{0};
  std::atomic<uint64_t> applied_term_{0};
  std::atomic<const DatabaseState*> current_state_{nullptr};  ///< `state_`, to compare with

  mutable absl::Mutex mutex_;
  CondVar wake_;         ///< wakes the committer
  absl::CondVar space_;  ///< wakes a writer that waits for buffer space
  std::shared_ptr<const DatabaseState> state_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::shared_ptr<WriteBuffer>> sealed_ ABSL_GUARDED_BY(mutex_);
  std::optional<MonotonicTime> deadline_ ABSL_GUARDED_BY(mutex_);  ///< of the active buffer
  bool commit_now_ ABSL_GUARDED_BY(mutex_) = false;
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;
  bool old_view_has_ended_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  std::deque<Call> calls_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::backend
