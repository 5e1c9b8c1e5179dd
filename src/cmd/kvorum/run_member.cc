#include "cmd/kvorum/run_member.h"

#include <unistd.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "base/config/join.h"
#include "base/status.h"
#include "base/status_tag.h"
#include "base/thread_executor.h"
#include "cmd/kvorum/command_errors.h"
#include "cmd/kvorum/gardener_volume.h"
#include "cmd/kvorum/leave_for_etcd.h"
#include "cmd/kvorum/process.h"
#include "cmd/kvorum/proxy_mode.h"
#include "cmd/kvorum/startup_log.h"
#include "cmd/kvorum/watchdog.h"
#include "consensus/wal/wal.h"
#include "fmt/format.h"
#include "node/health/verdicts.h"
#include "operations/bootstrap/force_flag.h"
#include "operations/bootstrap/repair.h"
#include "operations/restore/at_start.h"
#include "server/initial_cluster.h"
#include "server/routes.h"
#include "server/server.h"
#include "server/settings.h"
#include "store/apply/errors.h"
#include "store/backend/lmdb_version.h"

namespace kvorum::cmd {
namespace {

/// How long to wait for the host names of peer URLs to resolve.
constexpr std::chrono::seconds kResolveTimeout(30);
/// How long a corrupt or stalled member may take to transfer leadership and close.
constexpr std::chrono::seconds kCloseTimeout(5);
constexpr std::chrono::seconds kAddressInterval(1);

/// Returns the exit status. systemd restarts a service that exits before it is ready, whatever the status.
int ExitAsRemoved() {
  NotifyReady();
  return 0;
}

class MemberProcess {
 public:
  MemberProcess(const config::Config& config, JsonLogger& logger, const Restart& restart)
      : config_(config), logger_(logger), restart_(restart) {}

  int Run(std::vector<std::string> arguments) {
    ReportBusErrors(&logger_, [this](const absl::Status& corruption) {
      if (server::Server* const server = serving_.load()) return server->ReportFault(corruption);
      const bootstrap::Options options = server::BootstrapOptions(config_, &logger_, nullptr);
      const auto record = bootstrap::IdentityFile::Open(options);
      if (record.ok() &&
          bootstrap::RecordCorruption(options, **record, recovery::Repair::Cause::kDatabase, corruption).ok())
        Reopen(false);
    });
    if (config_.finds_own_address) WatchAddress(address_thread_.emplace("address"), "");
    if (restart_.has_happened() && Watchdog::Timeout().count() > 0) {
      repair_thread_.emplace("watchdog");
      repair_watchdog_.emplace(std::vector<Executor*>{&*repair_thread_}).Start();
    }
    absl::StatusOr<std::unique_ptr<server::Server>> server = Open(std::move(arguments));
    return server.ok() ? Serve(*std::move(server)) : OnFailedStart(server.status());
  }

 private:
  absl::StatusOr<std::unique_ptr<server::Server>> Open(std::vector<std::string> arguments) {
    KVORUM_RETURN_IF_ERROR(backend::CheckLmdbVersion());
    KVORUM_RETURN_IF_ERROR(CheckIsNoGardenerVolume(config_, PosixEnv()));
    const std::string wal_dir = bootstrap::LayoutOf(config_.data_dir, config_.wal_dir).wal_dir;
    if (!config_.restore_from.empty() && wal::Exists(PosixEnv(), wal_dir).value_or(false))
      KVORUM_LOG(logger_, kWarn, "ignoring --restore-from, because this member already has a WAL",
                 {"wal-dir", wal_dir});
    // Open may wait indefinitely for other members.
    std::optional<StopAtOnce> stop_at_once(std::in_place, [this](int signal) {
      LogSignal(signal);
      logger_.Flush();
    });
    return server::Server::Open(
        config_, {.logger = &logger_,
                  .arguments = std::move(arguments),
                  .client_descriptors = FilesForClients(ProcessKind::kMember, config_.io_threads).value_or(0),
                  .is_reopened = restart_.has_happened(),
                  .resolve = [deadline = SystemClock().Now() + kResolveTimeout](
                                 const std::string& host) { return ResolveHostUntil(host, deadline); },
                  .restore = std::bind_front(&restore::RestoreAtStart, std::cref(config_),
                                             restore::Ports{.env = PosixEnv(), .logger = logger_}),
                  .on_waiting =
                      [this](const std::string& reason) {
                        has_status_ = true;
                        NotifyServiceManager("STATUS=" + reason);
                      },
                  .on_prepared =
                      [&](bool is_restart) {
                        stop_at_once.reset();
                        is_first_start_ = !is_restart;
                        if (has_status_) NotifyServiceManager("STATUS=");
                        WarnOfOpenDirectories(config_, logger_);
                        LogStarting(config_, is_restart, logger_);
                      },
                  .on_removed = AskToStop,
                  .on_corruption = [this](bool can_stop) { Reopen(can_stop); },
                  .on_displaced = [this](bool can_stop) { Reopen(can_stop); },
                  .on_fatal = [this](const absl::Status& failure) { DieOf(failure); }});
  }

  /// Networks come up late, and addresses change. The member moves when two consecutive checks agree.
  void WatchAddress(Executor& thread, std::string seen_before) {
    thread.PostAfter(kAddressInterval, [this, &thread, seen_before = std::move(seen_before)] {
      const std::optional<config::Url> better =
          config::BetterPeerUrl({.environment = {},
                                 .read_file = nullptr,
                                 .default_host = server::DefaultHost,
                                 .is_local = server::IsLocalHost,
                                 .sources_towards = server::SourcesTowards},
                                config_);
      const std::string seen = better ? better->Text() : "";
      const bool serves = serving_.load() != nullptr;
      // A start in the same process does not force again.
      const bool may_be_forcing = config_.force_new_cluster && !restart_.has_happened() && !serves;
      if (seen.empty() || seen != seen_before || may_be_forcing) return WatchAddress(thread, seen);
      KVORUM_LOG(logger_, kWarn, "the route to the other machines has changed; switching to a new peer URL",
                 {"from", config_.initial_advertise_peer_urls.front().Text()}, {"to", seen});
      Reopen(/*can_stop=*/serves);
    });
  }

