#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/apply/kv.h"
#include "store/apply/read_cost.h"
#include "store/apply/request_view.h"
#include "store/auth/store.h"
#include "store/reads/key_tree.h"
#include "store/reads/limits.h"
#include "store/reads/range_chunks.h"
#include "store/reads/range_read.h"
#include "store/reads/response_body.h"

namespace kvorum::reads {

/// One caller's access to the keys. Every client read uses a ReadView or a WatchStream. Open a view for each
/// read, after the confirmation if the read is linearizable. Thread-safe.
///
/// A result is returned only if users and permissions have not changed since the check, because newer data
/// may be forbidden to the caller.
///
/// Errors of all methods: those of auth/errors.h and of the store.
class ReadView {
 public:
  /// Borrows everything, also the caller's name.
  ReadView(mvcc::Store* store, const auth::Store* users, const Limits* limits, const auth::Caller& caller)
      : store_(store), users_(*users), limits_(*limits), caller_(caller) {}

  /// The bytes that `request` points into must outlive the result.
  absl::StatusOr<RangeRead> Range(const apply::RangeRequestView& request) const;
  /// `request` points into `request_bytes`.
  absl::StatusOr<std::unique_ptr<RangeChunks>> Chunks(const apply::RangeRequestView& request,
                                                      std::shared_ptr<const void> request_bytes) const;
  /// As mvcc::Store::Changes.
  absl::StatusOr<mvcc::KeyChanges> Changes(std::string_view key, int64_t before, size_t limit) const;
  /// The keys that the caller may read. Errors: those of auth::Store::ReachOf.
  absl::StatusOr<KeyTree> Tree() const;
  /// As apply::ReadTxn. REQUIRES: IsReadOnly(txn)
  absl::StatusOr<apply::KvReply> Txn(const apply::TxnRequestView& txn) const;
  /// The same for a thread for long reads. Large ranges are left in the database until the body is read.
  absl::StatusOr<TxnAnswer> LongTxn(const apply::TxnRequestView& txn,
                                    const std::atomic<bool>& cancelled) const;
  /// As apply::ReadsAtMost, but skips forbidden ranges, so that the result reveals nothing about them.
  /// Returns Cancelled soon after `cancelled` is set.
  absl::StatusOr<bool> ReadsAtMost(const apply::TxnRequestView& txn, apply::ReadCost limit,
                                   const std::atomic<bool>* cancelled = nullptr,
                                   apply::ReadCost* measured = nullptr) const;
  /// Whether `txn` is known to be cheap enough for the caller's thread.
  bool ReadsLittle(const apply::TxnRequestView& txn, apply::ReadCost* measured = nullptr) const;
  // As the functions of apply/read_cost.h. Only for estimates of cost: permissions are not checked.
  apply::ChangeCost CostOfChanges(const apply::TxnRequestView& txn) const {
    return apply::CostOfChanges(*store_, txn);
  }
  int64_t ResponseBytes(const apply::TxnRequestView& txn) const { return apply::ResponseBytes(*store_, txn); }
  int64_t RecordBytes(std::string_view key) const { return apply::RecordBytes(*store_, key); }

 private:
  /// Checks the ranges of both branches. Returns nothing if the transaction names no keys.
  absl::StatusOr<std::optional<auth::ReadPermit>> PermitTxn(const apply::TxnRequestView& txn) const;
  /// Appends the response to a range of a transaction that reads at `revision`.
  absl::Status AppendResponse(apply::RangeRequestView request, int64_t revision,
                              const std::atomic<bool>& cancelled, ResponseBody& body) const;

  mvcc::Store* const store_;
  const auth::Store& users_;
  const Limits& limits_;
  const auth::Caller caller_;
};

}  // namespace kvorum::reads
