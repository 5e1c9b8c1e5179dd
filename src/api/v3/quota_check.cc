#include "api/v3/quota_check.h"

#include <atomic>
#include <utility>

#include "api/v3/long_read.h"
#include "base/status.h"
#include "store/apply/read_cost.h"
#include "store/quotas/enforcer.h"

namespace kvorum::api_v3 {
namespace {

/// Checks the permissions for all that a quota's verdict can reveal: the comparisons, and the keys of puts.
absl::Status CheckRevealed(const auth::Store& users, const auth::Caller& caller,
                           const apply::TxnRequestView& txn) {
  absl::Status status;
  const auto check_comparisons = [&](const apply::TxnRequestView& request) {
    for (const apply::CompareView& compare : request.compare)
      status.Update(users.CheckRange(caller, auth::Access::kRead, compare.key, compare.range_end));
  };
  check_comparisons(txn);
  apply::ForEachOp(txn, [&](const apply::RequestOpView& op) {
    if (op.kind == apply::RequestOpView::Kind::kTxn) check_comparisons(*op.txn);
    if (op.kind == apply::RequestOpView::Kind::kPut)
      status.Update(users.CheckRange(caller, auth::Access::kWrite, op.put.key, {}));
  });
  return status;
}

void CheckCaughtUp(Call call, std::unique_ptr<ParsedTxn> txn, AfterQuotaCheck then) {
  member::Member& member = call.member();
  absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  if (const absl::Status permitted = CheckRevealed(member.auth(), *caller, txn->view); !permitted.ok())
    return call.Fail(permitted);
  if (apply::ReadsFewKeys(txn->view)) {
    if (const absl::Status fits = member.prefix_quotas().Check(txn->view); !fits.ok()) return call.Fail(fits);
    return then(std::move(call), std::move(txn));
  }
  ReadOffLoop(
      std::move(call), kTypicalLongReadCost,
      [&member, caller = *std::move(caller), txn = std::move(txn)](
          const std::atomic<bool>& cancelled) mutable -> absl::StatusOr<std::unique_ptr<ParsedTxn>> {
        KVORUM_ASSIGN_OR_RETURN(const bool is_bounded, member.reads().Open(caller).ReadsAtMost(
                                                           txn->view, apply::kMaxReadCost, &cancelled));
        if (!is_bounded) return apply::ReadsTooMuchError();
        KVORUM_RETURN_IF_ERROR(member.prefix_quotas().Check(txn->view));
        return std::move(txn);
      },
      std::move(then));
}

}  // namespace

void CheckPrefixQuotas(Call call, std::unique_ptr<ParsedTxn> txn, AfterQuotaCheck then) {
  WhenReadConfirmed(std::move(call), [txn = std::move(txn), then = std::move(then)](Call confirmed) mutable {
    CheckCaughtUp(std::move(confirmed), std::move(txn), std::move(then));
  });
}

}  // namespace kvorum::api_v3
