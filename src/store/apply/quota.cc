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
  if (FitsInto(strict_limit, cost_bytes) ||
      (awaits_compaction() && !is_alone_.load() && FitsInto(Stretched(strict_limit), cost_bytes)) ||
      FitsInto(CurrentLimit(), cost_bytes))
    return true;
  if (raising_.exchange(true, std::memory_order_acq_rel)) return false;
  const std::vector<Alarm> raised = alarms_->List(AlarmType::kNoSpace);
  const Alarm own{.member = local_, .type = AlarmType::kNoSpace};
  if (std::ranges::contains(raised, own)) {
    RaiseEnded();
  } else {
    is_alarm_passing_.store(awaits_compaction() ||
                            backend_->sizes().in_use_bytes + cost_bytes < CurrentLimit());
    raise_();
  }
  return false;
}

bool Quota::FitsInto(int64_t limit, int64_t cost_bytes) const {
  const backend::Sizes sizes = backend_->sizes();
  return limit < 0 || (sizes.in_use_bytes + cost_bytes < limit &&
                       sizes.file_bytes <= std::max(MaxFileBytes(limit), tolerated_file_bytes_.load()));
}

bool Quota::HasOutlivedAlarm() const {
  return is_alarm_passing_.load() && !awaits_compaction() && FitsInto(CurrentLimit(), 0);
}

void Quota::AwaitCompaction(bool awaits) {
  is_alone_.store(false);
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
