#include "store/apply/read_cost.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "fmt/format.h"
#include "store/apply/range_view.h"

namespace kvorum::apply {
namespace {

constexpr size_t kFewKeys = 16;
/// Counting at an old revision walks the index, which is this many times faster than reading records.
constexpr int64_t kCountedPerKey = 16;

/// What an operation other than a nested transaction reads.
std::optional<mvcc::RangeOptions> ReadOf(const RequestOpView& op) {
  using Kind = RequestOpView::Kind;
  if (op.kind == Kind::kRange) return OptionsFor(op.range);
  if (op.kind == Kind::kPut && (op.put.prev_kv || op.put.ignore_value || op.put.ignore_lease)) {
    return mvcc::RangeOptions{.range = {op.put.key, {}}};
  }
  if (op.kind == Kind::kDeleteRange && op.delete_range.prev_kv) {
    return mvcc::RangeOptions{.range = {op.delete_range.key, op.delete_range.range_end}};
  }
  return std::nullopt;
}

/// The puts of a transaction. Later ranges in the same transaction can read them.
class OwnPuts {
 public:
  explicit OwnPuts(const TxnRequestView& txn) {
    ForEachOp(txn, [this](const RequestOpView& op) {
      if (op.kind != RequestOpView::Kind::kPut) return;
      puts_.push_back(
          {.key = op.put.key, .bytes = static_cast<int64_t>(op.put.key.size() + op.put.value.size())});
    });
    std::ranges::sort(puts_, {}, &OwnPut::key);
    for (const OwnPut& put : puts_) bytes_before_.push_back(bytes_before_.back() + put.bytes);
  }

  ReadCost In(const mvcc::KeyRange& range) const {
    const auto begin = std::ranges::lower_bound(puts_, range.key, {}, &OwnPut::key);
    const auto end = std::partition_point(begin, puts_.end(),
                                          [&range](const OwnPut& put) { return range.contains(put.key); });
    return {.keys = end - begin,
            .bytes = bytes_before_[end - puts_.begin()] - bytes_before_[begin - puts_.begin()]};
  }

 private:
  struct OwnPut {
    std::string_view key;
    int64_t bytes;
  };
  std::vector<OwnPut> puts_;
  std::vector<int64_t> bytes_before_ = {0};  // prefix sums over `puts_`
};

/// How a read uses the records.
enum class Use : uint8_t { kMetadata, kValues, kReturnedKeys, kReturnedValues };

Use UseOf(const RequestOpView& op) {
  if (op.kind == RequestOpView::Kind::kPut && !op.put.prev_kv) return Use::kValues;
  return op.kind == RequestOpView::Kind::kRange && op.range.keys_only ? Use::kReturnedKeys
                                                                      : Use::kReturnedValues;
}

/// Adds up all that a transaction may read.
class CostMeter {
 public:
  CostMeter(mvcc::Store* store, ReadCost limit) : store_(*store), left_(limit) {}

  bool exceeded() const { return left_.keys < 0 || left_.bytes < 0; }

  ReadCost left() const { return left_; }
  int64_t memory_bytes() const { return memory_bytes_; }

  void Add(ReadCost cost) {
    left_.keys -= cost.keys;
    left_.bytes -= cost.bytes;
    memory_bytes_ += cost.bytes;
  }

