#pragma once

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "store/reads/records.h"

namespace kvorum::reads {

/// The response to a large deletion while it is sent. Its records are copied out of the database like those
/// of a range. But the client cannot repeat the request, so no compaction or snapshot may take them away:
/// they are pinned, or else copied into memory. Not thread-safe.
class DeletionBody {
 public:
  /// `fields` precede the records of `deleted`, which were read with `check_later`.
  DeletionBody(std::string fields, mvcc::RangeResult deleted);

  size_t size() const { return size_; }
  /// Copies the next `bytes`. Errors: DataLoss.
  absl::Status Read(char* out, size_t bytes);
  /// Copies the remaining records into memory, and releases the database's pages. Errors: DataLoss.
  absl::Status Pause();

 private:
  std::string copied_;  // precedes what is left of `records_`
  size_t offset_ = 0;   // in `copied_`
  Records records_;
  size_t size_ = 0;
};

}  // namespace kvorum::reads
