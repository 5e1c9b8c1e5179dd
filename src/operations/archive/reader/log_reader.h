#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "operations/archive/format/log_object.h"
#include "operations/archive/format/read_ahead.h"
#include "operations/archive/format/timeline.h"

namespace kvorum::archive {

/// Trims `*part` to the entries after `*end`, and advances `*end` to the last of them. Errors: DataLoss if
/// the part is detectably from a different history. REQUIRES: `*part` has the entry that follows `*end`
absl::Status Stitch(Link* end, LogPart* part);

/// Reads one history from a timeline, even while the timeline is being written: pieces may have been merged
/// or removed since the listing.
class LogReader {
 public:
  /// Reads what follows `from`, up to the entry `to` at least. Borrows `target`.
  LogReader(Target* target, Catalog catalog, const Link& from, uint64_t to);

  /// Returns nullopt at the end. Errors: DataLoss at a gap or where the history changes; errors of the
  /// target.
  absl::StatusOr<std::optional<LogPart>> Next();
  /// The end of the entries read so far.
  const Link& end() const { return end_; }

 private:
  void Plan();
  absl::Status GapError() const;

  Target& target_;
  SharedTarget shared_;
  Catalog catalog_;
  Link end_;
  const uint64_t to_;
  std::vector<std::string> unusable_;
  std::string last_error_;  ///< why the last piece was unusable; cleared by a successful read
  int listings_ = 0;        ///< listings since the last successful read
  std::vector<LogPiece> planned_;
  size_t next_ = 0;
  std::unique_ptr<ReadAhead<LogPart>> ahead_;  ///< declared last, because it uses the fields above
};

}  // namespace kvorum::archive
