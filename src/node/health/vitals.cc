#include "node/health/vitals.h"

#include <algorithm>

#include "base/vital_metrics.h"

namespace kvorum::health {
namespace {

namespace vital = metrics::vital;
using Latencies = metrics::Histogram::Snapshot;

// With fewer observations, a single slow one would decide.
constexpr uint64_t kEnoughForMean = 5;
constexpr uint64_t kEnoughForP99 = 100;

double MeanLatency(const Latencies& latencies) {
  return latencies.count() < kEnoughForMean ? 0 : latencies.sum / static_cast<double>(latencies.count());
}

/// One stall would dominate the mean of a few writes for a long time.
double TypicalLatency(const Latencies& latencies) {
  return std::min(MeanLatency(latencies), latencies.Quantile(0.5).value_or(0));
}

template <typename Metrics>
Readings ReadingsOf(const Metrics& source, WallTime time) {
  const auto value = [&source](std::string_view name) { return source.Values(name)[""]; };
  const auto has = [&source](std::string_view name) { return !source.Values(name).empty(); };
  Vitals vitals{.open_files = value(vital::kOpenFiles),
                .max_files = value(vital::kMaxFiles),
                .awaits_repair = value(vital::kAwaitsRepair) > 0,
                .keeps_mismatched_files = value(vital::kKeepsFiles) > 0,
                .keeps_imported_database = value(vital::kImportedBytes) > 0,
                .keeps_dictionaries = value(vital::kKeepsDictionaries) > 0,
                .serves_older_clients = has(vital::kOlderClientsIdle),
                .older_client_calls = value(vital::kOlderClientCalls),
                .older_clients_idle = value(vital::kOlderClientsIdle),
                .compresses = value(vital::kCompresses) > 0,
                .is_archive_failing = value(vital::kArchiveFailing) > 0,
                .awaits_base_backup = value(vital::kAwaitsBaseBackup) > 0,
                .is_archive_cut_short = value(vital::kArchiveCutShort) > 0,
                .archive_ahead_revision = static_cast<int64_t>(value(vital::kArchiveAhead)),
                .lacks_archive = !has(vital::kArchiveLag),
                .archive_lag = value(vital::kArchiveLag),
                .prefix_quota_rules = value(vital::kPrefixQuotaRules),
                .fullest_prefix_percent = value(vital::kFullestPrefix),
                .archive_cannot_delete = value(vital::kArchiveCannotDelete) > 0};
  const int64_t seconds = std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
  std::map<std::string, double> lifetimes = source.Values(vital::kCertificateLifetime);
  for (const auto& [kind, expiry] : source.Values(vital::kCertificateExpiry)) {
    if (expiry == 0) continue;  // not set yet
    vitals.certificates[kind] = {.seconds_left = static_cast<int64_t>(expiry) - seconds,
                                 .lifetime_seconds = static_cast<int64_t>(lifetimes[kind])};
  }
  for (const auto& [side, is_rejected] : source.Values(vital::kRejectedTlsFiles)) {
    if (is_rejected > 0) vitals.rejected_tls_files.push_back(side);
  }
  return {.syncs = source.Distribution(vital::kWalSyncs),
          .commits = source.Distribution(vital::kCommits),
          .refused_requests = value(vital::kRefusedRequests),
          .refused_connections = value(vital::kRefusedConnections),
          .latency = TakeLatencyReadings(source),
          .trends = {.leader_changes = value(vital::kLeaderChanges),
                     .failed_proposals = value(vital::kFailedProposals),
                     .round_trips = source.Distribution(vital::kRoundTrips),
                     .free_disk_bytes = value(vital::kFreeDiskBytes)},
          .current = std::move(vitals)};
}

}  // namespace

Readings TakeReadings(const metrics::Registry& metrics, WallTime time) { return ReadingsOf(metrics, time); }
Readings TakeReadings(const Samples& metrics, WallTime time) { return ReadingsOf(metrics, time); }

Vitals DeriveVitals(const Readings& now, const Readings* before) {
  Vitals vitals = now.current;
  const Latencies syncs = before == nullptr ? now.syncs : now.syncs.Since(before->syncs);
  vitals.mean_sync = MeanLatency(syncs);
  // The buckets double in size, so this is the lower bound of the bucket.
  if (syncs.count() >= kEnoughForP99) vitals.p99_sync = syncs.Quantile(0.99).value_or(0) / 2;
  vitals.mean_commit = MeanLatency(before == nullptr ? now.commits : now.commits.Since(before->commits));
  if (before != nullptr) {
    vitals.refused_requests = now.refused_requests - before->refused_requests;
    vitals.refused_connections = now.refused_connections - before->refused_connections;
    vitals.latency = LatencyBetween(before->latency, now.latency);
  }
  return vitals;
}

Vitals VitalsHistory::Add(const Readings& now, MonotonicTime time) {
  constexpr std::chrono::seconds kRecentPast(20);
  constexpr std::chrono::minutes kLongestPast(30);
  constexpr int kLastingIntervals = 4;
  const auto syncs = [&now](const Past::value_type& before) { return now.syncs.Since(before.second.syncs); };
  const auto commits = [&now](const Past::value_type& before) {
    return now.commits.Since(before.second.commits);
  };
  recent_.emplace_back(time, now);
  while (recent_.front().first < time - kRecentPast) recent_.pop_front();
  if (with_writes_.empty() || syncs(with_writes_.back()).count() + commits(with_writes_.back()).count() > 0)
    with_writes_.emplace_back(time, now);
  for (; with_writes_.size() > 1; with_writes_.pop_front()) {
    const Past::value_type& next = with_writes_[1];
    const bool is_enough = std::min(syncs(next).count(), commits(next).count()) >= kEnoughForMean;
    if (time - next.first < (is_enough ? kRecentPast : kLongestPast)) break;
  }
  Vitals vitals = DeriveVitals(now, &recent_.front().second);
  if (vitals.mean_sync == 0) vitals.mean_sync = TypicalLatency(syncs(with_writes_.front()));
  if (vitals.mean_commit == 0) vitals.mean_commit = TypicalLatency(commits(with_writes_.front()));
  int slow_intervals = 0;
  for (size_t i = 1; i < recent_.size(); ++i) {
    const Latency interval = LatencyBetween(recent_[i - 1].second.latency, recent_[i].second.latency);
    if (interval.slow_requests > 0 || interval.is_starved()) ++slow_intervals;
  }
  vitals.latency.is_lasting = slow_intervals >= kLastingIntervals;
  vitals.trends = trends_.Add(now.trends, time);
  return vitals;
}

}  // namespace kvorum::health