  absl::Status Add(mvcc::RangeOptions read, Use use) {
    // A revision that this member does not have yet may be there when the request is applied.
    read.revision = std::min(read.revision, store_.current_revision());
    const bool is_selected = !read.selection.is_plain() && !read.count_only;
    const bool sorts_values = read.selection.order == mvcc::Selection::Order::kValue;
    absl::Status status;
    if (is_selected)
      status = Scan({.range = read.range, .revision = read.revision},
                    sorts_values ? Use::kValues : Use::kMetadata);
    if (status.ok() && !exceeded()) status = Scan(read, use);
    // A read of a compacted revision fails at no cost.
    if (absl::IsOutOfRange(status)) return absl::OkStatus();
    KVORUM_RETURN_IF_ERROR(status);
    if (read.revision > 0) {
      // Current keys count too, because the transaction may delete them before the read.
      left_.keys -=
          std::max(store_.CountKeysToWalk(read.range, read.revision), store_.CountKeys(read.range)) /
          kCountedPerKey;
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Scan(mvcc::RangeOptions read, Use use) {
    const bool is_plain = read.selection.is_plain() || read.count_only;
    if (is_plain) read.limit = read.limit > 0 ? std::min(read.limit, left_.keys + 1) : left_.keys + 1;
    read.check_later = true;
    read.count_only = read.count_only || use == Use::kMetadata;
    KVORUM_ASSIGN_OR_RETURN(mvcc::RangeResult found, store_.Range(read));
    const int64_t keys =
        use == Use::kMetadata ? std::min(found.count, read.limit) : std::ssize(found.records);
    if (is_plain) left_.keys -= std::max<int64_t>(keys, 1);
    KVORUM_ASSIGN_OR_RETURN(const size_t bytes,
                            KvFieldsSize(found, found.records.size(), use == Use::kReturnedKeys));
    if (read.selection.order != mvcc::Selection::Order::kValue) left_.bytes -= static_cast<int64_t>(bytes);
    if (use >= Use::kReturnedKeys)
      memory_bytes_ += static_cast<int64_t>(bytes) + keys * mvcc::Selector::kBytesPerKey;
    return absl::OkStatus();
  }

  mvcc::Store& store_;
  ReadCost left_;
  int64_t memory_bytes_ = 0;
};

}  // namespace

absl::Status ReadsTooMuchError() {
  return absl::ResourceExhaustedError(fmt::format("etcdserver: the request reads more than {} keys or {} MiB",
                                                  kMaxReadCost.keys, kMaxReadCost.bytes >> 20));
}

bool ReadsFewKeys(const TxnRequestView& txn) {
  size_t reads = txn.compare.size();
  bool single =
      std::ranges::all_of(txn.compare, [](const CompareView& compare) { return compare.range_end.empty(); });
  ForEachOp(txn, [&](const RequestOpView& op) {
    const std::optional<mvcc::RangeOptions> read = ReadOf(op);
    if (read) ++reads;
    if (op.kind == RequestOpView::Kind::kTxn || (read && !read->range.single())) single = false;
  });
  return single && reads <= kFewKeys;
}

absl::StatusOr<bool> ReadsAtMost(mvcc::Store& store, const TxnRequestView& txn, ReadCost limit,
                                 absl::FunctionRef<bool(const mvcc::KeyRange&)> counts, ReadCost* measured) {
  const OwnPuts own_puts(txn);
  CostMeter meter(&store, limit);
  absl::Status status;
  const auto add = [&](const mvcc::RangeOptions& read, Use use) {
    if (status.ok() && !meter.exceeded() && counts(read.range)) status = meter.Add(read, use);
  };
  const auto add_compares = [&](const TxnRequestView& request) {
    for (const CompareView& compare : request.compare)
      add({.range = {compare.key, compare.range_end}},
          ComparesValues(compare) ? Use::kValues : Use::kMetadata);
  };
  add_compares(txn);
  int64_t success_bytes = 0;  // only one branch runs
  ForEachOp(txn, [&](const RequestOpView& op) {
    if (!txn.failure.empty() && &op == &txn.failure.front()) success_bytes = meter.memory_bytes();
    if (op.kind == RequestOpView::Kind::kTxn) add_compares(*op.txn);
    const std::optional<mvcc::RangeOptions> read = ReadOf(op);
    if (!read) return;
    add(*read, UseOf(op));
    if (op.kind != RequestOpView::Kind::kRange) return;
    const ReadCost own = own_puts.In(read->range);
    if (!read->count_only) return meter.Add(own);
    if (read->revision > 0) meter.Add(ReadCost{.keys = own.keys / kCountedPerKey});
  });
  KVORUM_RETURN_IF_ERROR(status);
  if (measured != nullptr) {
    *measured = {.keys = limit.keys - meter.left().keys,
                 .bytes = limit.bytes - meter.left().bytes,
                 .memory_bytes = std::max(success_bytes, meter.memory_bytes() - success_bytes)};
  }
  return !meter.exceeded();
}

int64_t RecordBytes(mvcc::Store& store, std::string_view key, int64_t revision) {
  const auto found =
      store.Range({.range = {key, {}}, .revision = revision, .check_later = true, .is_uncounted = true});
  return !found.ok() || found->records.empty() ? 0 : static_cast<int64_t>(found->SizeOf(0));
}

int64_t ResponseBytes(mvcc::Store& store, const TxnRequestView& txn) {
  int64_t bytes = 0;
  ForEachOp(txn, [&](const RequestOpView& op) {
    const std::optional<mvcc::RangeOptions> read = ReadOf(op);
    if (read && !read->count_only && UseOf(op) == Use::kReturnedValues)
      bytes += RecordBytes(store, read->range.key, read->revision);
  });
  return bytes;
}

ChangeCost CostOfChanges(mvcc::Store& store, const TxnRequestView& txn) {
  constexpr int64_t kSampledKeys = 256;
  // The key's history in the index and the tombstone's bookkeeping, in addition to the key in new pages.
  constexpr int64_t kBytesPerDeletedKey = 140;
  ChangeCost cost;
  ForEachOp(txn, [&](const RequestOpView& op) {
    if (op.kind == RequestOpView::Kind::kPut) ++cost.keys;
    if (op.kind != RequestOpView::Kind::kDeleteRange) return;
    const mvcc::KeyRange range{op.delete_range.key, op.delete_range.range_end};
    const int64_t keys = range.single() ? 1 : store.CountKeys(range);
    cost.keys += keys;
    if (keys < kSampledKeys) return;
    ReadCost sample;
    store.VisitKeys(range, kSampledKeys, [&sample](std::string_view key, mvcc::Revision) {
      ++sample.keys;
      sample.bytes += std::ssize(key);
    });
    cost.memory_bytes += keys * (kBytesPerDeletedKey + sample.bytes / std::max<int64_t>(sample.keys, 1));
  });
  return cost;
}

}  // namespace kvorum::apply
