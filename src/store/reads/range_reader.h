#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "store/apply/range_view.h"
#include "store/apply/request_view.h"
#include "store/auth/store.h"
#include "store/mvcc/store.h"
#include "store/reads/records.h"

namespace kvorum::reads {

/// Walks over a range in pieces, all at one revision. The request points into bytes that must outlive the
/// reader. Not thread-safe; may move between threads. Errors: those of Store::Range and ReadPermit::Check.
class RangeReader {
 public:
  RangeReader(mvcc::Store* store, const apply::RangeRequestView& request, const auth::ReadPermit& permit)
      : store_(store), request_(request), permit_(permit) {}

  /// Whether Select is still to be done, and has to sort values or look at more than `keys`.
  bool HasLongSelection(int64_t keys);
  /// The memory that Select takes, at most. REQUIRES: HasLongSelection was called
  int64_t selection_bytes() const;
  /// Filters and sorts, if the request asks for that. The first Next does so otherwise.
  absl::Status Select();

  /// Reads up to `records` more, and ends with the record that reaches `max_bytes`. For a request without
  /// values, the records are already verified. REQUIRES: !complete()
  absl::StatusOr<RecordPiece> Next(int64_t records, size_t max_bytes = SIZE_MAX);
  bool complete() const { return complete_; }
  /// Starts over. The next read chooses the revision again.
  void Restart() { *this = RangeReader(store_, request_, permit_); }

  /// An answer without records, for what was read so far.
  RangeAnswer Answer() const;
  /// The cursor for resuming the read.
  RangeOrigin origin() const;
  int64_t taken() const { return taken_; }  ///< records so far
  /// The keys that the request looks at. REQUIRES: Next or HasLongSelection was called
  int64_t needed() const {
    return request_.limit > 0 && is_plain() ? std::min(count_, request_.limit) : count_;
  }
  const apply::RangeRequestView& request() const { return request_; }

 private:
  bool is_plain() const { return request_.count_only || apply::OptionsFor(request_).selection.is_plain(); }
  int64_t read_revision() const { return request_.revision > 0 ? request_.revision : revision_; }
  /// The records that the answer would have without the request's limit, or at least one beyond that limit.
  int64_t available() const;
  absl::Status Trim(size_t max_bytes, mvcc::RangeResult& found) const;

  mvcc::Store* store_;
  apply::RangeRequestView request_;
  auth::ReadPermit permit_;
  bool complete_ = false;
  int64_t revision_ = 0;  // the store's revision at the first read
  int64_t count_ = 0;     // of keys in the range
  int64_t taken_ = 0;
  std::string next_key_;  // where the next piece of a plain range begins; empty before the second
  SelectedRevisions selected_;
};

}  // namespace kvorum::reads
