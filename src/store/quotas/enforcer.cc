#include "store/quotas/enforcer.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/escaping.h"
#include "base/prefix.h"
#include "base/status.h"
#include "base/utf8.h"
#include "fmt/format.h"
#include "store/apply/kv.h"
#include "store/mvcc/record_format.h"
#include "store/quotas/growth_allowance.h"

namespace kvorum::quotas {
namespace {

using Puts = std::span<const apply::PutRequestView* const>;

constexpr const char* kQuotaExceeded = "kvorum/prefix-quota-exceeded";

constexpr size_t kMaxCachedPrefixes = 3'500;  // fills a table of 4,096 slots
/// A longer prefix is not cached, and is shortened in messages.
constexpr size_t kMaxPrefixBytes = 256;

/// The revisions, the version and the lease of two records differ by less than this in size.
constexpr int64_t kMaxMetadataBytes = 48;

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
absl::Status QuotaExceededError(const Demand& demand, const mvcc::Usage& total) {
  const Rule& rule = *demand.match.rule;
  const bool creates = demand.usage.keys > 0;
  const std::string limit = creates && ExceedsKeys(rule, total)
                                ? fmt::format("--keys {}", rule.keys)
                                : fmt::format("--bytes {}", settings::kSizeSyntax.format(rule.bytes));
  absl::Status error = absl::ResourceExhaustedError(fmt::format(
      "kvorum: prefix quota exceeded: {} has no room for {} (quota {} {}); delete keys "
      "there, or raise the quota",
      Quoted(demand.match.prefix), creates ? "new keys" : "larger values", Quoted(rule.pattern), limit));
  error.SetPayload(kQuotaExceeded, {});
  return error;
}

/// Whether a prefix may reach `total` through `demand`.
bool IsAllowed(const Demand& demand, const mvcc::Usage& total) {
  const Rule& rule = *demand.match.rule;
  if (demand.usage.keys > 0) return !Exceeds(rule, total);
  return rule.bytes <= 0 || demand.usage.bytes == 0 || total.bytes <= rule.bytes;
}

}  // namespace

/// One version of the rules.
class Enforcer::Rules {
 public:
  Rules(mvcc::Store* store, std::vector<Rule> rules) : store_(*store), matcher_(std::move(rules)) {}

  const Matcher& matcher() const { return matcher_; }

  /// Reads only the index, and may return false for puts that fit.
  bool SurelyFit(Puts puts) const {
    const auto fits = [this](const Demand& demand) {
      return IsKnownToFit(demand) || IsAllowed(demand, demand.usage + Measure(demand.match.prefix));
    };
    // Most requests fit even if all their keys are new, and so need not look the keys up.
    return std::ranges::all_of(DemandsOf(puts, [this](const auto& put) { return UsageOfNew(put); }), fits) ||
           std::ranges::all_of(DemandsOf(puts, [this](const auto& put) { return EstimateGrowth(put); }),
                               fits);
  }

  /// Errors: ResourceExhausted; those of the store.
  absl::Status Admit(Puts puts) const {
    absl::Status status;
    std::vector<GrowthAllowance::Growth> growths;
    const Demands demands = DemandsOf(puts, [&](const apply::PutRequestView& put) {
      const absl::StatusOr<mvcc::Usage> growth = ReadGrowth(put);
      status.Update(growth.status());
      if (growth.ok() && growth->bytes > 0)
        growths.push_back(
            {.key = put.key, .value_bytes = std::ssize(put.value), .added_bytes = growth->bytes});
      return growth.value_or(mvcc::Usage());
    });
    KVORUM_RETURN_IF_ERROR(status);
    for (const Demand& demand : demands) {
      if (demand.usage == mvcc::Usage()) continue;
      const mvcc::Usage total = Measure(demand.match.prefix) + demand.usage;
      if (IsAllowed(demand, total)) continue;
      const auto is_granted = [&](const GrowthAllowance::Growth& growth) {
        return matcher_.Find(growth.key).prefix != demand.match.prefix || allowance_.Grant(growth);
      };
      if (demand.usage.keys > 0 || !std::ranges::all_of(growths, is_granted))
        return QuotaExceededError(demand, total);
    }
    return absl::OkStatus();
  }

 private:
  using Demands = absl::InlinedVector<Demand, 1>;

  /// One demand for each prefix with a rule.
  Demands DemandsOf(Puts puts, absl::FunctionRef<mvcc::Usage(const apply::PutRequestView&)> growth_of) const {
    Demands each;
    for (const apply::PutRequestView* put : puts) {
      if (put->ignore_value) continue;
      if (const Match match = matcher_.Find(put->key); match.rule != nullptr)
        each.push_back({.match = match, .usage = growth_of(*put)});
    }
    if (each.size() <= 1) return each;
    std::ranges::sort(each, {}, [](const Demand& demand) { return demand.match.prefix; });
    size_t last = 0;
    for (size_t i = 1; i < each.size(); ++i) {
      if (each[i].match.prefix == each[last].match.prefix) {
        each[last].usage = each[last].usage + each[i].usage;
      } else {
        each[++last] = each[i];
      }
    }
    each.resize(last + 1);
    return each;
  }

