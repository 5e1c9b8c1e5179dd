#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "store/reads/records.h"

namespace kvorum::reads {

/// The records of a range while they are sent, for a client that may read slowly. After a Pause, this holds
/// only a revision and a cursor, and reads the rest again piece by piece. The bytes are the same either way.
/// Not thread-safe.
class RangeBody {
 public:
  /// REQUIRES: the request that `origin` points into is alive during this call
  RangeBody(Records records, RangeOrigin origin);

  size_t size() const { return size_; }
  /// As Records::Read. Further errors: CompactedError, if the revision is compacted while memory is short.
  absl::Status Read(char* out, size_t bytes);
  /// Releases the records and the database's pages. Errors: DataLoss.
  absl::Status Pause();
  size_t held_bytes() const { return records_.held_bytes(); }

 private:
  /// Reads about `bytes` of records, from the cursor on.
  absl::Status ReadNextPiece(size_t bytes);

  const std::string range_end_;
  RangeOrigin origin_;  // `range` is cleared
  const size_t size_;
  const size_t mean_record_bytes_;
  Records records_;

  // The cursor: where the body continues after `records_`. A plain range uses `origin_.next_key`.
  size_t position_;        // in `origin_.selected`
  size_t sent_bytes_ = 0;  // of that record
};

}  // namespace kvorum::reads
