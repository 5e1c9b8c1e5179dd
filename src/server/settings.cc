#include "server/settings.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <algorithm>
#include <filesystem>

#include "base/config/protection.h"
#include "base/memory_limit.h"
#include "base/random.h"
#include "base/status.h"
#include "fmt/ranges.h"
#include "node/health/report_format.h"
#include "operations/archive/target/target.h"
#include "server/member_tls.h"
#include "store/backend/lmdb_backend.h"

namespace kvorum::server {
namespace {

constexpr int64_t kDefaultQuotaBytes = int64_t{2} << 30;
/// The maximum size of a database without a quota.
constexpr uint64_t kUnlimitedMapBytes = uint64_t{1} << 42;
constexpr uint64_t kMaxTokenSeconds = uint64_t{100} * 365 * 24 * 3600;

bool HasAddressSpace(uint64_t bytes) {
  void* const region = ::mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  return region != MAP_FAILED && ::munmap(region, bytes) == 0;
}

/// Some arm64 kernels give a process only 512 GiB. A defragmentation maps a second file, and locking a file
/// in memory maps that file again.
uint64_t LargestMapBytes() {
  uint64_t bytes = kUnlimitedMapBytes;
  while (bytes > backend::LmdbOptions::kUsualMapBytes && !HasAddressSpace(4 * bytes)) bytes /= 2;
  return bytes;
}

size_t MaxLearners(const config::Config& config) {
  return static_cast<size_t>(std::max<int64_t>(config.max_learners, 0));
}

uint32_t VotersOf(const config::Config& config) {
  if (config.join.empty()) return 0;
  return config.voters == 0 ? health::Profile::kAsManyAsFit : static_cast<uint32_t>(config.voters);
}

member::MemberOptions MemberOptions(const config::Config& config) {
  member::MemberOptions options;
  options.name = config.name;
  options.advertise_client_urls = config::Texts(config.advertise_client_urls);
  options.heartbeat_interval = std::chrono::milliseconds(config.heartbeat_interval_ms);
  options.election_timeout = std::chrono::milliseconds(config.election_timeout_ms);
  options.initial_election_tick_advance = config.initial_election_tick_advance;
  options.pre_vote = config.pre_vote;
  options.strict_reconfig_check = config.strict_reconfig_check;
  options.max_learners = MaxLearners(config);
  if (!config.cluster_version_limit.empty()) options.release = config.cluster_version_limit + ".0";
  if (!config.join.empty()) options.abilities.emplace(cluster::kAutopilot);
  if (EncryptsBySecret(config)) options.abilities.emplace(cluster::kPeerEncryption);
  for (const std::string& name : config.disable_abilities) options.abilities.erase(name);
  options.profile = {.peer_urls = config::Texts(config.initial_advertise_peer_urls),
                     .zone = config.zone,
                     .leader_priority = static_cast<uint32_t>(config.leader_priority),
                     .is_replica = config.role == "replica" || config.is_shadow(),
                     .voters = VotersOf(config),
                     .maintains_space = config.auto_maintenance,
                     .are_voters_given = config.voters_given,
                     .absent_flags = config.absent_settings,
                     .config_file = config.config_file,
                     .ignored_settings = health::Abridged(config.ignored_settings),
                     .is_shadow = config.is_shadow()};
  std::ranges::sort(options.profile.peer_urls);
  options.serves_as_learner = options.profile.is_replica || !config.join.empty();
  // Converting a compressed WAL at each stop would drop the segments that the archive still needs.
  const bool needs_plain_wal = config.leave_for_etcd && !config.archive.empty();
  options.allows_compression = config.compression && !needs_plain_wal;
  options.snapshot_count = config.snapshot_count;
  options.memory_gauge = &ProcessMemory();
  options.snapshot_catchup_entries = config.snapshot_catchup_entries;
  options.memory = BudgetOf(config);
  options.max_pending_bytes = DynamicLimit([budget = options.memory] { return budget.client_bytes(); });
  options.max_request_bytes = config.max_request_bytes;
  options.quota_bytes = OrDefault(config.quota_backend_bytes, kDefaultQuotaBytes);
  if (config.compaction_batch_limit > 0) {
    options.compaction_batch_limit = static_cast<size_t>(config.compaction_batch_limit);
  }
  options.compaction_sleep_interval =
      OrDefault(config.compaction_sleep_interval, options.compaction_sleep_interval);
  options.priority_requests = config.Gate("PriorityRequest");
  if (config.auth_token_ttl_seconds > 0) {
    options.auth_token_ttl = std::chrono::seconds(std::min(config.auth_token_ttl_seconds, kMaxTokenSeconds));
  }
  options.warning_apply_duration = OrDefault(config.warning_apply_duration, options.warning_apply_duration);
  return options;
}

maintenance::Options MaintenanceOptions(const config::Config& config) {
  const config::Retention retention = *config::AutoCompaction(config);
  maintenance::Options options;
  options.retention = {.period = retention.period, .revisions = retention.revisions};
  options.replace_after = config.replace_after;
  options.promote_after = config.promote_after;
  options.downgrade_check_time = config.downgrade_check_time;
  options.raises_version = !config.leave_for_etcd;
  return options;
}

repair::Options RepairOptions(const config::Config& config) {
  repair::Options options{.scrub_interval = config.scrub_interval, .file_id = &FileId};
  options.initial_corrupt_check = config.Gate("InitialCorruptCheck");
  options.corrupt_check_time = config.corrupt_check_time;
  if (config.Gate("CompactHashCheck")) options.compact_hash_check_time = config.compact_hash_check_time;
  return options;
}

}  // namespace

absl::Status CheckCapabilities(const config::Config& config) {
  cluster::Abilities known = cluster::KnownAbilities();
  known.emplace(cluster::kPeerEncryption);
  for (const std::string& name : config.disable_abilities) {
    if (known.contains(name)) continue;
    if (name == cluster::kRaiseByTerm) {
      return absl::InvalidArgumentError(
          "--disable-abilities: raise-by-term ends by itself. Start the restored members once with this "
          "release, or restore again with --all-members or --bump-revision");
    }
    return absl::InvalidArgumentError(fmt::format(
        "--disable-abilities: unknown capability \"{}\"; this release has {}", name, fmt::join(known, ", ")));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<archive::Target>> OpenArchiveTarget(const config::Config& config) {
  if (!config.archive.empty())
    return archive::OpenTarget(config.archive, config.archive_key_file, &PosixEnv());
  if (config.archive_key_file.empty()) return nullptr;
  return absl::InvalidArgumentError("--archive-key-file needs --archive");
}

absl::StatusOr<Assembly::Options> AssemblyOptions(const config::Config& config) {
  KVORUM_RETURN_IF_ERROR(CheckCapabilities(config));
  return Assembly::Options{
      .member = MemberOptions(config),
      .maintenance = MaintenanceOptions(config),
      .repair = RepairOptions(config),
      .keep_segments = config.max_wals,
      .archive_base_interval = config.archive_base_interval,
      .archive_keep = config.archive_limit_given ? std::optional(config.archive_keep) : std::nullopt,
      .archive_keep_bytes = config.archive_keep_bytes,
      .archive_in_zstd = config.compression_requested,
      .archive_place = archive::ParseLocation(config.archive).value_or(archive::Location()).Text()};
}

bootstrap::Options BootstrapOptions(const config::Config& config, Logger* logger,
                                    metrics::Registry* metrics) {
  bootstrap::Options options;
  options.name = config.name;
  options.data_dir = config.data_dir;
  options.wal_dir = config.wal_dir;
  options.initial_cluster_state = config.initial_cluster_state == "existing"
                                      ? bootstrap::ClusterState::kExisting
                                      : bootstrap::ClusterState::kNew;
  options.advertise_peer_urls = config::Texts(config.initial_advertise_peer_urls);
  options.may_bootstrap = config::CheckNewCluster(config);
  options.force_new_cluster = config.force_new_cluster;
  if (!config.archive.empty()) options.open_archive = [config] { return OpenArchiveTarget(config); };
  options.archive_place = config.archive;
  options.abandon_revision = config.abandon_revision;
  options.advertise_client_urls = config::Texts(config.advertise_client_urls);
  options.is_shadow = config.is_shadow();
  options.max_learners = MaxLearners(config);
  options.entropy = &SystemEntropy;
  options.free_bytes = [directory = config.data_dir] {
    std::error_code ignored;  // all bits are set then
    return uint64_t{std::filesystem::space(directory, ignored).available};
  };
  options.free_log_bytes = [data = config.data_dir,
                            log = config.WalDirectory()]() -> std::optional<uint64_t> {
    struct stat of_data{};
    struct stat of_log{};
    if (stat(data.c_str(), &of_data) != 0 || stat(log.c_str(), &of_log) != 0 ||
        of_data.st_dev == of_log.st_dev)
      return std::nullopt;
    std::error_code ignored;
    return std::filesystem::space(log, ignored).available;
  };
  options.keep_segments = config.max_wals;
  options.wal = WalOptions(config, logger, metrics);
  return options;
}

wal::Options WalOptions(const config::Config& config, Logger* logger, metrics::Registry* metrics) {
  wal::Options options;
  options.env = &PosixEnv();
  options.logger = logger;
  options.metrics = metrics;
  options.unsafe_no_fsync = config.unsafe_no_fsync;
  return options;
}

api_admin::AccessRules::Options AccessOptions(const config::Config& config) {
  api_admin::AccessRules::Options options{.cors = config.cors, .host_whitelist = config.host_whitelist};
  for (const config::Url& url : config.advertise_client_urls) options.own_hosts.push_back(url.Hostname());
  return options;
}

MemoryBudget BudgetOf(const config::Config& config) {
  if (config.memory_budget_bytes != 0) return MemoryBudget(config.memory_budget_bytes);
  return MemoryBudget(ProcessMemory());
}

std::shared_ptr<admission::Admission> NewAdmission(const config::Config& config, size_t io_threads,
                                                   Logger* logger, metrics::Registry* metrics) {
  const MemoryBudget budget = BudgetOf(config);
  metrics->NewGaugeCallback("kvorum_memory_budget_bytes",
                            "The memory budget for connections, requests and queues.",
                            [budget] { return static_cast<double>(budget.bytes()); });
  return std::make_shared<admission::Admission>(admission::Options{
      .memory_bytes = DynamicLimit([budget] { return budget.client_bytes(); }),
      .plentiful_bytes = DynamicLimit([budget] {
        return std::min(budget.bytes(), static_cast<uint64_t>(ProcessMemory().limit_bytes()) / 2);
      }),
      .gauge = &ProcessMemory(),
      .threads = static_cast<int64_t>(io_threads),
      .logger = logger,
      .metrics = metrics});
}

void FollowMemoryLimit(const MemoryBudget& budget, Logger* logger, Executor* executor) {
  if (RefreshProcessMemoryLimit()) {
    KVORUM_LOG(*logger, kInfo, "the memory limit has changed", {"limit-bytes", ProcessMemory().limit_bytes()},
               {"budget-bytes", budget.bytes()});
  }
  executor->PostAfter(std::chrono::seconds(1), [=] { FollowMemoryLimit(budget, logger, executor); });
}

std::string WithNoteOnFlags(const config::Config& config, const std::string& message) {
  if (config.config_file.empty() || !message.contains(" --")) return message;
  return fmt::format("{} (this member ignores flags: set them as keys in {})", message, config.config_file);
}

uint64_t MapSize(const config::Config& config) {
  static_assert(4 * settings::kAlwaysMappedQuota == backend::LmdbOptions::kUsualMapBytes);
  const int64_t quota = OrDefault(config.quota_backend_bytes, kDefaultQuotaBytes);
  if (quota < 0) {
    static const uint64_t kLargest = LargestMapBytes();  // once, before the database takes its share
    return kLargest;
  }
  // The file may be twice the size that counts towards the quota, and a full database must still be compacted
  // and defragmented.
  const uint64_t wanted = std::min(4 * static_cast<uint64_t>(quota), kUnlimitedMapBytes);
  return std::max(wanted, backend::LmdbOptions().map_size_bytes);
}

}  // namespace kvorum::server
