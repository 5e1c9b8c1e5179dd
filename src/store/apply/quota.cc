#include "store/apply/quota.h"

#include <algorithm>
#include <utility>

namespace kvorum::apply {

Quota::Quota(int64_t limit_bytes, MemberId local, backend::Backend* backend, const AlarmStore* alarms,
             std::function<void()> raise, std::function<bool()> is_strict)
    : limit_bytes_(Effective(limit_bytes)),
      local_(local),
      backend_(backend),
      alarms_(alarms),
      raise_(std::move(raise)),
      is_strict_(std::move(is_strict)) {}

bool Quota::Fits(PlainBytes cost) {
  const int64_t cost_bytes = IfUncompressed(cost).value();
  const int64_t strict_limit = limit_bytes();
  if (strict_limit < 0 || cost_bytes == 0) return true;
  const backend::Sizes sizes = backend_->sizes();
  if (sizes.total_bytes + cost_bytes < strict_limit) return true;
  const int64_t limit = CurrentLimit();
  if (limit < 0 || sizes.total_bytes + cost_bytes < limit) return true;
  // Free pages are used before the file grows, unless they are too scattered for large values.
  const bool has_free_pages = sizes.in_use_bytes + cost_bytes < limit - limit / 10;
  if (has_free_pages && sizes.total_bytes - limit < limit / 4) return true;
  if (raising_.exchange(true, std::memory_order_acq_rel)) return false;
  const std::vector<Alarm> raised = alarms_->List(AlarmType::kNoSpace);
  const Alarm own{.member = local_, .type = AlarmType::kNoSpace};
  if (std::find(raised.begin(), raised.end(), own) != raised.end()) {
    RaiseEnded();
  } else {
    raise_();
  }
  return false;
}

}  // namespace kvorum::apply
