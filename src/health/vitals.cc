#include "health/vitals.h"

#include "fmt/format.h"
#include "health/samples.h"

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
constexpr std::string_view kV2Open = "kvorum_v2_open";
constexpr std::string_view kCompresses = "kvorum_database_compresses";
constexpr std::string_view kArchiveFailing = "kvorum_archive_failing";
constexpr std::string_view kArchiveLag = "kvorum_archive_lag_seconds";
constexpr std::string_view kExpiry = "kvorum_certificate_expiry_timestamp_seconds";
constexpr std::string_view kAll[] = {kSyncs,        kCommits,    kRefused,      kOpenFiles,      kMaxFiles,
                                     kAwaitsRepair, kV2Open,     kCompresses,   kArchiveFailing, kArchiveLag,
                                     kExpiry,       kKeepsFiles, kImportedBytes};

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
                .open_files = now.Sum(kOpenFiles),
                .max_files = now.Sum(kMaxFiles),
                .awaits_repair = now.Sum(kAwaitsRepair) > 0,
                .keeps_mismatched_files = now.Sum(kKeepsFiles) > 0,
                .keeps_imported_database = now.Sum(kImportedBytes) > 0,
                .is_v2_open = now.Sum(kV2Open) > 0,
                .compresses = now.Sum(kCompresses) > 0,
                .is_archive_failing = now.Sum(kArchiveFailing) > 0,
                .archive_lag = now.Sum(kArchiveLag)};
  // The buckets double in size, so this is the lower bound of the bucket.
  if (recent(kSyncs, "_count") >= kEnoughForP99)
    vitals.p99_sync = now.Quantile(std::string(kSyncs), 0.99, before).value_or(0) / 2;
  const int64_t seconds = std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
  for (const std::string& kind : now.LabelsOf(kExpiry, "certificate")) {
    const double expiry = now.Sum(fmt::format(R"({}{{certificate="{}"}})", kExpiry, kind));
    vitals.certificates[kind] = static_cast<int64_t>(expiry) - seconds;
  }
  return vitals;
}

}  // namespace kvorum::health
