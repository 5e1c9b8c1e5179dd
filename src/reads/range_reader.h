#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "apply/range_view.h"
#include "apply/request_view.h"
#include "auth/store.h"
#include "mvcc/store.h"
#include "reads/record_piece.h"
#include "reads/records.h"

namespace kvorum::reads {

/// Walks over a range in pieces, all at one revision. Each piece replaces the one before. The request points
/// into bytes that must outlive the reader. Not thread-safe; may move between threads.
class RangeReader {
 public:
  RangeReader(mvcc::Store* store, const apply::RangeRequestView& request, const auth::ReadPermit& permit);

  /// Reads up to `records` more. Unless checks_later(), the piece also ends with the record that reaches
  /// `max_bytes`. Errors: as Store::Range and ReadPermit::Check. REQUIRES: !complete()
  absl::Status Next(int64_t records, size_t max_bytes = SIZE_MAX);
  /// Everything that the request needs was read.
  bool complete() const { return complete_; }
  /// Begins again, at the store's revision of then.
  void Restart() { *this = RangeReader(store_, request_, permit_); }
  /// The last piece. Of a plain range, it lacks the record that only shows that there are more.
  RecordPiece TakePiece();

  // These read to the end, beginning with the last piece. Errors: those of Next; Cancelled.

  absl::Status ForEachPiece(int64_t piece_records, const std::atomic<bool>& cancelled,
                            absl::FunctionRef<void(RecordPiece)> visit);
  struct Selected {
    apply::RangeSelection selection;
    std::vector<std::unique_ptr<backend::ReadView>> pins;  ///< what the selection points into
  };
  /// Filters and sorts. REQUIRES: !plain()
  absl::StatusOr<Selected> Select(int64_t piece_records, const std::atomic<bool>& cancelled);

  /// The answer is the records as they come, without a filter or another order.
  bool plain() const { return plain_; }
  /// Nothing has to look at the records, so their checksums are left to Records.
  bool checks_later() const { return plain_ && !request_.keys_only; }
  /// REQUIRES: plain()
  bool more() const { return request_.limit > 0 && taken_ > request_.limit; }
  int64_t revision() const { return revision_; }  ///< the store's at the first piece
  int64_t count() const { return count_; }        ///< of keys in the range
  int64_t taken() const { return taken_; }        ///< records so far
  /// Of the records that the request needs. REQUIRES: Next was called
  int64_t needed() const { return fetch_ == 0 ? count_ : std::min(count_, fetch_); }
  RangeOrigin origin() const {
    return {.store = store_,
            .range_end = request_.range_end,
            .revision = request_.revision > 0 ? request_.revision : revision_,
            .keys_only = request_.keys_only,
            .plain = plain_};
  }
  const apply::RangeRequestView& request() const { return request_; }

 private:
  absl::Status CheckUpTo(size_t max_bytes);

  mvcc::Store* store_;
  apply::RangeRequestView request_;
  auth::ReadPermit permit_;
  int64_t fetch_;  // records that the request needs; 0: all
  bool plain_;
  bool complete_ = false;
  int64_t revision_ = 0;
  int64_t count_ = 0;
  int64_t taken_ = 0;
  std::string next_key_;  // where the next piece begins; empty before the second
  mvcc::RangeResult result_;
};

}  // namespace kvorum::reads
