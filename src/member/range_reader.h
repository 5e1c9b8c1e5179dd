#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "apply/request_view.h"
#include "auth/store.h"
#include "mvcc/store.h"

namespace kvorum::member {

/// Some of the records of a range, as they were found in the store.
struct RecordPiece {
  mvcc::RangeResult found;   ///< read with check_later
  size_t count = 0;          ///< how many of its records are part of the range
  backend::ColdValues cold;  ///< has the records that were read past the page cache

  /// Those that are part of the range.
  std::span<std::string_view> records() { return std::span(found.records).first(count); }
  std::span<const std::string_view> records() const { return std::span(found.records).first(count); }
  /// Of all of them at once. Errors: DataLoss.
  absl::Status Check() const;
  /// The encoded size of the records as elements of RangeResponse.kvs.
  size_t EncodedSize() const;
};

/// A range that is read in pieces, all at one revision; each piece takes the place of the one before. The
/// request points into bytes that outlive this. Not thread-safe; may move between threads. Made by a
/// ReadView.
class RangeReader {
 public:
  /// When the checksums of records are checked.
  enum class Checks : uint8_t {
    kAtOnce,
    kLater,  ///< in a range of whole records as they come, by RangeResult::Check; else at once
  };

  /// Reads up to `records` more. Records that are checked at once also end with the one that reaches
  /// `max_bytes`. Errors: as Store::Range and ReadPermit::Check. REQUIRES: !complete()
  absl::Status Next(int64_t records, size_t max_bytes = SIZE_MAX);
  /// Everything that the request needs was read.
  bool complete() const { return complete_; }
  /// Begins again, at the store's revision of then.
  void Restart();

  /// The last piece, in key order, as it may be given to SelectRecords where it is the only one. Lives until
  /// the next.
  std::vector<std::string_view>& piece() { return result_.records; }
  /// The same, taken out with what keeps its records alive.
  mvcc::RangeResult TakeFound() { return std::exchange(result_, {}); }
  /// `piece` without the one record that only shows that there are more than the request's limit.
  std::span<const std::string_view> LimitedPiece() const;
  /// The same, taken out, of a range that checks later.
  RecordPiece TakePiece();

  /// The reply is the records as they come: no filter, no other order. Only then `more` is of use.
  bool plain() const { return plain_; }
  bool checks_later() const { return checks_later_; }
  bool more() const { return request_.limit > 0 && taken_ > request_.limit; }

  int64_t revision() const { return revision_; }  ///< the store's at the first piece
  int64_t count() const { return count_; }        ///< of keys in the range
  const apply::RangeRequestView& request() const { return request_; }

 private:
  friend class ReadView;
  RangeReader(mvcc::Store* store, const apply::RangeRequestView& request, Checks checks,
              const auth::ReadPermit& permit);
  absl::Status CheckUpTo(size_t max_bytes);

  mvcc::Store* store_;
  apply::RangeRequestView request_;
  auth::ReadPermit permit_;
  int64_t fetch_;  // records that the request needs; 0: all
  bool plain_;
  bool checks_later_;
  bool complete_ = false;
  int64_t revision_ = 0;
  int64_t count_ = 0;
  int64_t taken_ = 0;
  std::string next_key_;  // where the next piece begins; empty before the second
  mvcc::RangeResult result_;
};

}  // namespace kvorum::member
