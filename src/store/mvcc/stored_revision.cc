#include "store/mvcc/stored_revision.h"

#include "base/status.h"
#include "store/mvcc/record_format.h"

namespace kvorum::mvcc {

absl::StatusOr<int64_t> StoredRevision(backend::ReadView& view) {
  // Testing for a record at or after a revision is cheap, so search for the last revision that passes.
  int64_t low = 1;
  int64_t high = INT64_MAX;
  while (high - low > 1) {
    const int64_t middle = low + (high - low) / 2;
    bool found = false;
    KVORUM_RETURN_IF_ERROR(view.Scan(backend::Bucket::kKey, RevisionKey({.main = middle}).view(), {},
                                     [&found](std::string_view, std::string_view) {
                                       found = true;
                                       return false;
                                     }));
    (found ? low : high) = middle;
  }
  return low;
}

}  // namespace kvorum::mvcc
