#pragma once

#include <atomic>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "apply/kv.h"
#include "apply/read_cost.h"
#include "apply/request_view.h"
#include "auth/store.h"
#include "member/key_tree.h"
#include "member/range_reader.h"

namespace kvorum::member {

/// What one caller may read: with WatchStream the gate through which every client's read of keys passes.
/// Opened for each read (Member::OpenRead), after it was confirmed where it is to be linearizable.
/// Thread-safe; the caller's name outlives it.
///
/// What was read is given out only if users and permissions are those by which it was permitted: it may have
/// been written for other eyes.
class ReadView {
 public:
  /// Errors, of all: those of auth/errors.h, and of the store.
  absl::StatusOr<RangeReader> Range(const apply::RangeRequestView& request, RangeReader::Checks checks) const;
  /// As mvcc::Store::Changes.
  absl::StatusOr<mvcc::KeyChanges> Changes(std::string_view key, int64_t before, size_t most) const;
  /// The whole reply of a range that is known to be short.
  absl::StatusOr<apply::KvReply> ShortRange(const apply::RangeRequestView& request) const;
  /// The keys that the caller may read. Errors: those of auth::Store::ReachOf.
  absl::StatusOr<KeyTree> Tree() const;
  /// As apply::ReadTxn. REQUIRES: IsReadOnly(txn)
  absl::StatusOr<apply::KvReply> Txn(const apply::TxnRequestView& txn,
                                     const std::atomic<bool>* cancelled = nullptr) const;
  /// As apply::ReadsAtMost. What the caller may not read does not count, so that the result says nothing
  /// about it. Ends with Cancelled soon after `cancelled` is set.
  absl::StatusOr<bool> ReadsAtMost(const apply::TxnRequestView& txn, apply::ReadCost limit,
                                   const std::atomic<bool>* cancelled = nullptr) const;

 private:
  friend class Member;
  ReadView(mvcc::Store* store, const auth::Store* users, const auth::Caller& caller)
      : store_(store), users_(*users), caller_(caller) {}

  mvcc::Store* const store_;
  const auth::Store& users_;
  const auth::Caller caller_;
};

}  // namespace kvorum::member
