#include "store/apply/kv.h"

#include <cstring>
#include <utility>
#include <vector>

#include <optional>
#include "absl/functional/function_ref.h"
#include "base/check.h"
#include "base/planted_bug.h"
#include "base/resident.h"
#include "base/status.h"
#include "base/wire.h"
#include "store/apply/range_view.h"
#include "store/apply/read_cost.h"
#include "store/lease/lessor.h"
#include "store/mvcc/keys_only.h"

namespace kvorum::apply {
namespace {

using wire::Type;

// Field numbers of the responses.
constexpr uint32_t kHeader = 1;
constexpr uint32_t kHeaderRevision = 3;
constexpr uint32_t kRangeKvs = 2;
constexpr uint32_t kRangeMore = 3;
constexpr uint32_t kRangeCount = 4;
constexpr uint32_t kPutPrevKv = 2;
constexpr uint32_t kDeleted = 2;
constexpr uint32_t kSucceeded = 2;
constexpr uint32_t kResponses = 3;
constexpr uint32_t kResponseRange = 1;
constexpr uint32_t kResponsePut = 2;
constexpr uint32_t kResponseDeleteRange = 3;
constexpr uint32_t kResponseTxn = 4;

/// How a transaction reads: through the open write transaction, or at one revision of the store.
using Read = absl::FunctionRef<absl::StatusOr<mvcc::RangeResult>(const mvcc::RangeOptions&)>;

absl::Status KeyNotFoundError() { return absl::InvalidArgumentError("etcdserver: key not found"); }

mvcc::KeyRange RangeOf(std::string_view key, std::string_view end) { return {.key = key, .end = end}; }

size_t FieldSize(uint32_t field, size_t size) {
  return wire::VarintSize(wire::Tag(field, Type::kLength)) + wire::VarintSize(size) + size;
}

/// Begins an element of `responses`, whose fields after `header` take `fields_bytes`.
void AppendHead(std::string& out, uint32_t field, std::string_view header, size_t fields_bytes) {
  const size_t size = FieldSize(kHeader, header.size()) + fields_bytes;
  wire::AppendVarint(out, wire::Tag(kResponses, Type::kLength));
  wire::AppendVarint(out, FieldSize(field, size));
  wire::AppendVarint(out, wire::Tag(field, Type::kLength));
  wire::AppendVarint(out, size);
  wire::AppendBytes(out, kHeader, header);
}

/// The header of a nested response contains only the revision.
std::string NestedHeader(int64_t revision) {
  std::string header;
  wire::AppendUint(header, kHeaderRevision, static_cast<uint64_t>(revision));
  return header;
}

/// Maps every read error to DataLoss. Other members do not share a failure of the local database, so the
/// error must not become the result of the request.
absl::StatusOr<mvcc::RangeResult> ErrorAsDataLoss(absl::StatusOr<mvcc::RangeResult> found) {
  if (found.ok()) return found;
  return absl::DataLossError(found.status().message());
}

/// Builds a response. If the response grows too large, the request continues without one.
class Body {
 public:
  explicit Body(Want want) : wanted_(want == Want::kReply) {}

  bool wanted() const { return wanted_; }
  bool is_too_large() const { return is_too_large_; }
  /// Reserves `bytes` more. Returns false if the response is not wanted, or would be too large.
  bool TryReserve(size_t bytes) {
    if (wanted_ && bytes_.size() + bytes > kMaxReplyBytes) {
      wanted_ = false;
      is_too_large_ = true;
    }
    // Reallocation doubles the memory in use, whereas untouched reserved memory costs nothing.
    constexpr size_t kTrailingBytes = 256;  // the count and the heads, which are added later
    const size_t needed = bytes_.size() + heads_bytes_ + bytes + kTrailingBytes;
    if (wanted_) bytes_.reserve(needed > kLargeBytes ? kMaxReplyBytes : needed);
    return wanted_;
  }
  std::string& bytes() { return bytes_; }

