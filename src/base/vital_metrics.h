#pragma once

#include <array>
#include <string_view>

/// The metrics from which health::Vitals are derived. The code that measures and the code that judges use the
/// same constant, so a renamed metric cannot hide a problem.
namespace kvorum::metrics::vital {

inline constexpr std::string_view kWalSyncs = "etcd_disk_wal_fsync_duration_seconds";
inline constexpr std::string_view kCommits = "etcd_disk_backend_commit_duration_seconds";
inline constexpr std::string_view kRequests = "etcd_server_request_duration_seconds";
inline constexpr std::string_view kWriteStages = "kvorum_write_stage_duration_seconds";
inline constexpr std::string_view kSlowStages = "kvorum_slow_request_stage_duration_seconds";
inline constexpr std::string_view kSlowLargeRequests = "kvorum_slow_large_request_duration_seconds";
inline constexpr std::string_view kSlowLimit = "kvorum_slow_request_limit_seconds";
/// The values of the label `stage`.
inline constexpr std::array<std::string_view, 4> kStages = {"admission", "wal", "replication", "apply"};
inline constexpr std::string_view kThreadDelays = "kvorum_thread_delay_seconds";
inline constexpr std::string_view kCpuPeriods = "kvorum_cpu_quota_periods_total";
inline constexpr std::string_view kThrottledPeriods = "kvorum_cpu_throttled_periods_total";
inline constexpr std::string_view kLeaderChanges = "etcd_server_leader_changes_seen_total";
inline constexpr std::string_view kFailedProposals = "etcd_server_proposals_failed_total";
inline constexpr std::string_view kRoundTrips = "etcd_network_peer_round_trip_time_seconds";
inline constexpr std::string_view kFreeDiskBytes = "kvorum_disk_free_bytes";
inline constexpr std::string_view kArchiveCannotDelete = "kvorum_archive_cannot_delete";
inline constexpr std::string_view kRefusedRequests = "kvorum_requests_refused_total";
inline constexpr std::string_view kRefusedConnections = "kvorum_connections_refused_total";
inline constexpr std::string_view kOpenFiles = "process_open_fds";
inline constexpr std::string_view kMaxFiles = "process_max_fds";
inline constexpr std::string_view kAwaitsRepair = "kvorum_server_awaits_repair";
inline constexpr std::string_view kKeepsFiles = "kvorum_server_keeps_mismatched_files";
inline constexpr std::string_view kImportedBytes = "kvorum_server_imported_database_bytes";
inline constexpr std::string_view kKeepsDictionaries = "kvorum_database_keeps_dictionaries";
inline constexpr std::string_view kCompresses = "kvorum_database_compresses";
inline constexpr std::string_view kOlderClientCalls = "kvorum_older_clients_calls_total";
inline constexpr std::string_view kOlderClientsIdle = "kvorum_older_clients_idle_seconds";
inline constexpr std::string_view kArchiveFailing = "kvorum_archive_failing";
inline constexpr std::string_view kAwaitsBaseBackup = "kvorum_archive_awaits_base_backup";
inline constexpr std::string_view kArchiveAhead = "kvorum_archive_ahead_revision";
inline constexpr std::string_view kArchiveCutShort = "kvorum_archive_cut_short";
inline constexpr std::string_view kArchiveLag = "kvorum_archive_lag_seconds";
inline constexpr std::string_view kCertificateExpiry = "kvorum_certificate_expiry_timestamp_seconds";
inline constexpr std::string_view kCertificateLifetime = "kvorum_certificate_lifetime_seconds";
inline constexpr std::string_view kRejectedTlsFiles = "kvorum_certificate_files_rejected";
inline constexpr std::string_view kPrefixQuotaRules = "kvorum_prefix_quota_rules";
inline constexpr std::string_view kFullestPrefix = "kvorum_prefix_quota_max_used_percent";

}  // namespace kvorum::metrics::vital
