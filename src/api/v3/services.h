#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "api/v3/audit.h"
#include "api/v3/call_trace.h"
#include "api/v3/gate.h"
#include "api/v3/user_limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/thread_executor.h"
#include "net/grpc/server.h"
#include "net/http/root_check.h"
#include "node/member/member.h"
#include "proto/history.pb.h"

namespace kvorum::api_v3 {

struct ServicesOptions {
  member::Member* member = nullptr;      ///< borrowed
  Logger* logger = &NullLogger();        ///< borrowed
  metrics::Registry* metrics = nullptr;  ///< borrowed
  size_t max_txn_ops = 128;              ///< --max-txn-ops
  /// --watch-progress-notify-interval; at least 100 ms.
  std::chrono::nanoseconds watch_progress_interval = std::chrono::minutes(10);
  /// --warning-unary-request-duration
  std::chrono::nanoseconds warning_unary_request_duration = std::chrono::milliseconds(300);
  /// --metrics extensive: adds the histogram grpc_server_handling_seconds.
  bool extensive_metrics = false;
  Credentials credentials = {};
  int bcrypt_cost = 10;               ///< of new passwords
  AuditLog* audit = nullptr;          ///< borrowed; null: none
  UserLimits* user_limits = nullptr;  ///< borrowed; null: none
  Tracing* tracing = nullptr;         ///< borrowed; null: none. REQUIRES: stage_times
  /// Borrowed. Null: the stages of writes are not measured.
  const replication::StageTimes* stage_times = nullptr;
  /// Where the cluster's log is kept; empty: nowhere.
  std::string archive;
  /// Answers kvorumpb.History/Archive: `done` gets the response without its header, on any thread. Null
  /// without an archive.
  std::function<void(const kvorumpb::ArchiveRequest&, bool may_decrypt,
                     absl::AnyInvocable<void(absl::StatusOr<std::string>)> done)>
      read_archive = {};
  /// The bcrypt hash of the password of v2's root, while v2's authentication is on. Any thread; may be null.
  std::function<std::optional<std::string>()> v2_root_hash = {};
  bool verifies_certificates = false;  ///< a client over TLS has shown a trusted certificate
  /// Asks the members how they are (kvorumpb.Console/Members): `done` gets MembersResponse without its
  /// header, on any thread. Null: Unimplemented.
  std::function<void(int64_t since_unix_seconds, absl::AnyInvocable<void(std::string body)> done)>
      report_members = {};
  /// Returns the encoded kvorumpb.ShadowRecord. Any thread; null unless the member is a shadow.
  std::function<std::string()> shadow_record = {};
  /// Told when a defragmentation that a client asked for begins, and when it ended. Any thread; may be null.
  std::function<void(bool under_way)> on_defragmentation = {};
  const Clock* clock = &SystemClock();  ///< borrowed; that of the member and the loops
  StartWorker start_worker = &StartThread;
};

/// The services of etcd's v3 API (docs/internals/etcd/v3-api.md): KV, Watch, Lease, Cluster, Maintenance,
/// Auth, as far as the member can serve them; what is not registered is Unimplemented.
///
///     api_v3::Services services(options);
///     grpc::Server server(services.ServerOptions());
///     services.Register(&server);
///
/// Outlives the gRPC server, whose calls use it; the member outlives both. Thread-safe.
class Services {
 public:
  /// REQUIRES: options.member and options.metrics
  explicit Services(const ServicesOptions& options);
  ~Services();

  /// Message limit, the checks before each call (docs/internals/etcd/v3-api.md, "Order of checks") and the
  /// metrics of calls.
  grpc::ServerOptions ServerOptions();
  void Register(grpc::Server* server);
  /// For routes outside of these services: takes a token, a client certificate or, by Basic authentication, a
  /// user's name and password.
  http::RootCheck NewRootCheck(Confirmation confirmation);
  /// For the same routes: the audit log and the rate limits.
  http::OpenPassage NewPassages();
  /// Waits for the ends of long reads, after which nothing of the database is in use. REQUIRES: every call
  /// was ended, and none follows
  void Stop();

  class Core;

 private:
  std::unique_ptr<Core> core_;
};

}  // namespace kvorum::api_v3