  /// Appends the first `count` records, which are decompressed one at a time. `size` is their KvFieldsSize.
  absl::Status AppendRecords(uint32_t field, mvcc::RangeResult& found, size_t count, bool keys_only,
                             size_t size) {
    if (count == 0 || !TryReserve(size)) return absl::OkStatus();
    if (size > kLargeBytes) Prefault({bytes_.data() + bytes_.size(), size});
    std::string buffer;
    for (size_t i = 0; i < count; ++i) {
      KVORUM_ASSIGN_OR_RETURN(const std::string_view record, found.Read(i, buffer));
      AppendKvField(bytes_, field, record, keys_only);
    }
    return absl::OkStatus();
  }

  /// Appends the fields kvs, more and count of a RangeResponse. With `op_header`, the fields become an
  /// element of `responses`. Their size is known in advance, so Take need not move them.
  absl::Status AppendRange(const RangeRequestView& request, mvcc::RangeResult& found,
                           std::optional<std::string_view> op_header = std::nullopt) {
    const bool more = request.limit > 0 && std::ssize(found.records) > request.limit;
    const size_t count = found.records.size() - (more ? 1 : 0);
    std::string tail;
    if (more) wire::AppendUint(tail, kRangeMore, 1);
    if (found.count != 0) wire::AppendUint(tail, kRangeCount, static_cast<uint64_t>(found.count));
    KVORUM_ASSIGN_OR_RETURN(const size_t size, KvFieldsSize(found, count, request.keys_only));
    if (op_header) AppendHead(bytes_, kResponseRange, *op_header, size + tail.size());
    KVORUM_RETURN_IF_ERROR(AppendRecords(kRangeKvs, found, count, request.keys_only, size));
    bytes_ += tail;
    return absl::OkStatus();
  }

  /// The bytes appended between BeginOp and EndOp become one element of `responses`, prefixed by `header`.
  size_t BeginOp() {
    heads_.push_back({.at = bytes_.size(), .heads_before = heads_bytes_, .bytes = {}});
    return heads_.size() - 1;
  }
  void EndOp(size_t op, uint32_t field, std::string_view header) {
    Head& head = heads_[op];
    AppendHead(head.bytes, field, header, bytes_.size() - head.at + heads_bytes_ - head.heads_before);
    heads_bytes_ += head.bytes.size();
  }

  /// Inserts the heads. Each byte moves once, regardless of the nesting depth.
  std::string Take() {
    size_t end = bytes_.size();
    bytes_.resize(end + heads_bytes_);
    char* const data = bytes_.data();
    for (size_t i = heads_.size(); i-- > 0;) {
      const Head& head = heads_[i];
      std::memmove(data + head.at + heads_bytes_, data + head.at, end - head.at);
      heads_bytes_ -= head.bytes.size();
      head.bytes.copy(data + head.at + heads_bytes_, head.bytes.size());
      end = head.at;
    }
    return std::move(bytes_);
  }

 private:
  static constexpr size_t kLargeBytes = 8 << 20;

  struct Head {
    size_t at;            // in bytes_
    size_t heads_before;  // heads_bytes_ at BeginOp
    std::string bytes;
  };

