#include "node/member/v2_space.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "fmt/format.h"

namespace kvorum::member {
namespace {

/// Each snapshot holds the keys twice more, as JSON.
constexpr uint64_t kBudgetDivisor = 4;
/// A snapshot for another member is limited to 1 GiB.
constexpr uint64_t kMaxBytes = uint64_t{512} << 20;

/// The limit of v2store::Store::bytes. A negative `quota_bytes` means no quota.
uint64_t V2LimitBytes(int64_t quota_bytes, const MemoryBudget& budget) {
  const uint64_t by_quota = quota_bytes < 0 ? UINT64_MAX : static_cast<uint64_t>(quota_bytes);
  return std::min({by_quota, budget.bytes() / kBudgetDivisor, kMaxBytes});
}

}  // namespace

absl::Status CheckV2Space(apply::State& state, const MemoryBudget& budget, std::string_view entry) {
  const int64_t quota = state.quota().limit_bytes();
  const uint64_t limit = V2LimitBytes(quota, budget);
  const std::optional<v2store::RequestView> request = v2store::ParseRequest(entry);
  if (!request || state.v2().store().Fits(*request, limit)) return absl::OkStatus();
  const std::string_view remedy = limit == kMaxBytes             ? ""
                                  : std::cmp_equal(limit, quota) ? ", or raise quota-backend-bytes"
                                                                 : ", or raise memory-budget-bytes";
  return absl::FailedPreconditionError(
      fmt::format("etcdserver: no space: the v2 keys may take {} bytes. Delete some{}", limit, remedy));
}

}  // namespace kvorum::member
