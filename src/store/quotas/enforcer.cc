#include "store/quotas/enforcer.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/strings/escaping.h"
#include "base/prefix.h"
#include "base/status.h"
#include "base/utf8.h"
#include "fmt/format.h"
#include "store/apply/kv.h"
#include "store/mvcc/record_format.h"

namespace kvorum::quotas {
namespace {

using Puts = std::span<const apply::PutRequestView* const>;

constexpr size_t kMaxCachedPrefixes = 3'500;  // fills a table of 4,096 slots
/// A longer prefix is not cached, and is shortened in messages.
constexpr size_t kMaxPrefixBytes = 256;

/// What a request would add to one prefix.
struct Demand {
  Match match;
  mvcc::Usage usage;
};

bool ExceedsKeys(const Rule& rule, const mvcc::Usage& usage) {
  return rule.keys > 0 && usage.keys > rule.keys;
}

bool Exceeds(const Rule& rule, const mvcc::Usage& usage) {
  return ExceedsKeys(rule, usage) || (rule.bytes > 0 && usage.bytes > rule.bytes);
}

/// Names no usage, because the caller may be unable to read the other keys of the prefix. The prefix and the
/// pattern repeat only parts of the caller's own key.
absl::Status QuotaExceededError(const Demand& total) {
  const Rule& rule = *total.match.rule;
  const std::string limit = ExceedsKeys(rule, total.usage)
                                ? fmt::format("--keys {}", rule.keys)
                                : fmt::format("--bytes {}", settings::kSizeSyntax.format(rule.bytes));
  return absl::ResourceExhaustedError(
      fmt::format("kvorum: prefix quota exceeded: {} has no room for new keys (quota {} {}); delete keys "
                  "there, or raise the quota",
                  Quoted(total.match.prefix), Quoted(rule.pattern), limit));
}

}  // namespace

/// One version of the rules.
class Enforcer::Rules {
 public:
  Rules(mvcc::Store* store, std::vector<Rule> rules) : store_(*store), matcher_(std::move(rules)) {}

  const Matcher& matcher() const { return matcher_; }

  /// A prefix that the new keys among `puts` would take over a limit, with the usage that would result.
  std::optional<Demand> FindExcess(Puts puts) const {
    // Most requests fit even if all their keys are new, and so need not look the keys up.
    if (!FindExcess(puts, /*counts_updates=*/true)) return std::nullopt;
    return FindExcess(puts, /*counts_updates=*/false);
  }

 private:
  std::optional<Demand> FindExcess(Puts puts, bool counts_updates) const {
    absl::InlinedVector<Demand, 1> demands;
    for (const apply::PutRequestView* put : puts) {
      // These puts fail if the key does not exist.
      if (put->ignore_value || put->ignore_lease) continue;
      const Match match = matcher_.Find(put->key);
      if (match.rule == nullptr || (!counts_updates && store_.CountKeys({.key = put->key, .end = {}}) > 0))
        continue;
      demands.push_back({.match = match, .usage = UsageOfNew(*put)});
    }
    if (demands.size() > 1)
      std::ranges::sort(demands, {}, [](const Demand& demand) { return demand.match.prefix; });
    for (size_t i = 0; i < demands.size(); ++i) {
      Demand& demand = demands[i];
      if (i + 1 < demands.size() && demands[i + 1].match.prefix == demand.match.prefix) {
        demands[i + 1].usage = demands[i + 1].usage + demand.usage;
      } else if (!IsKnownToFit(demand)) {
        demand.usage = demand.usage + Measure(demand.match.prefix);
        if (Exceeds(*demand.match.rule, demand.usage)) return demand;
      }
    }
    return std::nullopt;
  }

  mvcc::Usage UsageOfNew(const apply::PutRequestView& put) const {
    const int64_t revision = store_.current_revision() + 1;
    const size_t bytes = mvcc::RecordSize({.key = put.key,
                                           .create_revision = revision,
                                           .mod_revision = revision,
                                           .version = 1,
                                           .value = put.value,
                                           .lease = put.lease});
    return {.keys = 1, .bytes = static_cast<int64_t>(bytes)};
  }