  bool wanted_;
  bool is_too_large_ = false;
  std::string bytes_;  // without the heads
  std::vector<Head> heads_;
  size_t heads_bytes_ = 0;
};

// Effects of single requests, inside a transaction.

absl::Status Put(mvcc::WriteTxn& txn, const PutRequestView& request, Body& body) {
  const bool returns_previous = request.prev_kv && body.wanted();
  if (!request.ignore_value && !request.ignore_lease && !returns_previous) {
    txn.Put(request.key, request.value, request.lease);
    return absl::OkStatus();
  }
  KVORUM_ASSIGN_OR_RETURN(const mvcc::RangeResult found,
                          ErrorAsDataLoss(txn.Range({.range = RangeOf(request.key, {}), .limit = 1})));
  RecordView old;
  if (!found.records.empty()) old = ParseRecord(found.records[0]);
  if (returns_previous && !found.records.empty() && body.TryReserve(found.records[0].size())) {
    AppendKvField(body.bytes(), kPutPrevKv, found.records[0], /*keys_only=*/false);
  }
  txn.Put(request.key, request.ignore_value ? old.value : request.value,
          request.ignore_lease ? old.lease : request.lease);
  return absl::OkStatus();
}

/// With `unread`, large prev_kvs go there instead of into `body`.
absl::Status DeleteRange(mvcc::WriteTxn& txn, const DeleteRangeRequestView& request, Body& body,
                         std::shared_ptr<mvcc::RangeResult>* unread = nullptr) {
  const mvcc::KeyRange range = RangeOf(request.key, request.range_end);
  mvcc::RangeResult found;
  if (request.prev_kv && body.wanted()) {
    KVORUM_ASSIGN_OR_RETURN(found, ErrorAsDataLoss(txn.Range({.range = range, .check_later = true})));
  }
  const int64_t deleted = txn.DeleteRange(range);
  if (!body.wanted()) return absl::OkStatus();
  if (deleted != 0) wire::AppendUint(body.bytes(), kDeleted, static_cast<uint64_t>(deleted));
  const size_t count = found.records.size();
  KVORUM_ASSIGN_OR_RETURN(const size_t size, KvFieldsSize(found, count, /*keys_only=*/false));
  if (unread == nullptr || size < kLargeDeletionBytes || size > kMaxReplyBytes)
    return body.AppendRecords(kDeletePrevKvs, found, count, /*keys_only=*/false, size);
  *unread = std::make_shared<mvcc::RangeResult>(std::move(found));
  return absl::OkStatus();
}

/// Ends a transaction whose operations ended with `done`.
absl::StatusOr<KvReply> Finish(mvcc::WriteTxn& txn, const absl::Status& done, Body& body) {
  if (!done.ok()) {
    txn.Abandon();
    return ErrorAsDataLoss(done).status();
  }
  const int64_t revision = txn.revision();
  txn.End();
  if (body.is_too_large()) {
    return absl::ResourceExhaustedError("etcdserver: the request was applied, but its response is too large");
  }
  return KvReply{.body = body.Take(), .revision = revision};
}

/// The preconditions of a put, in etcd's order.
absl::Status CheckPut(Read read, const mvcc::LeaseBinder& leases, const PutRequestView& put) {
  if (put.lease != LeaseId(0) && !leases.Exists(put.lease)) return lease::NotFoundError();
  if (!put.ignore_value && !put.ignore_lease) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const mvcc::RangeResult found,
                          read({.range = RangeOf(put.key, {}), .limit = 1, .count_only = true}));
  return found.count == 0 ? KeyNotFoundError() : absl::OkStatus();
}

int Sign(int64_t a, int64_t b) { return a < b ? -1 : a > b ? 1 : 0; }

bool Holds(const CompareView& compare, const RecordView& record) {
  enum Target : int32_t { kVersion, kCreate, kMod, kValue, kLease };
  constexpr uint32_t kFieldOfTarget[] = {4, 5, 6, 7, 8};
  const bool known = compare.target >= kVersion && compare.target <= kLease;
  const bool given = known && compare.given == kFieldOfTarget[compare.target];
  const int64_t number = given && compare.target != kValue ? compare.number : 0;
  int order = 0;
  switch (compare.target) {
    case kVersion:
      order = Sign(record.version, number);
      break;
    case kCreate:
      order = Sign(record.create_revision, number);
      break;
    case kMod:
      order = Sign(record.mod_revision, number);
      break;
    case kLease:
      order = Sign(record.lease.value(), number);
      break;
    case kValue:
      order = record.value.compare(given ? compare.value : std::string_view());
      break;
    default:
      break;
  }
  switch (compare.result) {
    case 0:
      return order == 0;
    case 1:
      return order > 0;
    case 2:
      return order < 0;
    case 3:
      return order != 0;
    default:
      return true;
  }
}

absl::StatusOr<bool> HoldsForAll(Read read, const CompareView& compare) {
  KVORUM_ASSIGN_OR_RETURN(mvcc::RangeResult found,
                          read({.range = RangeOf(compare.key, compare.range_end), .check_later = true}));
  if (found.records.empty()) return !ComparesValues(compare) && Holds(compare, RecordView());
  std::string buffer;
  for (size_t i = 0; i < found.records.size(); ++i) {
    // Every write of Kubernetes compares a revision, on every member. That must not decompress the old value.
    if (!ComparesValues(compare)) KVORUM_RETURN_IF_ERROR(mvcc::CheckWithoutValue(found, i));
    KVORUM_ASSIGN_OR_RETURN(const std::string_view record, found.Read(i, buffer));
    if (!Holds(compare, ParseRecord(record))) return false;
  }
  return true;
}

absl::StatusOr<bool> Holds(Read read, const CompareView& compare) {
  absl::StatusOr<bool> holds = HoldsForAll(read, compare);
  if (!holds.ok() && IsPlanted(PlantedBug::kDamageIsFalse)) return false;
  return holds;
}

/// Executes one transaction in three steps: Choose, Check and Run.
class TxnRun {
 public:
  /// `txn` is null for a read-only transaction.
  TxnRun(Read read, mvcc::WriteTxn* txn, int64_t revision) : read_(read), txn_(txn), revision_(revision) {}

