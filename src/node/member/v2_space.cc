#include "node/member/v2_space.h"

#include <algorithm>
#include <optional>

#include "fmt/format.h"

namespace kvorum::member {
namespace {

/// Each snapshot holds the keys twice more, as JSON.
constexpr uint64_t kBudgetDivisor = 4;
/// A snapshot for another member is limited to 1 GiB.
constexpr uint64_t kMaxBytes = uint64_t{512} << 20;

}  // namespace

absl::Status CheckV2Space(apply::State& state, const MemoryBudget& budget, std::string_view entry) {
  const int64_t quota = state.quota().limit_bytes();
  const uint64_t by_quota = quota < 0 ? UINT64_MAX : static_cast<uint64_t>(quota);
  const uint64_t limit = std::min({by_quota, budget.bytes() / kBudgetDivisor, kMaxBytes});
  const std::optional<v2store::RequestView> request = v2store::ParseRequest(entry);
  if (!request || state.v2().store().Fits(*request, limit)) return absl::OkStatus();
  const std::string_view remedy = limit == kMaxBytes  ? ""
                                  : limit == by_quota ? ", or raise quota-backend-bytes"
                                                      : ", or raise memory-budget-bytes";
  return absl::FailedPreconditionError(
      fmt::format("etcdserver: no space: the v2 keys may take {} bytes. Delete some{}", limit, remedy));
}

}  // namespace kvorum::member
