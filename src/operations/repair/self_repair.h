#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "operations/bootstrap/repair.h"
#include "operations/repair/comparison.h"
#include "operations/repair/etcd_comparison.h"
#include "operations/repair/file_watch.h"
#include "operations/repair/kv_comparison.h"
#include "operations/repair/learner_comparison.h"
#include "operations/repair/options.h"
#include "operations/repair/peer_memory.h"

namespace kvorum::repair {

/// Owns the detectors of a running member. All findings go to Report, which records them in the identity file
/// for the next start.
class SelfRepair {
 public:
  using Cause = recovery::Repair::Cause;
  /// See server::Assembly::Owner.
  struct Owner {
    std::function<void(absl::Status)> on_fatal;
    std::function<void(bool can_stop)> on_corruption;
  };
  /// Borrows `bootstrap`. Only Report may be called before Watch.
  SelfRepair(const Options& options, const bootstrap::Options* bootstrap, const bootstrap::Prepared& prepared,
             Owner owner);
  ~SelfRepair();
  /// Creates the detectors. Call this once the member exists. Errors: see ShadowEvidence::Open.
  absl::Status Watch(const Parts& parts);
  /// Returns an encoded kvorumpb.ShadowRecord. Thread-safe. REQUIRES: the member is a shadow
  std::string EncodeShadowRecord() const;

  // Thread-safe; these wait for the disk.

  void Report(Cause cause, const absl::Status& corruption, bool can_stop);
  /// See member::Ports::on_copy.
  absl::Status RecordCopy(uint64_t index);

  // On the scheduler's executor.

  /// Call this when the member has caught up. `ready` runs when clients may be served.
  void Start(absl::AnyInvocable<void()> ready);
  /// Does nothing unless the member is a shadow.
  void SaveEvidence();
  PeerMemory& peer_memory() { return *peer_memory_; }

 private:
  void ReportLater(Cause cause, const absl::Status& corruption);
  EtcdComparison::Outcomes OutcomesBesideEtcd();
  void CheckHashes(absl::AnyInvocable<void()> ready);
  void ConfirmCopy(uint64_t index);
  absl::Status SetCopy(uint64_t index) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AwaitResync(uint64_t end);

  const Options options_;
  const bootstrap::Options& bootstrap_;
  const bootstrap::Layout layout_;
  const std::shared_ptr<bootstrap::IdentityFile> record_;
  const raft::Index first_snapshot_;
  const bool is_restart_;
  const bool is_being_repaired_;
  const Owner owner_;

  absl::Mutex mutex_;
  std::optional<absl::Status> corruption_recorded_ ABSL_GUARDED_BY(mutex_);  // the result of the write
  uint64_t copied_at_ ABSL_GUARDED_BY(mutex_) = 0;                           // see recovery::IdentityRecord

  // Constant after Watch.
  Parts parts_;
  std::unique_ptr<PeerMemory> peer_memory_;
  std::unique_ptr<ShadowEvidence> evidence_;  // only on a shadow
  // Null on a shadow, which must neither raise an alarm nor stop for a mismatch.
  std::unique_ptr<Comparison> comparison_;
  std::unique_ptr<KvComparison> kv_comparison_;
  std::unique_ptr<LearnerComparison> learner_comparison_;
  std::unique_ptr<EtcdComparison> etcd_comparison_;
  std::unique_ptr<FileWatch> files_;
  std::unique_ptr<Scrubber> scrubber_;
};

}  // namespace kvorum::repair
