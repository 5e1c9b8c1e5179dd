#include "store/quotas/survey.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/prefix.h"
#include "base/status.h"

namespace kvorum::quotas {
namespace {

constexpr int kLookupsPerStep = 500;

/// The first key after all keys with `prefix`, if there is one.
std::optional<std::string> After(std::string_view prefix) {
  std::string end = PrefixEnd(std::string(prefix));
  return end == std::string_view("\0", 1) ? std::nullopt : std::optional(std::move(end));
}

/// How one key relates to a pattern.
struct Probe {
  std::string_view prefix{};          ///< the pattern's prefix of the key; empty if the key does not match
  std::optional<std::string> next{};  ///< no other prefix of the pattern begins between the key and this one
};

Probe ProbeKey(std::string_view pattern, std::string_view key) {
  for (size_t at = 0;;) {
    const std::string_view literal = pattern.substr(0, pattern.find('*'));
    const std::string_view rest = key.substr(at);
    if (!rest.starts_with(literal)) {
      // Skips ahead within the current child, or to the next child.
      const std::string_view child = key.substr(0, at);
      return {.next = rest < literal ? std::string(child).append(literal) : After(child)};
    }
    at += literal.size();
    if (literal.size() == pattern.size())
      return {.prefix = key.substr(0, at), .next = After(key.substr(0, at))};
    const size_t slash = key.find('/', at);
    if (slash == std::string_view::npos) return {.next = std::string(key) + '\0'};
    at = slash + 1;
    pattern.remove_prefix(literal.size() + std::string_view("*/").size());
  }
}

double ShareOf(int64_t used, int64_t limit) {
  return limit > 0 ? static_cast<double>(used) / static_cast<double>(limit) : 0;
}

void AddPrefix(std::string_view prefix, const mvcc::Usage& usage, RuleUsage& found) {
  const double share = std::max(ShareOf(usage.keys, found.rule.keys), ShareOf(usage.bytes, found.rule.bytes));
  ++found.prefixes;
  if (settings::PercentOf(share) >= settings::kNearlyFullPercent) ++found.nearly_full;
  const auto position = std::ranges::find_if(found.fullest, [&](const PrefixUsage& other) {
    return std::tie(other.share, other.usage.bytes) < std::tie(share, usage.bytes);
  });
  found.fullest.insert(
      position,
      {.prefix = std::string(prefix.substr(0, Survey::kMaxNameBytes)), .usage = usage, .share = share});
  if (found.fullest.size() > Survey::kMaxFullest) found.fullest.pop_back();
}

}  // namespace

Survey::Survey(mvcc::Store* store, std::shared_ptr<const Matcher> matcher, std::string_view pattern)
    : store_(store), matcher_(std::move(matcher)) {
  for (const Rule& rule : matcher_->rules()) {
    if (pattern.empty() || rule.pattern == pattern) result_.push_back({.rule = rule});
  }
}

absl::StatusOr<Survey::Progress> Survey::Step() {
  if (result_.empty()) return Progress::kDone;
  KVORUM_ASSIGN_OR_RETURN(const bool lacks_sizes, store_->MeasureSizesStep());
  if (lacks_sizes) return Progress::kSizing;
  for (int lookups = 0; lookups < kLookupsPerStep && rule_ < result_.size(); ++lookups) {
    std::optional<std::string> next = Advance(cursor_, result_[rule_]);
    KVORUM_CHECK(!next || *next > cursor_, "a survey does not advance");
    if (!next) ++rule_;
    cursor_ = std::move(next).value_or("");
  }
  return rule_ < result_.size() ? Progress::kVisiting : Progress::kDone;
}

std::optional<std::string> Survey::Advance(std::string_view from, RuleUsage& found) {
  const Rule& rule = found.rule;
  const std::string head = rule.pattern.substr(0, rule.pattern.find('*'));
  std::optional<std::string> key;
  store_->VisitKeys({.key = std::max<std::string_view>(from, head), .end = PrefixEnd(head)}, 1,
                    [&key](std::string_view first, mvcc::Revision) { key = first; });
  if (!key) return std::nullopt;
  Probe probe = ProbeKey(rule.pattern, *key);
  if (!probe.prefix.empty() && matcher_->Find(probe.prefix).rule->pattern == rule.pattern) {
    AddPrefix(probe.prefix,
              store_->UsageOf({.key = probe.prefix, .end = PrefixEnd(std::string(probe.prefix))}), found);
  }
  return std::move(probe.next);
}

}  // namespace kvorum::quotas