  /// Chooses the branch of `request` and of each nested transaction, depth first.
  /// Appends the chosen puts to `puts`, unless that is null.
  absl::Status Choose(const TxnRequestView& request, std::vector<const PutRequestView*>* puts = nullptr) {
    bool holds = true;
    for (size_t i = 0; holds && i < request.compare.size(); ++i) {
      KVORUM_ASSIGN_OR_RETURN(holds, Holds(read_, request.compare[i]));
    }
    path_.push_back(holds);
    for (const RequestOpView& op : holds ? request.success : request.failure) {
      if (op.kind == RequestOpView::Kind::kTxn) KVORUM_RETURN_IF_ERROR(Choose(*op.txn, puts));
      if (puts != nullptr && op.kind == RequestOpView::Kind::kPut) puts->push_back(&op.put);
    }
    return absl::OkStatus();
  }

  /// Validates the chosen operations against the state before the transaction. Without `leases`, skips the
  /// puts.
  absl::Status Check(const mvcc::Store& store, const mvcc::LeaseBinder* leases,
                     const TxnRequestView& request) {
    next_ = 0;
    return CheckNext(store, leases, request);
  }

  /// Whether the comparisons of the outermost transaction hold. REQUIRES: Choose has succeeded
  bool succeeded() const { return path_.front(); }

  /// Executes the chosen operations, and appends `succeeded` and `responses` to `body`.
  absl::Status Run(const TxnRequestView& request, Body& body) {
    next_ = 0;
    return RunNext(request, body);
  }

 private:
  absl::Status CheckNext(const mvcc::Store& store, const mvcc::LeaseBinder* leases,
                         const TxnRequestView& request) {
    using Kind = RequestOpView::Kind;
    for (const RequestOpView& op : path_[next_++] ? request.success : request.failure) {
      switch (op.kind) {
        case Kind::kRange:
          // A negative revision in the log must fail as in etcd. The API rewrites negatives to 0.
          if (op.range.revision == 0) break;
          if (op.range.revision > revision_) return mvcc::FutureRevisionError();
          if (op.range.revision < store.compact_revision()) return mvcc::CompactedError();
          break;
        case Kind::kPut:
          if (leases != nullptr) KVORUM_RETURN_IF_ERROR(CheckPut(read_, *leases, op.put));
          break;
        case Kind::kTxn:
          KVORUM_RETURN_IF_ERROR(CheckNext(store, leases, *op.txn));
          break;
        case Kind::kNone:
        case Kind::kDeleteRange:
          break;
      }
    }
    return absl::OkStatus();
  }

