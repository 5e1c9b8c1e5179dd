#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "net/http/handler.h"

namespace kvorum::api_admin {

/// Keeps the pages of other web sites away from a port (docs/internals/etcd/http-endpoints.md, "Host check
/// and CORS"). Thread-safe.
class AccessRules {
 public:
  struct Options {
    std::vector<std::string> cors{};            ///< --cors
    std::vector<std::string> host_whitelist{};  ///< --host-whitelist
    std::vector<std::string> own_hosts{};       ///< of the advertised client URLs
  };
  /// Borrows `logger`.
  AccessRules(Options options, Logger* logger);

  /// Returns false after responding to a request from a foreign origin, or for a foreign host name.
  bool Admit(const http::Request& request, http::ResponseWriter& writer) const;
  /// Adds the CORS headers, if --cors lists the request's origin. Call this before the head is sent.
  void AddCorsHeaders(const http::Request& request, http::ResponseWriter& writer) const;

 private:
  bool IsHostAllowed(const http::Request& request) const;
  /// The entry of --cors that covers the request.
  std::optional<std::string_view> ListedOrigin(const http::Request& request) const;

  Options options_;
  Logger& logger_;
  // The times of the next warnings, so that a page cannot flood the log.
  mutable std::atomic<MonotonicTime> next_host_warning_{MonotonicTime::min()};
  mutable std::atomic<MonotonicTime> next_origin_warning_{MonotonicTime::min()};
};

/// The host of "host:port", "[::1]:2379" or "host".
std::string_view HostOf(std::string_view authority);

}  // namespace kvorum::api_admin
