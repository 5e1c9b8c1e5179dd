#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/admin/access.h"
#include "base/log.h"
#include "base/metrics.h"
#include "net/http/handler.h"
#include "net/http/root_check.h"
#include "node/member/member.h"

namespace kvorum::api_admin {

struct HandlerOptions {
  member::Member* member = nullptr;      ///< borrowed
  Logger* logger = &NullLogger();        ///< borrowed
  metrics::Registry* metrics = nullptr;  ///< borrowed
  /// Changes the log level at run time (PUT /config/local/log); empty: that path is 404. Thread-safe.
  std::function<void(LogLevel)> set_log_level;
  http::RootCheck check_root;           ///< who may do that
  http::OpenPassage open_passage = {};  ///< for the change of the log level
  AccessRules::Options access;
  std::vector<std::string> command_line;  ///< for /debug/vars
  /// Answers /v3/… and /v3beta/… (rewritten to /v3/…); null: 404. Borrowed.
  http::Handler* gateway = nullptr;
  /// Answers /console and /console/…; null: 404. Borrowed.
  http::Handler* console = nullptr;
  /// Answers /v2 and /v2/…, also where the path only says so once it is decoded or cleaned; null: 404.
  /// Borrowed.
  http::Handler* v2 = nullptr;
  /// While this is false, `v2` counts as null. Borrowed; null: always true.
  const std::atomic<bool>* serves_v2 = nullptr;
};

// Handlers for plain HTTP requests (docs/internals/etcd/http-endpoints.md). Thread-safe; each outlives the
// http::Server that it answers for, and is outlived by what its options borrow.

/// The client listener: /health, /livez, /readyz, /version, /metrics, /debug/vars, /config/local/log and the
/// gateway, behind the host check and CORS.
std::unique_ptr<http::Handler> NewClientHandler(const HandlerOptions& options);

/// --listen-metrics-urls: /metrics, /health, /livez, /readyz.
std::unique_ptr<http::Handler> NewMetricsHandler(const HandlerOptions& options);

/// The peer listener, as far as it is not of the members' own protocol: /version; the rest is 404.
std::unique_ptr<http::Handler> NewPeerHandler(const HandlerOptions& options);

/// Adds the process_* and os_fd_* metrics, read when the text is made, and those of versions
/// (docs/internals/etcd/metrics.md, "Server" and "Process").
void AddProcessMetrics(metrics::Registry* metrics);

}  // namespace kvorum::api_admin