  absl::Status RunNext(const TxnRequestView& request, Body& body) {
    const bool succeeded = path_[next_++];
    if (body.wanted() && succeeded) wire::AppendUint(body.bytes(), kSucceeded, 1);
    for (const RequestOpView& op : succeeded ? request.success : request.failure) {
      KVORUM_RETURN_IF_ERROR(RunOp(op, body));
      if (IsPlanted(PlantedBug::kTxnHalf) && !body.wanted()) break;
    }
    return absl::OkStatus();
  }

  absl::Status RunOp(const RequestOpView& op, Body& body) {
    using Kind = RequestOpView::Kind;
    if (op.kind == Kind::kNone) {
      if (body.wanted()) wire::AppendBytes(body.bytes(), kResponses, {});
      return absl::OkStatus();
    }
    if (op.kind == Kind::kRange) return RunRange(op.range, body);
    const size_t begun = body.wanted() ? body.BeginOp() : 0;
    uint32_t field = 0;
    switch (op.kind) {
      case Kind::kPut:
        field = kResponsePut;
        KVORUM_RETURN_IF_ERROR(Put(*txn_, op.put, body));
        break;
      case Kind::kDeleteRange:
        field = kResponseDeleteRange;
        KVORUM_RETURN_IF_ERROR(DeleteRange(*txn_, op.delete_range, body));
        break;
      case Kind::kTxn:
        field = kResponseTxn;
        KVORUM_RETURN_IF_ERROR(RunNext(*op.txn, body));
        break;
      case Kind::kNone:
      case Kind::kRange:
        break;
    }
    if (body.wanted()) body.EndOp(begun, field, op.kind == Kind::kTxn ? std::string() : RevisionHeader());
    return absl::OkStatus();
  }

  absl::Status RunRange(const RangeRequestView& request, Body& body) {
    if (!body.wanted()) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(mvcc::RangeResult found, read_(OptionsFor(request)));
    return body.AppendRange(request, found, RevisionHeader());
  }

  std::string RevisionHeader() const { return NestedHeader(txn_ == nullptr ? revision_ : txn_->revision()); }

  Read read_;
  mvcc::WriteTxn* const txn_;
  const int64_t revision_;  // of the store before the transaction
  std::vector<bool> path_;  // for each transaction on the chosen path: whether the comparisons hold
  size_t next_ = 0;
};

/// Chooses and checks the branch of a read-only transaction at the newest revision, and then calls
/// `finish`. If a compaction removes that revision, retries at a newer one.
absl::Status ReadAtNewest(mvcc::Store& store, const TxnRequestView& request,
                          const std::atomic<bool>* cancelled,
                          absl::FunctionRef<absl::Status(TxnRun&, int64_t revision)> finish) {
  KVORUM_CHECK(IsReadOnly(request));
  constexpr int kAttempts = 5;
  for (int attempt = 1;; ++attempt) {
    const int64_t revision = store.current_revision();
    auto read = [&](mvcc::RangeOptions options) -> absl::StatusOr<mvcc::RangeResult> {
      if (cancelled != nullptr && cancelled->load()) return absl::CancelledError("context canceled");
      if (options.revision <= 0) options.revision = revision;
      return store.Range(options);
    };
    TxnRun run(read, nullptr, revision);
    absl::Status status = run.Choose(request);
    if (status.ok()) status = run.Check(store, nullptr, request);
    if (status.ok()) status = finish(run, revision);
    const bool overtaken = mvcc::IsCompacted(status) && store.compact_revision() > revision;
    if (!overtaken || attempt == kAttempts) return status;
  }
}

}  // namespace

absl::StatusOr<KvReply> ApplyPut(mvcc::Store& store, const mvcc::LeaseBinder& leases,
                                 const PutRequestView& request, Want want) {
  auto read = [&store](const mvcc::RangeOptions& options) { return ErrorAsDataLoss(store.Range(options)); };
  KVORUM_RETURN_IF_ERROR(CheckPut(read, leases, request));
  Body body(want);
  const std::unique_ptr<mvcc::WriteTxn> txn = store.Begin();
  return Finish(*txn, Put(*txn, request, body), body);
}

