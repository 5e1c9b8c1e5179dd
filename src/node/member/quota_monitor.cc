#include "node/member/quota_monitor.h"

#include <algorithm>
#include <utility>

#include "base/vital_metrics.h"

namespace kvorum::member {
namespace {

/// Keeps the survey of very many prefixes at about 1 % of a core.
constexpr std::chrono::milliseconds kPauseBetweenSurveySteps(100);
constexpr std::chrono::seconds kPauseBetweenSurveys(1);

}  // namespace

QuotaMonitor::QuotaMonitor(quotas::Enforcer* quotas, Executor* executor, metrics::Registry* metrics,
                           Logger* logger)
    : quotas_(*quotas),
      executor_(*executor),
      logger_(*logger),
      // Metrics need no login, so no label names a prefix.
      rules_(metrics->NewGauge(metrics::vital::kPrefixQuotaRules,
                               "The number of prefix quotas that this member enforces.")),
      fullest_percent_(
          metrics->NewGauge(metrics::vital::kFullestPrefix,
                            "How much of its quota the fullest prefix uses, in keys or in bytes.")) {}

void QuotaMonitor::Restart() {
  executor_.Post([this] {
    if (timer_) executor_.CancelTimer(*timer_);
    survey_.reset();
    Step();
  });
}

void QuotaMonitor::Step() {
  using Progress = quotas::Survey::Progress;
  timer_.reset();
  if (is_stopped_.load()) return;
  if (!survey_) {
    survey_ = quotas_.BeginSurvey();
    rules_.Set(std::ssize(survey_->result()));
  }
  const absl::StatusOr<Progress> progress = survey_->Step();
  // The backend reports corruption itself, which starts a repair.
  if (!progress.ok()) return StepAfter(kPauseBetweenSurveys);
  // Limits on bytes are too lenient until all sizes are known.
  if (*progress == Progress::kSizing) return StepAfter({});
  if (*progress == Progress::kVisiting) return StepAfter(kPauseBetweenSurveySteps);
  Publish(survey_->result());
  survey_.reset();
  if (quotas_.has_rules()) StepAfter(kPauseBetweenSurveys);
}

void QuotaMonitor::StepAfter(std::chrono::nanoseconds delay) {
  timer_ = executor_.PostAfter(delay, [this] { Step(); });
}

void QuotaMonitor::Publish(const std::vector<quotas::RuleUsage>& rules) {
  double fullest = 0;
  std::vector<std::string> nearly_full;
  std::vector<quotas::PrefixUsage> prefixes;
  for (const quotas::RuleUsage& found : rules) {
    if (found.fullest.empty()) continue;
    const quotas::PrefixUsage& first = found.fullest.front();
    fullest = std::max(fullest, first.share);
    if (found.nearly_full == 0) continue;
    for (const quotas::PrefixUsage& prefix : found.fullest) {
      if (settings::PercentOf(prefix.share) >= settings::kNearlyFullPercent) prefixes.push_back(prefix);
    }
    nearly_full.push_back(found.rule.pattern);
    if (std::ranges::contains(nearly_full_rules_, found.rule.pattern)) continue;
    KVORUM_LOG(logger_, kWarn, "a prefix is near its quota", {"prefix", first.prefix},
               {"pattern", found.rule.pattern}, {"used-percent", settings::PercentOf(first.share)},
               {"keys", first.usage.keys}, {"bytes", first.usage.bytes});
  }
  nearly_full_rules_ = std::move(nearly_full);
  quotas_.SetNearlyFull(std::move(prefixes));
  fullest_percent_.Set(settings::PercentOf(fullest));
}

}  // namespace kvorum::member
