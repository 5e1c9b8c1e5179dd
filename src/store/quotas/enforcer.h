#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "base/metrics.h"
#include "store/apply/request_view.h"
#include "store/mvcc/store.h"
#include "store/quotas/matcher.h"
#include "store/quotas/survey.h"
#include "store/settings/settings.h"

namespace kvorum::quotas {

/// Checks writes against the prefix quotas, with the data that this member has applied. Writes that are still
/// on their way are not counted, so they can overshoot a limit (docs/guide/space.md, "Accuracy").
/// Permissions are not checked. Thread-safe.
class Enforcer {
 public:
  /// Borrows both.
  Enforcer(mvcc::Store* store, metrics::Registry* metrics);

  /// Takes the rules of `settings`, and returns whether they have changed. Only for the store's writer.
  bool Follow(const settings::Settings& settings);
  bool has_rules() const { return has_rules_.load(std::memory_order_acquire); }

  // Whether the request fits, whichever branches run. Reads only the index. If the result is false, the
  // caller should catch up with the cluster, and let Check decide.
  bool SurelyFits(const apply::PutRequestView& put) const { return !has_rules() || Fits(put); }
  bool SurelyFits(const apply::TxnRequestView& txn) const { return !has_rules() || Fits(txn); }

  /// Evaluates the comparisons. Errors: ResourceExhausted, which names the prefix, if `txn` would
  /// grow a prefix beyond a limit; those of the store.
  absl::Status Check(const apply::TxnRequestView& txn) const;

  /// A survey of all current rules, or of the one with `pattern`. The survey must not outlive the store.
  Survey BeginSurvey(std::string_view pattern = "") const;

  /// The prefixes that the last complete survey found nearly full.
  std::vector<PrefixUsage> nearly_full() const;
  void SetNearlyFull(std::vector<PrefixUsage> prefixes);

 private:
  class Rules;

  /// Shared with the checks and surveys that are in progress when the rules change.
  std::shared_ptr<const Rules> rules() const;
  bool Fits(const apply::PutRequestView& put) const;
  bool Fits(const apply::TxnRequestView& txn) const;

  mvcc::Store& store_;
  metrics::Counter& refused_;
  std::atomic<bool> has_rules_{false};
  std::vector<Rule> followed_;  // owned by the writer
  mutable absl::Mutex mutex_;
  std::shared_ptr<const Rules> rules_ ABSL_GUARDED_BY(mutex_);  // see rules(); never null
  std::vector<PrefixUsage> nearly_full_ ABSL_GUARDED_BY(mutex_);
};

/// Whether Enforcer::Check has refused a write with this error.
bool IsQuotaExceeded(const absl::Status& status);

/// A prefix or a pattern for a message: in quotes, escaped, and shortened if it is very long.
std::string Quoted(std::string_view prefix);

}  // namespace kvorum::quotas
