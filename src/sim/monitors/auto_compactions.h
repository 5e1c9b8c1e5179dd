#pragma once

#include <cstdint>
#include <map>

#include "operations/maintenance/options.h"
#include "sim/check/history.h"

namespace kvorum::sim {

/// Checks that automatic compaction respects the retention, and records each compaction as a request for the
/// other checkers.
class AutoCompactions {
 public:
  /// Borrows the history and the violations.
  AutoCompactions(const maintenance::Retention& retention, double clock_drift, History* history,
                  Violations* violations)
      : retention_(retention), clock_drift_(clock_drift), history_(*history), violations_(*violations) {}

  /// No member is beyond `revision` now. To be called often.
  void NoteRevision(Instant now, int64_t revision) { revisions_[now] = revision; }
  /// `member`, whose store is at `current`, is about to propose a compaction to `revision`.
  void OnCompact(Instant now, MemberId member, int64_t revision, int64_t current);

 private:
  const maintenance::Retention retention_;
  const double clock_drift_;
  History& history_;
  Violations& violations_;
  std::map<Instant, int64_t> revisions_;
};

}  // namespace kvorum::sim
