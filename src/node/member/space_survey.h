#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "node/member/space_use.h"
#include "store/backend/backend.h"
#include "store/mvcc/store.h"

namespace kvorum::member {

/// Measures a SpaceUse in small steps, without reading values, while writes continue. Not thread-safe.
class SpaceSurvey {
 public:
  /// Borrows both. Without `visits_history`, the history is what the live data leaves of the size in use.
  SpaceSurvey(mvcc::Store* store, const backend::Backend* backend, bool visits_history);

  /// Visits a few thousand records, and returns the result after the last one. Errors: DataLoss.
  absl::StatusOr<std::optional<SpaceUse>> Step();

 private:
  void Add(const mvcc::RevisionSize& record);
  void AddHistory(int64_t freed_at, int64_t bytes);
  SpaceUse Finish();

  mvcc::Store* store_;
  const backend::Backend* backend_;
  // The revisions at the start of the survey.
  int64_t compacted_;
  int64_t current_;
  int64_t revisions_per_step_;
  std::vector<int64_t> freed_;    // for each step; empty if the history is not visited
  int64_t superseded_bytes_ = 0;  // of the last record, if the next record replaces it
  mvcc::SizeCursor cursor_;
  SpaceUse use_;
};

}  // namespace kvorum::member
