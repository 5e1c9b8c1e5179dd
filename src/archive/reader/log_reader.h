#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/format/log_object.h"
#include "archive/format/read_ahead.h"
#include "archive/format/timeline.h"

namespace kvorum::archive {

/// Leaves of `*part` what follows `*end`, and moves that on. Errors: DataLoss where the part is of another
/// history, as far as that can be known. REQUIRES: it has the entry behind `*end`
absl::Status Stitch(Link* end, LogPart* part);

/// Reads one history from a timeline, also while that is being written: pieces may have been joined, and
/// removed, since they were listed.
class LogReader {
 public:
  /// Reads what follows `from`, up to the entry `to` at least. Borrows `target`.
  LogReader(Target* target, Catalog catalog, const Link& from, uint64_t to);

  /// Nothing at the end. Errors: DataLoss at a gap, or where the history changes; those of the target.
  absl::StatusOr<std::optional<LogPart>> Next();
  /// Of what was read.
  const Link& end() const { return end_; }

 private:
  void Plan();
  absl::Status Stuck() const;

  Target& target_;
  SharedTarget shared_;
  Catalog catalog_;
  Link end_;
  const uint64_t to_;
  std::vector<std::string> unusable_;
  std::string why_;   ///< the last piece that could not be used, since one could
  int listings_ = 0;  ///< likewise
  std::vector<LogPiece> planned_;
  size_t next_ = 0;
  std::unique_ptr<ReadAhead<LogPart>> ahead_;  ///< uses the above
};

}  // namespace kvorum::archive
