#include "store/apply/quick_entry.h"

#include <algorithm>
#include <optional>

#include "store/apply/entry_view.h"
#include "store/apply/request.h"
#include "store/apply/request_view.h"
#include "store/apply/v2_tree.h"

namespace kvorum::apply {
namespace {

constexpr size_t kMaxQuickBytes = size_t{16} << 10;
constexpr size_t kMaxQuickOperations = 8;
/// A v2 write creates every directory on the path.
constexpr size_t kMaxQuickPathBytes = 256;

bool IsQuickOperation(const RequestOpView& op) {
  switch (op.kind) {
    case RequestOpView::Kind::kPut:
      return true;
    case RequestOpView::Kind::kRange:
      return op.range.range_end.empty();
    case RequestOpView::Kind::kDeleteRange:
      return op.delete_range.range_end.empty();
    default:
      return false;
  }
}

bool IsQuickTxn(const TxnRequestView& txn) {
  return txn.compare.size() + txn.success.size() + txn.failure.size() <= kMaxQuickOperations &&
         std::ranges::all_of(txn.compare,
                             [](const CompareView& compare) { return compare.range_end.empty(); }) &&
         std::ranges::all_of(txn.success, IsQuickOperation) &&
         std::ranges::all_of(txn.failure, IsQuickOperation);
}

bool IsQuickV2(const v2store::RequestView& request) {
  const bool writes = request.method == "PUT" || request.method == "POST" || request.method == "DELETE";
  return writes && !request.recursive && request.path.size() <= kMaxQuickPathBytes &&
         !MembershipPutOf(request);
}

}  // namespace

bool IsQuick(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kNormal || entry.data.size() > kMaxQuickBytes) return false;
  const std::optional<EntryView> view = ParseEntry(entry.data.view());
  if (!view || view->kind == kV2Kind) {
    const std::optional<v2store::RequestView> request = V2RequestOf(entry.data.view(), view);
    return request && IsQuickV2(*request);
  }
  switch (static_cast<RequestKind>(view->kind)) {
    case RequestKind::kPut:
      return true;
    case RequestKind::kDeleteRange: {
      const std::optional<DeleteRangeRequestView> request = ParseDeleteRangeRequest(view->body);
      return request && request->range_end.empty();
    }
    case RequestKind::kTxn: {
      const std::optional<TxnRequestView> txn = ParseTxnRequest(view->body);
      return txn && IsQuickTxn(*txn);
    }
    default:
      return false;
  }
}

}  // namespace kvorum::apply
