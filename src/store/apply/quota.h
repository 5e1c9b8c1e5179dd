#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>

#include "store/apply/alarm_store.h"
#include "store/backend/backend.h"
#include "store/settings/settings.h"

namespace kvorum::apply {

/// The limit on the database's records, and the wider limit on its file (docs/guide/space.md). Thread-safe.
class Quota {
 public:
  /// A negative `limit_bytes` means no limit, and 0 the default. `raise` proposes this member's NOSPACE
  /// alarm, is called once until RaiseEnded, and must not block. Stretch has no effect while `is_strict`
  /// returns true. Both callbacks run on any thread.
  Quota(
      int64_t limit_bytes, MemberId local, backend::Backend* backend, const AlarmStore* alarms,
      std::function<void()> raise, std::function<bool()> is_strict = [] { return false; });

  /// Whether a write of `cost` fits. Raises the alarm if not. A cost of 0 always fits.
  bool Fits(PlainBytes cost);
  /// Reports that the proposal from `raise` has finished, so that Fits may call `raise` again.
  void RaiseEnded() { raising_.store(false, std::memory_order_release); }

  /// Whether this member has raised its last alarm only because of AwaitCompaction or the size of the file,
  /// and has room again.
  bool HasOutlivedAlarm() const;

  /// Whether the file is approaching its limit, and a defragmentation would make room.
  bool NeedsDefragmentation() const;

  /// Negative: no limit.
  void SetLimit(int64_t limit_bytes) { limit_bytes_.store(limit_bytes, std::memory_order_relaxed); }
  /// Lets writes fit up to Stretched(limit) while space is being reclaimed.
  void Stretch(bool stretches) { stretches_.store(stretches, std::memory_order_relaxed); }
  /// The same while this member's size includes compacted history that the leader may have removed already.
  void AwaitCompaction(bool awaits);
  /// Ends the effect of AwaitCompaction on writes, because no other member would enforce the quota.
  void EnforceAlone() { is_alone_.store(true); }
  bool awaits_compaction() const { return awaits_compaction_.load(); }
  static int64_t Stretched(int64_t limit_bytes) {
    return limit_bytes + std::max(limit_bytes / 2, int64_t{256} << 20);
  }

  /// Lets writes fit far beyond the limit, as far as the memory map allows, because etcd members enforce the
  /// cluster's quota.
  void LeaveToEtcd(bool leaves) { is_left_to_etcd_.store(leaves, std::memory_order_relaxed); }

  /// The bytes that certainly still fit, at least 1; 0 without a limit. `may_stretch`: all members stretch.
  int64_t Room(bool may_stretch) const {
    const int64_t limit = may_stretch ? CurrentLimit() : enforced_bytes();
    if (limit < 0) return 0;
    return std::max<int64_t>(limit - limit / 10 - backend_->sizes().in_use_bytes, 1);
  }

  /// Whether more than four fifths of the current limit are in use.
  bool IsNearlyUsedUp() const {
    const int64_t limit = CurrentLimit();
    return limit >= 0 && backend_->sizes().in_use_bytes > limit - limit / 5;
  }

  int64_t limit_bytes() const { return limit_bytes_.load(std::memory_order_relaxed); }
  /// The limit without Stretch. Negative: none.
  int64_t enforced_bytes() const {
    const int64_t limit = limit_bytes();
    return limit >= 0 && is_left_to_etcd_.load(std::memory_order_relaxed)
               ? Stretched(std::max(limit, settings::kAlwaysMappedQuota))
               : limit;
  }
  /// Replaces 0 with the default limit.
  static int64_t Effective(int64_t limit_bytes) { return limit_bytes == 0 ? int64_t{2} << 30 : limit_bytes; }

 private:
  /// The minimum leaves a small database room for its dictionaries and for the pages that commits copy.
  static int64_t MaxFileBytes(int64_t limit_bytes) {
    return std::min(limit_bytes, INT64_MAX / 2) + std::clamp(limit_bytes, int64_t{16} << 20, INT64_MAX / 2);
  }

  bool FitsInto(int64_t limit, int64_t cost_bytes) const;
  int64_t CurrentLimit() const {
    const int64_t limit = enforced_bytes();
    return limit >= 0 && stretches_.load(std::memory_order_relaxed) && !is_strict_() ? Stretched(limit)
                                                                                     : limit;
  }

  std::atomic<int64_t> limit_bytes_;
  const MemberId local_;
  backend::Backend* const backend_;
  /// Exceeds the file's limit if the file was over that limit at startup, or at the end of AwaitCompaction.
  std::atomic<int64_t> tolerated_file_bytes_;
  const AlarmStore* const alarms_;
  const std::function<void()> raise_;
  const std::function<bool()> is_strict_;
  std::atomic<bool> raising_{false};
  std::atomic<bool> stretches_{false};
  std::atomic<bool> awaits_compaction_{false};
  std::atomic<bool> is_alone_{false};
  std::atomic<bool> is_alarm_passing_{false};
  std::atomic<bool> is_left_to_etcd_{false};
};

}  // namespace kvorum::apply
