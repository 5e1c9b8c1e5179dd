#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "archive/catalog.h"
#include "base/status.h"

namespace kvorum::archive {

/// Reads the log of an archive that is being written: small pieces may have been joined, and removed, since
/// they were listed. Thread-safe.
class PieceReader {
 public:
  PieceReader(Target* target, std::string cluster_folder)
      : target_(*target), folder_(std::move(cluster_folder)) {}

  /// The piece, or one that has all its entries and more.
  absl::StatusOr<std::string> Read(const LogPiece& piece) {
    const absl::MutexLock lock(&mutex_);
    absl::StatusOr<std::string> object = target_.Read(NameFor(piece));
    if (!absl::IsNotFound(object.status())) return object;
    KVORUM_ASSIGN_OR_RETURN(Catalog catalog, ReadCatalog(target_, folder_));
    listed_ = std::move(catalog.log);
    return target_.Read(NameFor(piece));
  }

 private:
  std::string NameFor(const LogPiece& piece) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto found = std::ranges::find_if(listed_, [&piece](const LogPiece& one) {
      return one.first <= piece.first && one.last.index >= piece.last.index;
    });
    return found == listed_.end() ? piece.name : found->name;
  }

  absl::Mutex mutex_;
  Target& target_ ABSL_GUARDED_BY(mutex_);
  const std::string folder_;
  std::vector<LogPiece> listed_ ABSL_GUARDED_BY(mutex_);  ///< when a piece was last missed
};

}  // namespace kvorum::archive
