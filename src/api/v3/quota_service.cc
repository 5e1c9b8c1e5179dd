// Console/Quotas: shows and changes the prefix quotas.

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/long_read.h"
#include "api/v3/settings_calls.h"
#include "base/status.h"
#include "base/utf8.h"
#include "fmt/format.h"
#include "node/health/cluster_settings.h"
#include "proto/console.pb.h"
#include "store/quotas/enforcer.h"
#include "store/settings/descriptors.h"
#include "store/settings/quota_rules.h"

namespace kvorum::api_v3 {
namespace {

std::string WhyNotEnforced(const health::ClusterHealth& health) {
  const health::MemberHealth* const old = health::FindMemberWithoutPrefixQuotas(health);
  if (old == nullptr) return "";
  return ToUtf8(fmt::format("{} runs etcd, and does not enforce prefix quotas", old->label()));
}

/// A rule without limits stands for a deletion.
absl::StatusOr<settings::QuotaRule> ParseQuotaRule(const kvorumpb::QuotasRequest& request) {
  KVORUM_RETURN_IF_ERROR(settings::CheckPattern(request.pattern()));
  if (request.remove() != (request.max_bytes().empty() && request.max_keys().empty())) {
    return absl::InvalidArgumentError(request.remove()
                                          ? "kvorum: a quota that is deleted takes no limits"
                                          : "kvorum: a quota needs a limit on bytes, on keys, or on both");
  }
  settings::QuotaRule rule{.pattern = request.pattern()};
  if (!request.max_bytes().empty()) {
    KVORUM_ASSIGN_OR_RETURN(
        rule.bytes, settings::ParseValue(settings::kSizeSyntax, "the limit on bytes", request.max_bytes()));
  }
  if (!request.max_keys().empty()) {
    KVORUM_ASSIGN_OR_RETURN(
        rule.keys, settings::ParseValue(settings::kKeyCountSyntax, "the limit on keys", request.max_keys()));
  }
  return rule;
}

absl::StatusOr<settings::Settings> QuotaChangeFor(const health::ClusterHealth& health,
                                                  const settings::QuotaRule& rule) {
  const std::vector<settings::QuotaRule> rules = settings::QuotaRulesIn(health::Reconcile(health));
  const auto has_rule = [&rule](const std::vector<settings::QuotaRule>& list) {
    return std::ranges::contains(list, rule.pattern, &settings::QuotaRule::pattern);
  };
  // A member that ran etcd during a deletion still has the rule.
  const bool exists = has_rule(rules) || has_rule(settings::QuotaRulesIn(health.settings));
  if (rule.bytes == 0 && rule.keys == 0) {
    if (exists) return settings::DeletionOf(rule.pattern);
    return absl::NotFoundError(
        fmt::format("kvorum: no quota has the pattern {}", quotas::Quoted(rule.pattern)));
  }
  // An existing rule stays changeable, because a full prefix needs a remedy during an upgrade too.
  if (exists) return settings::ChangeOf(rule);
  if (const std::string why = WhyNotEnforced(health); !why.empty())
    return absl::FailedPreconditionError(fmt::format("kvorum: {}; upgrade all members first", why));
  if (rules.size() >= settings::kMaxQuotaRules) {
    return absl::FailedPreconditionError(fmt::format(
        "kvorum: a cluster can have at most {} quotas; delete one, or cover many prefixes with a *",
        settings::kMaxQuotaRules));
  }
  return settings::ChangeOf(rule);
}

void EncodeQuota(const quotas::RuleUsage& found, kvorumpb::PrefixQuota& quota) {
  quota.set_pattern(found.rule.pattern);
  quota.set_max_bytes(std::max<int64_t>(found.rule.bytes, 0));
  quota.set_max_keys(std::max<int64_t>(found.rule.keys, 0));
  quota.set_prefixes(found.prefixes);
  quota.set_nearly_full(found.nearly_full);
  for (const quotas::PrefixUsage& usage : found.fullest) {
    kvorumpb::PrefixQuota::Prefix& prefix = *quota.add_fullest();
    prefix.set_name(usage.prefix);
    prefix.set_keys(usage.usage.keys);
    prefix.set_bytes(usage.usage.bytes);
    prefix.set_share(usage.share);
  }
}

absl::StatusOr<std::vector<quotas::RuleUsage>> SurveyQuotas(quotas::Survey survey,
                                                            const std::atomic<bool>& cancelled) {
  while (!cancelled.load()) {
    KVORUM_ASSIGN_OR_RETURN(const quotas::Survey::Progress progress, survey.Step());
    if (progress == quotas::Survey::Progress::kDone) return survey.result();
  }
  return absl::CancelledError("context canceled");
}

/// Replies with the quota that has `pattern`, or with all quotas if `pattern` is empty.
void ReplyWithQuotas(Call call, const std::string& pattern, std::string why_not_enforced) {
  const quotas::Enforcer& enforcer = call.member().prefix_quotas();
  ReadOffLoop(
      std::move(call), enforcer.has_rules() ? kTypicalLongReadCost : admission::kRequestCost,
      [&enforcer, pattern](const std::atomic<bool>& cancelled) {
        return SurveyQuotas(enforcer.BeginSurvey(pattern), cancelled);
      },
      [why = std::move(why_not_enforced)](Call surveyed, std::vector<quotas::RuleUsage> rules) {
        std::ranges::sort(
            rules, {}, [](const quotas::RuleUsage& found) { return std::string_view(found.rule.pattern); });
        kvorumpb::QuotasResponse response;
        for (const quotas::RuleUsage& found : rules) EncodeQuota(found, *response.add_quotas());
        if (!rules.empty()) response.set_why_not_enforced(why);
        surveyed.Reply(surveyed.member().current_revision(), surveyed.member().status().term,
                       response.SerializeAsString());
      });
}

void Quotas(Call call) {
  kvorumpb::QuotasRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.pattern().empty() && request.max_bytes().empty() && request.max_keys().empty() &&
      !request.remove()) {
    return WithFreshView(std::move(call), [](Call seen, const health::ClusterHealth& health) {
      ReplyWithQuotas(std::move(seen), "", WhyNotEnforced(health));
    });
  }
  absl::StatusOr<settings::QuotaRule> parsed = ParseQuotaRule(request);
  if (!parsed.ok()) return call.FailWith(parsed.status());
  WithFreshView(std::move(call), [rule = *std::move(parsed)](Call seen, const health::ClusterHealth& health) {
    const absl::StatusOr<settings::Settings> change = QuotaChangeFor(health, rule);
    if (!change.ok()) return seen.FailWith(change.status());
    ProposeSettings(std::move(seen), *change,
                    [pattern = rule.pattern, why = WhyNotEnforced(health)](Call changed) {
                      ReplyWithQuotas(std::move(changed), pattern, why);
                    });
  });
}

}  // namespace

void RegisterQuotas(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/kvorumpb.Console/Quotas", &Quotas);
}

}  // namespace kvorum::api_v3
