#pragma once

#include <memory>

#include "absl/functional/any_invocable.h"
#include "api/v3/call.h"
#include "api/v3/requests.h"

namespace kvorum::api_v3 {

using AfterQuotaCheck = absl::AnyInvocable<void(Call, std::unique_ptr<ParsedTxn>)>;

/// Decides about a write that may not fit a prefix quota. Either fails the call, or continues with `then` on
/// the call's loop.
///
/// The member first catches up with the cluster, because it could otherwise take an update for a new key, or
/// miss a deletion or a raised limit. A caller without the permissions for `txn` learns nothing about quotas.
void CheckPrefixQuotas(Call call, std::unique_ptr<ParsedTxn> txn, AfterQuotaCheck then);

}  // namespace kvorum::api_v3
