#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/config/config.h"
#include "base/json_logger.h"
#include "net/http/io/system_loop.h"
#include "server/apis.h"
#include "server/assembly/assembly.h"
#include "server/listeners.h"
#include "server/login.h"
#include "server/peer_ca_removal.h"
#include "server/root_account.h"
#include "server/system_platform.h"
#include "server/vitals_monitor.h"

namespace kvorum::server {

/// What a server needs from the enclosing process. The callbacks run on any thread.
struct Host {
  JsonLogger* logger = nullptr;        ///< borrowed
  std::vector<std::string> arguments;  ///< the command line, for /debug/vars
  int client_descriptors = 0;          ///< how many the clients' connections may take; 0 means any number
  bool is_reopened = false;            ///< see bootstrap::Options
  /// See bootstrap::Options; may be null.
  std::function<absl::StatusOr<std::string>(const std::string& host)> resolve;
  /// For --restore-from: see bootstrap::JoinOptions.
  std::function<absl::Status(const bootstrap::Place&)> restore;
  /// Open waits for other members before a repair. May be null.
  std::function<void(const std::string& reason)> on_waiting;
  /// Open no longer waits for other members, and is about to write. May be null.
  std::function<void(bool is_restart)> on_prepared;
  /// The member was removed from its cluster, so the server should be closed.
  std::function<void()> on_removed;
  /// See Assembly::Owner. The server repairs itself when it is opened again.
  std::function<void(bool can_stop)> on_corruption;
  /// See Assembly::Owner. The server rejoins when it is opened again.
  std::function<void(bool can_stop)> on_displaced;
  /// Storage has failed, so nothing may be acknowledged any more.
  std::function<void(const absl::Status&)> on_fatal;
};

/// A member on the real system, with ports and APIs. After a server is destroyed, the same process can open
/// another on the same directory and ports. Used by one thread.
class Server {
 public:
  /// Binds the ports and checks the configuration and the directory before writing anything. May wait
  /// indefinitely for other members. Borrows `config`. Errors: one line for the operator.
  static absl::StatusOr<std::unique_ptr<Server>> Open(const config::Config& config, Host host);
  /// REQUIRES: Close, if Start was called
  ~Server();

  /// Joins the cluster. `ready` runs on another thread when clients are served.
  void Start(absl::AnyInvocable<void()> ready);
  /// Lets running requests end, and closes everything. Takes under two seconds if nothing is going on.
  void Close();

  /// Reports that a thread has hit corruption in the database, and will never resume. Thread-safe; waits for
  /// the disk.
  void ReportFault(const absl::Status& corruption) {
    assembly_->self_repair().Report(recovery::Repair::Cause::kDatabase, corruption, /*can_stop=*/false);
  }

  member::Member& member() { return assembly_->member(); }
  bool removed() const { return assembly_->removed(); }
  /// The threads that wait for a disk briefly at most.
  std::vector<Executor*> QuickExecutors();

 private:
  Server(const config::Config& config, ProcessTls tls, peer::JoinSecrets secrets, Host host);
  absl::Status OpenParts();
  /// Waits for other machines, where a repair or --join needs them.
  absl::StatusOr<bootstrap::Prepared> Prepare(const bootstrap::Options& options);
  /// Runs once per election timeout, until the member is ready. After several rounds without a leader, the
  /// client ports tell operators why the member does not serve.
  void AwaitLeader(int rounds_without);
  /// Delays the first start of a single member. If that member was the first of a grown cluster, and has lost
  /// its data, the leader stops the member (recovery::YieldsTo) before clients see an empty store.
  void ListenForOldCluster(MonotonicTime since, absl::AnyInvocable<void()> then);
  void WarnOfPeerUrls();
  void LogClosing(std::string_view message) const;

  const config::Config& config_;
  const ProcessTls tls_;
  const peer::JoinSecrets secrets_;
  const Host host_;
  health::MemberHealth waiting_;    // reported to other members before a repair
  bool peer_urls_checked_ = false;  // on the maintenance thread
  std::atomic<bool> is_closing_{false};

  // Each field may use the fields above.
  metrics::Registry metrics_;
  replication::StageTimes stage_times_;
  std::unique_ptr<api_v3::Tracing> tracing_;  // null without tracing
  std::unique_ptr<Joining> joining_;          // null without --join
  http::LoopGroup loops_;
  http::LoopGroup peer_loops_;  // runs Raft and the connections to members, so no client delays a heartbeat
  Listeners listeners_;
  SystemPlatform platform_;
  std::unique_ptr<Assembly> assembly_;
  Login login_;
  std::unique_ptr<RootAccount> root_account_;  // null without --root-password-file
  std::unique_ptr<Apis> apis_;
  std::optional<VitalsMonitor> vitals_;
  std::optional<PeerCaRemoval> peer_ca_removal_;
};

}  // namespace kvorum::server
