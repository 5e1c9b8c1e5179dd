#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"

namespace kvorum::quotas {

/// Lets the keys of a full prefix grow a little, as a deletion timestamp or a finalizer requires. Each key
/// has its own allowance, so a key that keeps growing takes nothing from the others. Thread-safe.
class GrowthAllowance {
 public:
  struct Growth {
    std::string_view key;
    int64_t value_bytes = 0;  ///< of the new value
    int64_t added_bytes = 0;
  };

  /// Returns whether the key may grow, and charges the key. A size that was granted before is free.
  bool Grant(const Growth& growth) {
    if (growth.added_bytes > kMaxStepBytes) return false;
    const absl::MutexLock lock(&mutex_);
    if (accounts_.size() == kMaxKeys) accounts_.clear();
    Account& account = accounts_[std::hash<std::string_view>()(growth.key)];
    const int64_t step = std::min(growth.added_bytes, growth.value_bytes - account.granted_value_bytes);
    if (step <= 0) return true;
    // A key that has run into its limit can still take a smaller step, and so can be deleted.
    if (step > account.remaining_bytes / 4) return false;
    account = {.granted_value_bytes = static_cast<int32_t>(growth.value_bytes),
               .remaining_bytes = static_cast<int32_t>(account.remaining_bytes - step)};
    return true;
  }

 private:
  static constexpr int64_t kMaxStepBytes = 512;
  static constexpr size_t kMaxKeys = 220'000;  // fits a table of 4.5 MB

  struct Account {
    int32_t granted_value_bytes = 0;
    int32_t remaining_bytes = 4096;
  };

  absl::Mutex mutex_;
  absl::flat_hash_map<size_t, Account> accounts_ ABSL_GUARDED_BY(mutex_);  // by the hash of the key
};

}  // namespace kvorum::quotas
