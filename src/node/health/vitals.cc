#include "node/health/vitals.h"

#include <algorithm>
#include "fmt/format.h"
#include "node/health/samples.h"

namespace kvorum::health {
namespace {

constexpr std::string_view kSyncs = "etcd_disk_wal_fsync_duration_seconds";
constexpr std::string_view kCommits = "etcd_disk_backend_commit_duration_seconds";
constexpr std::string_view kRefused = "kvorum_requests_refused_total";
constexpr std::string_view kOpenFiles = "process_open_fds";
constexpr std::string_view kMaxFiles = "process_max_fds";
constexpr std::string_view kAwaitsRepair = "kvorum_server_awaits_repair";
constexpr std::string_view kKeepsFiles = "kvorum_server_keeps_mismatched_files";
constexpr std::string_view kImportedBytes = "kvorum_server_imported_database_bytes";
constexpr std::string_view kKeepsDictionaries = "kvorum_database_keeps_dictionaries";
constexpr std::string_view kOlderClientCalls = "kvorum_older_clients_calls_total";
constexpr std::string_view kOlderClientsIdle = "kvorum_older_clients_idle_seconds";
constexpr std::string_view kCompresses = "kvorum_database_compresses";
constexpr std::string_view kArchiveFailing = "kvorum_archive_failing";
constexpr std::string_view kAwaitsBaseBackup = "kvorum_archive_awaits_base_backup";
constexpr std::string_view kArchiveCutShort = "kvorum_archive_cut_short";
constexpr std::string_view kArchiveLag = "kvorum_archive_lag_seconds";
constexpr std::string_view kExpiry = "kvorum_certificate_expiry_timestamp_seconds";
constexpr std::string_view kLifetime = "kvorum_certificate_lifetime_seconds";
constexpr std::string_view kRejectedFiles = "kvorum_certificate_files_rejected";
constexpr std::string_view kRefusedConnections = "kvorum_connections_refused_total";
constexpr std::string_view kPrefixQuotaRules = "kvorum_prefix_quota_rules";
constexpr std::string_view kFullestPrefix = "kvorum_prefix_quota_max_used_percent";
constexpr std::string_view kAll[] = {
    kLifetime,         kRefusedConnections, kSyncs,         kCommits,           kRefused,
    kOpenFiles,        kMaxFiles,           kAwaitsRepair,  kKeepsDictionaries, kCompresses,
    kArchiveFailing,   kArchiveLag,         kExpiry,        kKeepsFiles,        kImportedBytes,
    kArchiveCutShort,  kPrefixQuotaRules,   kFullestPrefix, kOlderClientCalls,  kOlderClientsIdle,
    kAwaitsBaseBackup, kRejectedFiles};

// With fewer observations, a single slow one would decide.
constexpr double kEnoughForMean = 5;
constexpr double kEnoughForP99 = 100;

}  // namespace

std::span<const std::string_view> VitalMetrics() { return kAll; }

Vitals ReadVitals(const Samples& now, const Samples* before, WallTime time) {
  const auto recent = [&](std::string_view name, std::string_view suffix) {
    const std::string series = fmt::format("{}{}", name, suffix);
    return now.Sum(series) - (before == nullptr ? 0 : before->Sum(series));
  };
  const auto mean = [&](std::string_view name) {
    const double count = recent(name, "_count");
    return count < kEnoughForMean ? 0 : recent(name, "_sum") / count;
  };
  Vitals vitals{.mean_sync = mean(kSyncs),
                .mean_commit = mean(kCommits),
                .refused_requests = before == nullptr ? 0 : recent(kRefused, ""),
                .refused_connections = before == nullptr ? 0 : recent(kRefusedConnections, ""),
                .open_files = now.Sum(kOpenFiles),
                .max_files = now.Sum(kMaxFiles),
                .awaits_repair = now.Sum(kAwaitsRepair) > 0,
                .keeps_mismatched_files = now.Sum(kKeepsFiles) > 0,
                .keeps_imported_database = now.Sum(kImportedBytes) > 0,
                .keeps_dictionaries = now.Sum(kKeepsDictionaries) > 0,
                .serves_older_clients = now.Has(kOlderClientsIdle),
                .older_client_calls = now.Sum(kOlderClientCalls),
                .older_clients_idle = now.Sum(kOlderClientsIdle),
                .compresses = now.Sum(kCompresses) > 0,
                .is_archive_failing = now.Sum(kArchiveFailing) > 0,
                .awaits_base_backup = now.Sum(kAwaitsBaseBackup) > 0,
                .is_archive_cut_short = now.Sum(kArchiveCutShort) > 0,
                .lacks_archive = !now.Has(kArchiveLag),
                .archive_lag = now.Sum(kArchiveLag),
                .prefix_quota_rules = now.Sum(kPrefixQuotaRules),
                .fullest_prefix_percent = now.Sum(kFullestPrefix)};
  // The buckets double in size, so this is the lower bound of the bucket.
  if (recent(kSyncs, "_count") >= kEnoughForP99)
    vitals.p99_sync = now.Quantile(std::string(kSyncs), 0.99, before).value_or(0) / 2;
  const int64_t seconds = std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
  for (const std::string& kind : now.LabelsOf(kExpiry, "certificate")) {
    const auto read = [&](std::string_view name) {
      return static_cast<int64_t>(now.Sum(fmt::format(R"({}{{certificate="{}"}})", name, kind)));
    };
    vitals.certificates[kind] = {.seconds_left = read(kExpiry) - seconds,
                                 .lifetime_seconds = read(kLifetime)};
  }
  for (const std::string& side : now.LabelsOf(kRejectedFiles, "certificate")) {
    if (now.Sum(fmt::format(R"({}{{certificate="{}"}})", kRejectedFiles, side)) > 0)
      vitals.rejected_tls_files.push_back(side);
  }
  return vitals;
}

Vitals VitalsHistory::Add(const Samples& now, MonotonicTime time, WallTime wall_time) {
  constexpr std::chrono::seconds kRecentPast(20);
  constexpr std::chrono::minutes kLongestPast(30);
  const auto since = [&now](const Past::value_type& before, std::string_view name) {
    const std::string count = fmt::format("{}_count", name);
    return now.Sum(count) - before.second.Sum(count);
  };
  recent_.emplace_back(time, now);
  while (recent_.front().first < time - kRecentPast) recent_.pop_front();
  if (with_writes_.empty() || since(with_writes_.back(), kSyncs) + since(with_writes_.back(), kCommits) > 0)
    with_writes_.emplace_back(time, now);
  for (; with_writes_.size() > 1; with_writes_.pop_front()) {
    const Past::value_type& next = with_writes_[1];
    const bool is_enough = std::min(since(next, kSyncs), since(next, kCommits)) >= kEnoughForMean;
    if (time - next.first < (is_enough ? kRecentPast : kLongestPast)) break;
  }
  Vitals vitals = ReadVitals(now, &recent_.front().second, wall_time);
  const Vitals longer = ReadVitals(now, &with_writes_.front().second, wall_time);
  // One stall would dominate the mean of so few writes for a long time.
  const auto typical = [&](std::string_view name, double mean) {
    return std::min(mean, now.Quantile(std::string(name), 0.5, &with_writes_.front().second).value_or(mean));
  };
  if (vitals.mean_sync == 0) vitals.mean_sync = typical(kSyncs, longer.mean_sync);
  if (vitals.mean_commit == 0) vitals.mean_commit = typical(kCommits, longer.mean_commit);
  return vitals;
}

}  // namespace kvorum::health
