#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/metrics.h"
#include "node/health/latency.h"
#include "node/health/samples.h"
#include "node/health/trends.h"

namespace kvorum::health {

/// The free space on a member's disks.
struct Disks {
  std::optional<int64_t> free_bytes{};      ///< for the data directory
  std::optional<int64_t> wal_free_bytes{};  ///< only if the WAL has a disk of its own
  int64_t wal_growth_bytes = 0;             ///< the free space that the WAL needs
};

/// Measurements of a member's machine and process. All of them are public metrics, too.
struct Vitals {
  // Recent latencies in seconds; 0 if there were too few samples.
  double mean_sync = 0;
  double p99_sync = 0;
  double mean_commit = 0;
  double refused_requests = 0;  ///< in the recent past
  double refused_connections = 0;
  double open_files = 0;
  double max_files = 0;
  bool awaits_repair = false;
  bool keeps_mismatched_files = false;
  bool keeps_imported_database = false;
  bool keeps_dictionaries = false;    ///< see member::DictionaryGuard
  bool serves_older_clients = false;  ///< --older-clients
  double older_client_calls = 0;      ///< since the member started
  double older_clients_idle = 0;      ///< seconds since the last of these calls, or else since the start
  bool compresses = false;
  bool is_archive_failing = false;
  bool awaits_base_backup = false;  ///< the archive is new; `is_archive_failing` is set too
  bool is_archive_cut_short = false;
  int64_t archive_ahead_revision = 0;  ///< the archive has writes up to here that the cluster lacks
  bool lacks_archive = false;
  double archive_lag = 0;  ///< in seconds
  /// An unexpired CA has signed the member's own peer certificate.
  bool is_peer_issuer_valid = false;
  double prefix_quota_rules = 0;
  double fullest_prefix_percent = 0;  ///< of that prefix's quota
  struct Certificate {
    int64_t seconds_left = 0;
    int64_t lifetime_seconds = 0;  ///< 0 if unknown
  };
  /// By kind: "server", "server-ca", "peer" and "peer-ca".
  std::map<std::string, Certificate> certificates{};
  /// The ports, "server" or "peer", whose TLS files have changed and cannot be used.
  std::vector<std::string> rejected_tls_files{};
  bool archive_cannot_delete = false;
  Latency latency{};  ///< in the recent past
  Trends trends{};
};

/// A member's measurements at one moment.
struct Readings {
  // Since the member started.
  metrics::Histogram::Snapshot syncs{};
  metrics::Histogram::Snapshot commits{};
  double refused_requests = 0;
  double refused_connections = 0;
  LatencyReadings latency{};
  TrendReadings trends{};

  Vitals current{};  ///< only the fields that do not depend on the past
};

/// Of this process.
Readings TakeReadings(const metrics::Registry& metrics, WallTime time);
/// Of another process, which may run etcd.
Readings TakeReadings(const Samples& metrics, WallTime time);

/// The recent past is the time since `before`. Without that, latencies are averages since the member started,
/// and no refusal counts as recent.
Vitals DeriveVitals(const Readings& now, const Readings* before);

/// Derives Vitals from a member's periodic readings. The window is 20 seconds. For latencies, the
/// window grows until there are enough samples, up to half an hour.
class VitalsHistory {
 public:
  Vitals Add(const Readings& now, MonotonicTime time);

 private:
  using Past = std::deque<std::pair<MonotonicTime, Readings>>;  // oldest first

  Past recent_;
  Past with_writes_;
  TrendHistory trends_;
};

}  // namespace kvorum::health