  int OnFailedStart(const absl::Status& status) {
    if (bootstrap::SpendAfterFailure(server::BootstrapOptions(config_, &logger_, nullptr))) {
      KVORUM_LOG(logger_, kWarn,
                 "this start has spent --force-new-cluster. To force again, delete " +
                     bootstrap::LayoutOf(config_.data_dir, config_.wal_dir).spent_flag);
    }
    if (status == apply::RemovedError()) {
      KVORUM_LOG(logger_, kWarn, "server error", {"error", status});
      KVORUM_LOG(logger_, kWarn, "data-dir used by this member must be removed",
                 {"advice",
                  fmt::format("Delete the data directory only once you know that the cluster is healthy. {}",
                              bootstrap::kAdviceOnRemoval)});
      return ExitAsRemoved();
    }
    if (server::FallsBackToProxy(config_, status)) {
      KVORUM_LOG(logger_, kInfo, "discovery cluster is full, falling back to proxy",
                 {"fallback-proxy", config_.discovery_fallback});
      return RunProxy(config_, logger_);
    }
    if (server::ExplainDiscoveryFailure(config_, status, logger_)) return kExitFailure;
    KVORUM_LOG(logger_, kFatal, "failed to start the member", {"error", Explained(status)});
    return HasTag(status, StatusTag::kForcedOut) ? ExitAsRemoved() : kExitFailure;
  }

  int Serve(std::unique_ptr<server::Server> server) {
    Watchdog watchdog(server->QuickExecutors(), [&member = server->member()] {
      return std::string(health::WhyNotAlive(member.health().Current()));
    });
    serving_.store(server.get());
    server->Start([this, &watchdog, &member = server->member()] {
      if (is_first_start_) LogConsoleUrl(member);
      NotifyReady();
      watchdog.Start();
      if (repair_thread_) repair_thread_->Stop();
    });
    const int signal = WaitForStopSignal();
    stop_signal_.store(signal);
    const bool removed = server->removed();
    if (!removed && signal != 0) LogSignal(signal);
    const EtcdConversion conversion = EtcdConversionOf(config_, server->member().cluster());
    if (signal != 0 && !server->member().condition().stall.Why().empty()) LimitClose();
    server->Close();
    serving_.store(nullptr);
    if (signal == 0) restart_.Now(logger_);
    server.reset();
    if (!removed && !conversion.version.empty()) LeaveForEtcd(config_, conversion, logger_);
    logger_.Flush();
    if (removed) return ExitAsRemoved();
    DieBySignal(signal);
  }

  void Reopen(bool can_stop) {
    if (!can_stop) RestartUnlessStopping();
    AskToRestart();
    LimitClose();
  }

  /// Closing needs the disk, and exiting without closing is as safe as a crash.
  void LimitClose() {
    std::call_once(close_timer_made_, [this] {
      close_timer_.emplace("close-timer").PostAfter(kCloseTimeout, [this] { RestartUnlessStopping(); });
    });
  }

  [[noreturn]] void RestartUnlessStopping() {
    if (stop_signal_.load() == 0) restart_.Now(logger_);
    logger_.Flush();
    DieBySignal(stop_signal_.load());
  }

  /// No further write may be acknowledged, so the process exits immediately.
  [[noreturn]] void DieOf(const absl::Status& failure) {
    const bool is_forced_out = HasTag(failure, StatusTag::kForcedOut);
    KVORUM_LOG(logger_, kFatal,
               is_forced_out || HasTag(failure, StatusTag::kConflict) ? "history conflict"
               : HasTag(failure, StatusTag::kMismatch)                ? "hash mismatch"
               : absl::IsOutOfRange(failure)                          ? "the data does not fit"
                                                                      : "storage failed",
               {"error", Explained(failure)});
    _exit(is_forced_out ? ExitAsRemoved() : kExitFailure);
  }

  std::string Explained(const absl::Status& error) const {
    return server::WithNoteOnFlags(config_, std::string(error.message()));
  }

  void LogConsoleUrl(const member::Member& member) {
    const std::string url = ConsoleUrl(config_, member.auth().enabled());
    if (!url.empty()) KVORUM_LOG(logger_, kInfo, "serving the web console", {"url", url});
  }

  void LogSignal(int signal) {
    KVORUM_LOG(logger_, kInfo, "received signal; shutting down", {"signal", SignalName(signal)});
  }

  const config::Config& config_;
  JsonLogger& logger_;
  const Restart& restart_;
  std::atomic<int> stop_signal_{0};
  std::atomic<server::Server*> serving_{nullptr};
  bool is_first_start_ = false;
  bool has_status_ = false;  // with the service manager
  // The service manager considers the member running, and expects keep-alives during the repair.
  std::optional<Watchdog> repair_watchdog_;
  std::optional<ThreadExecutor> repair_thread_;
  std::once_flag close_timer_made_;
  std::optional<ThreadExecutor> close_timer_;  // a separate thread, because the member's threads may hang
  std::optional<ThreadExecutor> address_thread_;
};

}  // namespace

int RunMember(const config::Config& config, JsonLogger& logger, std::vector<std::string> arguments,
              const Restart& restart) {
  return MemberProcess(config, logger, restart).Run(std::move(arguments));
}

}  // namespace kvorum::cmd
