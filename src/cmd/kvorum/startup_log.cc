#include "cmd/kvorum/startup_log.h"

#include <sys/stat.h>

#include <algorithm>

#include "absl/strings/str_join.h"
#include "base/config/join.h"
#include "base/cpu_limit.h"
#include "base/url_password.h"
#include "base/version.h"
#include "git_revision.h"
#include "server/listeners.h"

namespace kvorum::cmd {
namespace {

constexpr std::string_view kNoGo = "none";

std::string Milliseconds(uint64_t count) {
  return FormatDuration(std::chrono::milliseconds(static_cast<int64_t>(count)));
}

}  // namespace

std::string VersionText() {
  return fmt::format(
      "etcd Version: {}\nGit SHA: {}\nGo Version: {}\nGo OS/Arch: linux/{}\nKvorum Version: {}\n",
      kApiVersion, kGitRevision, kNoGo, kArchitecture, kKvorumVersion);
}

void WriteNote(const config::Note& note, Logger& logger) {
  if (!logger.Enabled(note.level)) return;
  const auto& fields = note.fields;
  const auto field = [&](size_t i) { return LogField(fields[i].first, fields[i].second); };
  switch (fields.size()) {
    case 0:
      return logger.Write(note.level, __FILE__, __LINE__, note.message, {});
    case 1:
      return logger.Write(note.level, __FILE__, __LINE__, note.message, {field(0)});
    case 2:
      return logger.Write(note.level, __FILE__, __LINE__, note.message, {field(0), field(1)});
    default:
      return logger.Write(note.level, __FILE__, __LINE__, note.message, {field(0), field(1), field(2)});
  }
}

void LogStarting(const config::Config& config, bool initialized, Logger& logger) {
  const std::string member_dir = config.data_dir + "/member";
  KVORUM_LOG(
      logger, kInfo, "starting an etcd server", {"etcd-version", kApiVersion},
      {"kvorum-version", kKvorumVersion}, {"git-sha", kGitRevision}, {"go-version", kNoGo},
      {"go-os", "linux"}, {"go-arch", kArchitecture}, {"max-cpu-set", CpuLimit()},
      {"max-cpu-available", CpuSetSize()}, {"member-initialized", initialized}, {"name", config.name},
      {"data-dir", config.data_dir}, {"wal-dir", config.wal_dir}, {"wal-dir-dedicated", config.wal_dir},
      {"member-dir", member_dir}, {"force-new-cluster", config.force_new_cluster},
      {"heartbeat-interval", Milliseconds(config.heartbeat_interval_ms)},
      {"election-timeout", Milliseconds(config.election_timeout_ms)},
      {"initial-election-tick-advance", config.initial_election_tick_advance},
      {"snapshot-count", config.snapshot_count}, {"max-wals", config.max_wals},
      {"max-snapshots", config.max_snapshots}, {"snapshot-catchup-entries", config.snapshot_catchup_entries},
      {"initial-advertise-peer-urls", config::Texts(config.initial_advertise_peer_urls)},
      {"listen-peer-urls", config::Texts(config.listen_peer_urls)},
      {"advertise-client-urls", config::Texts(config.advertise_client_urls)},
      {"listen-client-urls", config::Texts(config.listen_client_urls)},
      {"listen-metrics-urls", config::Texts(config.listen_metrics_urls)}, {"cors", config.cors},
      {"host-whitelist", config.host_whitelist}, {"initial-cluster", config.initial_cluster},
      {"initial-cluster-state", config.initial_cluster_state},
      {"initial-cluster-token", config.initial_cluster_token},
      {"quota-backend-bytes", config.quota_backend_bytes}, {"max-request-bytes", config.max_request_bytes},
      {"max-concurrent-streams", config.max_concurrent_streams}, {"pre-vote", config.pre_vote},
      {"initial-corrupt-check", config.Gate("InitialCorruptCheck")},
      {"corrupt-check-time-interval", config.corrupt_check_time},
      {"compact-check-time-interval", config.compact_hash_check_time},
      {"auto-compaction-mode", config.auto_compaction_mode},
      {"auto-compaction-retention", config.auto_compaction_retention},
      {"discovery-url", WithoutPassword(config.discovery)},
      {"discovery-proxy", WithoutPassword(config.discovery_proxy)},
      {"discovery-token", config.discovery_token}, {"discovery-endpoints", config.discovery_endpoints},
      {"discovery-dial-timeout", config.discovery_dial_timeout},
      {"discovery-request-timeout", config.discovery_request_timeout},
      {"discovery-keepalive-time", config.discovery_keepalive_time},
      {"discovery-keepalive-timeout", config.discovery_keepalive_timeout},
      {"discovery-insecure-transport", config.discovery_insecure_transport},
      {"discovery-insecure-skip-tls-verify", config.discovery_insecure_skip_tls_verify},
      {"discovery-cert", config.discovery_cert}, {"discovery-key", config.discovery_key},
      {"discovery-cacert", config.discovery_cacert},
      {"discovery-user", config.discovery_user.substr(0, config.discovery_user.find(':'))},
      {"discovery-srv", config.discovery_srv}, {"serve-discovery", config.serve_discovery},
      {"downgrade-check-interval", config.downgrade_check_time}, {"max-learners", config.max_learners},
      {"v2-deprecation", config.v2_deprecation});
}

std::string ConsoleUrl(const config::Config& config, bool is_auth_enabled) {
  if (!config.console || !config.enable_grpc_gateway) return "";
  if (!config.console_given && !is_auth_enabled && server::ServesOthersPlainly(config)) return "";
  const std::vector<config::Url>& advertised =
      config.is_shadow() ? config.listen_client_urls : config.advertise_client_urls;
  // With --listen-client-http-urls, the client URLs serve only gRPC.
  const auto& urls = config.listen_client_http_urls.empty() ? advertised : config.listen_client_http_urls;
  const auto url = std::ranges::find(urls, false, &config::Url::IsSocket);
  if (url == urls.end()) return "";
  if (!config::IsWildcard(*url)) return url->Text() + "/console";
  const auto named = std::ranges::find_if(
      advertised, [](const config::Url& one) { return !one.IsSocket() && !config::IsWildcard(one); });
  return config::At(*url, named == advertised.end() ? "localhost" : named->Hostname()).Text() + "/console";
}

void WarnOfOpenDirectories(const config::Config& config, Logger& logger) {
  for (const std::string& path : {config.data_dir, config.data_dir + "/member", config.WalDirectory()}) {
    struct stat status{};
    constexpr mode_t kOthers = S_IRWXG | S_IRWXO;
    if (stat(path.c_str(), &status) != 0 || (status.st_mode & kOthers) == 0) continue;
    std::string mode = "drwxrwxrwx";
    for (size_t bit = 0; bit < 9; ++bit) {
      if ((status.st_mode >> bit & 1) == 0) mode[mode.size() - 1 - bit] = '-';
    }
    KVORUM_LOG(
        logger, kWarn, "check file permission",
        {"error", fmt::format("directory \"{}\" exist, but the permission is \"{}\". The recommended "
                              "permission is \"-rwx------\" to prevent possible unprivileged access to the "
                              "data",
                              path, mode)});
  }
}

}  // namespace kvorum::cmd
