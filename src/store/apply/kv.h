#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/apply/request_view.h"
#include "store/mvcc/store.h"

namespace kvorum::apply {

// The key-value requests and their effect on the store (docs/internals/etcd/apply.md, "Effects";
// docs/internals/etcd/v3-api.md, "Put" to "Txn"). The errors are those of docs/internals/etcd/v3-errors.md,
// "Internal texts": "etcdserver: key not found", "lease not found", "mvcc: required revision has been
// compacted" and so on.

/// A request's outcome: what a reply says behind its header.
struct KvReply {
  std::string body;                              ///< the encoded response without its header (field 1)
  int64_t revision = 0;                          ///< for the header: the store's, after the request
  std::shared_ptr<mvcc::RangeResult> deleted{};  ///< as in Result
};

inline constexpr uint32_t kDeletePrevKvs = 3;  // of DeleteRangeResponse
/// From this size on, a deletion leaves its prev_kvs unread, so that the next entry need not wait for them.
inline constexpr size_t kLargeDeletionBytes = 256 << 10;

/// Whether somebody waits for the reply; without one the effect is the same and the body stays empty.
enum class Want : uint8_t { kEffectOnly, kReply };

/// No reply grows beyond this. Requests are measured before they are proposed (read_cost.h), so it is only
/// reached if the data grows in between.
inline constexpr size_t kMaxReplyBytes = size_t{512} << 20;

/// Writer only; each is a transaction of its own on the store. Errors besides: ResourceExhausted if the
/// request was applied, but its reply exceeds kMaxReplyBytes; DataLoss if the database cannot be read, after
/// which nothing of the request is visible and no other one may follow.
absl::StatusOr<KvReply> ApplyPut(mvcc::Store& store, const mvcc::LeaseBinder& leases,
                                 const PutRequestView& request, Want want);
absl::StatusOr<KvReply> ApplyDeleteRange(mvcc::Store& store, const DeleteRangeRequestView& request,
                                         Want want);
absl::StatusOr<KvReply> ApplyTxn(mvcc::Store& store, const mvcc::LeaseBinder& leases,
                                 const TxnRequestView& request, Want want);

/// Answers a transaction that changes nothing (IsReadOnly) without the log: all of it at one revision, the
/// newest. Thread-safe. The caller confirms the read first, where the transaction is to be linearizable.
absl::StatusOr<KvReply> ReadTxn(mvcc::Store& store, const TxnRequestView& request);

struct ChosenBranch {
  int64_t revision = 0;  ///< at which the comparisons were made
  std::string head;      ///< the fields of the reply before the responses
  std::span<const RequestOpView> ops;
};
/// As ReadTxn, but `read` answers the ranges. `read` is called again with a newer revision if it fails
/// because a compaction has removed the first. Ends with Cancelled soon after `cancelled` is set.
absl::Status ChooseBranch(mvcc::Store& store, const TxnRequestView& request,
                          const std::atomic<bool>& cancelled,
                          absl::FunctionRef<absl::Status(const ChosenBranch&)> read);
/// What precedes the `fields_bytes` of kvs, more and count in the response to a range of such a transaction.
std::string EncodeRangeHead(int64_t revision, size_t fields_bytes);

/// The puts that `request` would execute on the store as it is now. Reads only what the comparisons need.
/// Thread-safe. The results point into `request`.
absl::StatusOr<std::vector<const PutRequestView*>> ChosenPuts(mvcc::Store& store,
                                                              const TxnRequestView& request);

/// The error of the first range that `request` would execute at a compacted or future revision, on the store
/// as it is now. Thread-safe.
absl::Status CheckChosenRanges(mvcc::Store& store, const TxnRequestView& request);

/// Answers a range without the log. Thread-safe. The caller confirms the read first.
absl::StatusOr<KvReply> ReadRange(mvcc::Store& store, const RangeRequestView& request);

}  // namespace kvorum::apply