  /// Too high while the index lacks the key's size.
  mvcc::Usage EstimateGrowth(const apply::PutRequestView& put) const {
    const std::string end = std::string(put.key) + '\0';
    const mvcc::Usage old = store_.UsageOf({.key = put.key, .end = end});
    if (old.keys == 0) return UsageOfNew(put);
    return {.bytes = std::max<int64_t>(UsageOfNew(put).bytes - old.bytes, 0)};
  }

  /// An update that keeps the length of the value has no growth, even if its revisions take more bytes.
  absl::StatusOr<mvcc::Usage> ReadGrowth(const apply::PutRequestView& put) const {
    KVORUM_ASSIGN_OR_RETURN(
        const mvcc::RangeResult old,
        store_.Range({.range = {.key = put.key, .end = {}}, .check_later = true, .is_uncounted = true}));
    // A put that keeps the lease fails if the key does not exist.
    if (old.records.empty()) return put.ignore_lease ? mvcc::Usage() : UsageOfNew(put);
    int64_t growth = UsageOfNew(put).bytes - static_cast<int64_t>(old.SizeOf(0));
    // The old value is read only if it is about as small as the request.
    if (growth > -kMaxMetadataBytes) {
      std::string buffer;
      KVORUM_ASSIGN_OR_RETURN(const std::string_view encoded, old.Read(0, buffer));
      if (const std::optional<mvcc::Record> record = mvcc::ParseRecord(encoded))
        growth = std::ssize(put.value) - std::ssize(record->value);
    }
    return mvcc::Usage{.bytes = std::max<int64_t>(growth, 0)};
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
    return found != baselines_.end() && IsAllowed(demand, found->second + store_.growth() + demand.usage);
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
  mutable GrowthAllowance allowance_;
};

Enforcer::Enforcer(mvcc::Store* store, metrics::Registry* metrics)
    : store_(*store),
      refused_(metrics->NewCounter(
          "kvorum_prefix_quota_refused_total",
          "Writes that were refused because a prefix had no room for new keys or larger values.")),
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
  return rules()->SurelyFit(Puts(&only, 1));
}

bool Enforcer::Fits(const apply::TxnRequestView& txn) const {
  absl::InlinedVector<const apply::PutRequestView*, 2> puts;
  apply::ForEachOp(txn, [&puts](const apply::RequestOpView& op) {
    if (op.kind == apply::RequestOpView::Kind::kPut) puts.push_back(&op.put);
  });
  return rules()->SurelyFit(Puts(puts.data(), puts.size()));
}

absl::Status Enforcer::Check(const apply::TxnRequestView& txn) const {
  const std::shared_ptr<const Rules> current = rules();
  for (int attempt = 1;; ++attempt) {
    const int64_t revision = store_.current_revision();
    KVORUM_ASSIGN_OR_RETURN(const std::vector<const apply::PutRequestView*> puts,
                            apply::ChosenPuts(store_, txn));
    absl::Status verdict = current->Admit(puts);
    if (!absl::IsResourceExhausted(verdict)) return verdict;
    // If a key was deleted after its comparison, a conditional update looks like a creation. A second attempt
    // sees the comparison fail.
    if (attempt == 1 && store_.current_revision() != revision) continue;
    refused_.Add();
    return verdict;
  }
}

Survey Enforcer::BeginSurvey(std::string_view pattern) const {
  const std::shared_ptr<const Rules> current = rules();
  return {&store_, std::shared_ptr<const Matcher>(current, &current->matcher()), pattern};
}

std::vector<PrefixUsage> Enforcer::nearly_full() const {
  const absl::MutexLock lock(&mutex_);
  return nearly_full_;
}

void Enforcer::SetNearlyFull(std::vector<PrefixUsage> prefixes) {
  const absl::MutexLock lock(&mutex_);
  nearly_full_ = std::move(prefixes);
}

bool IsQuotaExceeded(const absl::Status& status) { return status.GetPayload(kQuotaExceeded).has_value(); }

std::string Quoted(std::string_view prefix) {
  const std::string shown = ToUtf8(prefix.substr(0, kMaxPrefixBytes));
  return fmt::format("\"{}{}\"", absl::Utf8SafeCEscape(shown), prefix.size() > kMaxPrefixBytes ? "..." : "");
}

}  // namespace kvorum::quotas
