#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "store/settings/settings.h"
#include "store/settings/syntax.h"

namespace kvorum::settings {

// The rules of prefix quotas, as a part of the settings (docs/internals/formats.md, "Cluster settings").

// Together, these limits keep a member's report within the 64 KiB that released versions read of it.
inline constexpr size_t kMaxQuotaRules = 128;
inline constexpr size_t kMaxPatternBytes = 128;
/// A prefix is nearly full from this percentage of a limit on.
inline constexpr int64_t kNearlyFullPercent = 80;

/// Rounded down, so that 100 means full.
inline int64_t PercentOf(double share) {
  constexpr double kRoundingError = 1e-9;
  return static_cast<int64_t>((share * 100) + kRoundingError);
}

struct QuotaRule {
  /// A prefix, in which a whole segment `*` stands for each child.
  std::string pattern;
  // Positive, kUnlimited, or 0 if the limit was never set. A rule with two zeros does not exist.
  int64_t bytes = 0;
  int64_t keys = 0;
  bool operator==(const QuotaRule&) const = default;
};

/// A positive number of keys, or kUnlimited.
extern const Syntax kKeyCountSyntax;

/// Errors: InvalidArgument, which names the cause.
absl::Status CheckPattern(std::string_view pattern);

/// Sorted by pattern. Ignores patterns that CheckPattern refuses, which a later release may have written.
std::vector<QuotaRule> QuotaRulesIn(const Settings& settings);
/// The change that sets the limits of `rule` that are not 0, and keeps the others.
Settings ChangeOf(const QuotaRule& rule);
/// The change that deletes a rule. A change cannot remove a name, so zeros remain until
/// DropDeletedQuotaRules.
Settings DeletionOf(std::string_view pattern);
void DropDeletedQuotaRules(Settings& settings);
/// For callers who may not read all keys, because patterns contain names of keys.
Settings WithoutQuotaRules(Settings settings);

}  // namespace kvorum::settings