absl::StatusOr<KvReply> ApplyDeleteRange(mvcc::Store& store, const DeleteRangeRequestView& request,
                                         Want want) {
  Body body(want);
  const std::unique_ptr<mvcc::WriteTxn> txn = store.Begin();
  std::shared_ptr<mvcc::RangeResult> unread;
  absl::StatusOr<KvReply> reply = Finish(*txn, DeleteRange(*txn, request, body, &unread), body);
  if (reply.ok()) reply->deleted = std::move(unread);
  return reply;
}

absl::StatusOr<KvReply> ApplyTxn(mvcc::Store& store, const mvcc::LeaseBinder& leases,
                                 const TxnRequestView& request, Want want) {
  const std::unique_ptr<mvcc::WriteTxn> txn = store.Begin();
  auto read = [&txn](const mvcc::RangeOptions& options) { return ErrorAsDataLoss(txn->Range(options)); };
  TxnRun run(read, txn.get(), store.current_revision());
  if (const absl::Status chosen = run.Choose(request); !chosen.ok()) return ErrorAsDataLoss(chosen).status();
  KVORUM_RETURN_IF_ERROR(run.Check(store, &leases, request));
  Body body(want);
  return Finish(*txn, run.Run(request, body), body);
}

absl::StatusOr<KvReply> ReadTxn(mvcc::Store& store, const TxnRequestView& request) {
  KvReply reply;
  KVORUM_RETURN_IF_ERROR(ReadAtNewest(store, request, nullptr, [&](TxnRun& run, int64_t revision) {
    Body body(Want::kReply);
    KVORUM_RETURN_IF_ERROR(run.Run(request, body));
    if (body.is_too_large()) return ReadsTooMuchError();
    reply = {.body = body.Take(), .revision = revision};
    return absl::OkStatus();
  }));
  return reply;
}

absl::Status ChooseBranch(mvcc::Store& store, const TxnRequestView& request,
                          const std::atomic<bool>& cancelled,
                          absl::FunctionRef<absl::Status(const ChosenBranch&)> read) {
  return ReadAtNewest(store, request, &cancelled, [&](const TxnRun& run, int64_t revision) {
    ChosenBranch branch{
        .revision = revision, .head = {}, .ops = run.succeeded() ? request.success : request.failure};
    if (run.succeeded()) wire::AppendUint(branch.head, kSucceeded, 1);
    return read(branch);
  });
}

std::string EncodeRangeHead(int64_t revision, size_t fields_bytes) {
  std::string head;
  AppendHead(head, kResponseRange, NestedHeader(revision), fields_bytes);
  return head;
}

absl::StatusOr<std::vector<const PutRequestView*>> ChosenPuts(mvcc::Store& store,
                                                              const TxnRequestView& request) {
  auto read = [&store](mvcc::RangeOptions options) {
    options.is_uncounted = true;
    return store.Range(options);
  };
  std::vector<const PutRequestView*> puts;
  KVORUM_RETURN_IF_ERROR(TxnRun(read, nullptr, store.current_revision()).Choose(request, &puts));
  return puts;
}

absl::Status CheckChosenRanges(mvcc::Store& store, const TxnRequestView& request) {
  auto read = [&store](mvcc::RangeOptions options) {
    options.is_uncounted = true;
    return store.Range(options);
  };
  TxnRun run(read, nullptr, store.current_revision());
  KVORUM_RETURN_IF_ERROR(run.Choose(request));
  return run.Check(store, nullptr, request);
}

absl::StatusOr<KvReply> ReadRange(mvcc::Store& store, const RangeRequestView& request) {
  KVORUM_ASSIGN_OR_RETURN(mvcc::RangeResult found, store.Range(OptionsFor(request)));
  Body body(Want::kReply);
  KVORUM_RETURN_IF_ERROR(body.AppendRange(request, found));
  if (body.is_too_large()) return ReadsTooMuchError();
  return KvReply{.body = body.Take(), .revision = found.revision};
}

}  // namespace kvorum::apply
