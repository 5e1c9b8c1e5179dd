#pragma once

#include <memory>
#include <string>

#include "absl/synchronization/mutex.h"
#include "node/recovery/learner_hashes.h"
#include "operations/repair/database_copy.h"
#include "operations/repair/parts.h"
#include "proto/shadow.pb.h"

namespace kvorum::repair {

/// A shadow's counts and differences, their metrics, and the copy of the database that differed first. The
/// files are outside the member's directory, so no repair touches them (docs/internals/formats.md, "The
/// shadow's record"). Thread-safe.
class ShadowEvidence {
 public:
  /// Errors: FailedPrecondition if the record is corrupt or belongs to another cluster.
  static absl::StatusOr<std::unique_ptr<ShadowEvidence>> Open(const Parts& parts,
                                                              const std::string& data_dir);

  kvorumpb::ShadowRecord record() const;
  bool has_differed() const { return record().differences() > 0; }

  void AddComparison(const recovery::HashVerdict& verdict, int64_t revision, MemberId voter);
  /// A snapshot is about to replace the data. Waits for the disk, and fails unless the record is durable.
  absl::Status AddSnapshot(uint64_t index);
  /// Saves the record soon. After a failure, the next save includes the changes.
  void SaveSoon();

 private:
  ShadowEvidence(const Parts& parts, std::string directory, kvorumpb::ShadowRecord record);

  void AddMetrics();
  void Tick();
  void CountEntries() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void KeepDatabase();
  absl::Status Save();

  const Parts parts_;
  const std::string directory_;
  DatabaseCopy copy_;
  MonotonicTime ticked_at_;  // owned by the scheduler's executor

  absl::Mutex file_mutex_;  // orders the writes of the file
  mutable absl::Mutex mutex_;
  kvorumpb::ShadowRecord record_ ABSL_GUARDED_BY(mutex_);
  bool is_copying_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::repair
