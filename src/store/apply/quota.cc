#include "store/apply/quota.h"

#include <algorithm>
#include <utility>

namespace kvorum::apply {

Quota::Quota(int64_t limit_bytes, MemberId local, backend::Backend* backend, const AlarmStore* alarms,
             std::function<void()> raise, std::function<bool()> is_strict)
    : limit_bytes_(Effective(limit_bytes)),
      local_(local),
      backend_(backend),
      tolerated_file_bytes_(backend->sizes().file_bytes),
      alarms_(alarms),
      raise_(std::move(raise)),
      is_strict_(std::move(is_strict)) {}

bool Quota::Fits(PlainBytes cost) {
  const int64_t cost_bytes = IfUncompressed(cost).value();
  const int64_t strict_limit = limit_bytes();
  if (strict_limit < 0 || cost_bytes == 0) return true;
  const backend::Sizes sizes = backend_->sizes();
  const auto fits = [&](int64_t limit) {
    return limit < 0 || (sizes.in_use_bytes + cost_bytes < limit &&
                         sizes.file_bytes <= std::max(MaxFileBytes(limit), tolerated_file_bytes_.load()));
  };
  if (fits(strict_limit) || (awaits_compaction() && fits(Stretched(strict_limit))) || fits(CurrentLimit()))
    return true;
  if (raising_.exchange(true, std::memory_order_acq_rel)) return false;
  const std::vector<Alarm> raised = alarms_->List(AlarmType::kNoSpace);
  const Alarm own{.member = local_, .type = AlarmType::kNoSpace};
  if (std::ranges::contains(raised, own)) {
    RaiseEnded();
  } else {
    raise_();
  }
  return false;
}

void Quota::AwaitCompaction(bool awaits) {
  if (const int64_t limit = limit_bytes(); limit >= 0 && awaits_compaction() && !awaits) {
    // Only the defragmentation that follows makes the file smaller.
    const int64_t file_bytes = backend_->sizes().file_bytes;
    tolerated_file_bytes_.store(
        file_bytes > MaxFileBytes(limit) ? std::max(file_bytes, MaxFileBytes(Stretched(limit))) : 0);
  }
  awaits_compaction_.store(awaits);
}

bool Quota::NeedsDefragmentation() const {
  const int64_t limit = CurrentLimit();
  if (limit < 0) return false;
  const backend::Sizes sizes = backend_->sizes();
  const int64_t max_file_bytes = MaxFileBytes(limit);
  return sizes.file_bytes >= max_file_bytes / 4 * 3 && sizes.reclaimable_bytes() >= max_file_bytes / 16;
}

}  // namespace kvorum::apply