  /// Whether the demand fits even if the store's whole growth since the last measurement went to its prefix.
  bool IsKnownToFit(const Demand& demand) const {
    const absl::MutexLock lock(&mutex_);
    const auto found =
        baselines_.find(absl::string_view(demand.match.prefix.data(), demand.match.prefix.size()));
    return found != baselines_.end() &&
           !Exceeds(*demand.match.rule, found->second + store_.growth() + demand.usage);
  }

  mvcc::Usage Measure(std::string_view prefix) const {
    // Read first, so that a concurrent write is counted twice rather than never.
    const mvcc::Usage growth = store_.growth();
    std::string name(prefix);
    const mvcc::Usage usage = store_.UsageOf({.key = prefix, .end = PrefixEnd(name)});
    if (prefix.size() > kMaxPrefixBytes) return usage;
    const absl::MutexLock lock(&mutex_);
    if (baselines_.size() == kMaxCachedPrefixes) baselines_.clear();
    baselines_.insert_or_assign(std::move(name), usage - growth);
    return usage;
  }

  mvcc::Store& store_;
  const Matcher matcher_;
  mutable absl::Mutex mutex_;
  /// Invariant: a prefix's usage is at most its baseline plus Store::growth.
  mutable absl::flat_hash_map<std::string, mvcc::Usage> baselines_ ABSL_GUARDED_BY(mutex_);
};

Enforcer::Enforcer(mvcc::Store* store, metrics::Registry* metrics)
    : store_(*store),
      refused_(metrics->NewCounter("kvorum_prefix_quota_refused_total",
                                   "Writes that were refused because a prefix had no room for new keys.")),
      rules_(std::make_shared<Rules>(store, std::vector<Rule>())) {}

bool Enforcer::Follow(const settings::Settings& settings) {
  std::vector<Rule> wanted = settings::QuotaRulesIn(settings);
  if (wanted == followed_) return false;
  followed_ = wanted;
  // Before the rules are published, because their baselines rely on Store::growth.
  store_.TrackSizes(!followed_.empty());
  auto next = std::make_shared<Rules>(&store_, std::move(wanted));
  const absl::MutexLock lock(&mutex_);
  rules_ = std::move(next);
  has_rules_.store(!followed_.empty(), std::memory_order_release);
  return true;
}

std::shared_ptr<const Enforcer::Rules> Enforcer::rules() const {
  const absl::MutexLock lock(&mutex_);
  return rules_;
}

bool Enforcer::Fits(const apply::PutRequestView& put) const {
  const apply::PutRequestView* const only = &put;
  return !rules()->FindExcess(Puts(&only, 1));
}

bool Enforcer::Fits(const apply::TxnRequestView& txn) const {
  absl::InlinedVector<const apply::PutRequestView*, 2> puts;
  apply::ForEachOp(txn, [&puts](const apply::RequestOpView& op) {
    if (op.kind == apply::RequestOpView::Kind::kPut) puts.push_back(&op.put);
  });
  return !rules()->FindExcess(Puts(puts.data(), puts.size()));
}

absl::Status Enforcer::Check(const apply::TxnRequestView& txn) const {
  const std::shared_ptr<const Rules> current = rules();
  for (int attempt = 1;; ++attempt) {
    const int64_t revision = store_.current_revision();
    KVORUM_ASSIGN_OR_RETURN(const std::vector<const apply::PutRequestView*> puts,
                            apply::ChosenPuts(store_, txn));
    const std::optional<Demand> excess = current->FindExcess(puts);
    if (!excess) return absl::OkStatus();
    // If a key was deleted after its comparison, a conditional update looks like a creation. A second attempt
    // sees the comparison fail.
    if (attempt == 1 && store_.current_revision() != revision) continue;
    refused_.Add();
    return QuotaExceededError(*excess);
  }
}

Survey Enforcer::BeginSurvey(std::string_view pattern) const {
  const std::shared_ptr<const Rules> current = rules();
  return {&store_, std::shared_ptr<const Matcher>(current, &current->matcher()), pattern};
}

std::string Quoted(std::string_view prefix) {
  const std::string shown = ToUtf8(prefix.substr(0, kMaxPrefixBytes));
  return fmt::format("\"{}{}\"", absl::Utf8SafeCEscape(shown), prefix.size() > kMaxPrefixBytes ? "..." : "");
}

}  // namespace kvorum::quotas
