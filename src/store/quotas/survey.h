#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "store/mvcc/store.h"
#include "store/quotas/matcher.h"

namespace kvorum::quotas {

struct PrefixUsage {
  std::string prefix;  ///< cut off after Survey::kMaxNameBytes
  mvcc::Usage usage;
  double share = 0;  ///< of the nearer limit; 0 for a rule without limits
};

/// The prefixes that have keys, and for which a rule is the most specific one.
struct RuleUsage {
  Rule rule;
  int64_t prefixes = 0;
  int64_t nearly_full = 0;             ///< see settings::kNearlyFullPercent
  std::vector<PrefixUsage> fullest{};  ///< at most Survey::kMaxFullest, the fullest first
};

/// Visits the prefixes of all rules in small steps. Memory does not depend on the number of prefixes. Each
/// prefix is measured when the survey reaches it. Not thread-safe.
class Survey {
 public:
  static constexpr size_t kMaxFullest = 5;
  static constexpr size_t kMaxNameBytes = 1024;

  /// Borrows `store`. `matcher` is shared with the Enforcer. Unless `pattern` is empty, other rules are
  /// skipped.
  Survey(mvcc::Store* store, std::shared_ptr<const Matcher> matcher, std::string_view pattern);

  enum class Progress : uint8_t {
    kSizing,    ///< the store is still looking up the sizes of its keys
    kVisiting,  ///< some prefixes are left
    kDone,
  };
  /// Works for about a millisecond, and may wait for the disk. Errors: DataLoss.
  absl::StatusOr<Progress> Step();

  /// One element for each rule, the most specific first. Complete after kDone.
  const std::vector<RuleUsage>& result() const { return result_; }

 private:
  /// Visits the first key from `from` on that could match the rule. Returns where to continue, if anywhere.
  std::optional<std::string> Advance(std::string_view from, RuleUsage& found);

  mvcc::Store* store_;
  std::shared_ptr<const Matcher> matcher_;  // see the constructor
  std::vector<RuleUsage> result_;
  size_t rule_ = 0;     // the rule being visited
  std::string cursor_;  // the rule's earlier prefixes have been visited
};

}  // namespace kvorum::quotas
