#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/apply/request_view.h"
#include "store/mvcc/store.h"

namespace kvorum::apply {

// Estimates how much a transaction reads, without touching the values. A short request can name a large range
// many times. Once in the Raft log, such a request would block all other writes on every member.

struct ReadCost {
  int64_t keys = 0;
  int64_t bytes = 0;         ///< of the records whose values are read
  int64_t memory_bytes = 0;  ///< of the response, and of sorting; never limited here
};

/// What one request may read (docs/reference/limits.md, "Size limits").
inline constexpr ReadCost kMaxReadCost = {.keys = 1'000'000, .bytes = 256 << 20};
/// ResourceExhausted, for a request over kMaxReadCost.
absl::Status ReadsTooMuchError();

inline bool ComparesValues(const CompareView& compare) { return compare.target == 3; }

/// Whether `txn` reads only a few single keys, and so need not be measured.
bool ReadsFewKeys(const TxnRequestView& txn);

/// Whether all branches of `txn` together read at most `limit` from the current store. The work is
/// proportional to `limit`. Skips the ranges for which `counts` returns false. `measured` gets the cost
/// counted until the result was known. Thread-safe. Errors: those of the database.
absl::StatusOr<bool> ReadsAtMost(mvcc::Store& store, const TxnRequestView& txn, ReadCost limit,
                                 absl::FunctionRef<bool(const mvcc::KeyRange&)> counts,
                                 ReadCost* measured = nullptr);

/// The size of the records in the response, of all branches. Thread-safe. REQUIRES: ReadsFewKeys(txn)
int64_t ResponseBytes(mvcc::Store& store, const TxnRequestView& txn);
/// The size of the key's record at `revision`, or 0. Thread-safe.
int64_t RecordBytes(mvcc::Store& store, std::string_view key, int64_t revision = 0);

struct ChangeCost {
  int64_t keys = 0;
  int64_t memory_bytes = 0;  ///< that large deletes take on every member, until they are committed
};
/// Estimates the puts and deletes of all branches, without visiting every key. Thread-safe.
ChangeCost CostOfChanges(mvcc::Store& store, const TxnRequestView& txn);

}  // namespace kvorum::apply
