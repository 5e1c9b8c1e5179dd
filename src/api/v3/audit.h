#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "api/v3/gate.h"
#include "base/log.h"
#include "net/grpc/server.h"

namespace kvorum::api_v3 {

/// Logs a line for each call, with the user, address, request and outcome. Never logs the values of keys,
/// passwords or tokens. Thread-safe.
class AuditLog {
 public:
  enum class Scope : uint8_t {
    kChanges,  ///< changes, logins, and calls that failed authentication or authorization
    kAll,      ///< reads and watches, too
  };
  /// `logger` is borrowed, and used only for the audit log.
  AuditLog(Logger* logger, Scope scope) : logger_(*logger), scope_(scope) {}

  /// `user` is empty for an anonymous caller. `revision` is logged only for a change that succeeded.
  void Record(const grpc::CallInfo& info, std::string_view user, std::string_view request,
              const absl::Status& status, int64_t revision);

  enum class Outcome : uint8_t { kDone, kFailed, kRefused };
  struct Line {
    Outcome outcome = Outcome::kDone;
    std::string_view user;
    std::string_view certificate;
    std::string_view remote;
    std::string_view method;
    std::string request;  ///< without secrets
    int64_t revision = 0;
    std::string_view error;
  };
  /// Whether the scope covers a call. A login counts as a change.
  bool Covers(bool is_change, Outcome outcome) const {
    return scope_ == Scope::kAll || is_change || outcome == Outcome::kRefused;
  }
  void Write(Line line);

 private:
  Logger& logger_;
  const Scope scope_;
};

/// Records the outcome of calls in the audit log, under the caller's user name. Thread-safe.
class Auditor {
 public:
  /// All arguments are borrowed. `log` is null if auditing is off.
  Auditor(AuditLog* log, const Gate* gate, member::Member* member)
      : log_(log), gate_(*gate), member_(*member) {}

  /// `revision` is the response header's. If that has none, the member's current revision is logged.
  void Record(const grpc::CallInfo& info, std::string_view request, const absl::Status& status,
              int64_t revision = 0) const {
    if (log_ == nullptr) return;
    const absl::StatusOr<auth::Identity> caller = gate_.Identify(info);
    log_->Record(info, caller.ok() ? caller->user : "", request, status,
                 revision != 0 ? revision : member_.current_revision());
  }

 private:
  AuditLog* const log_;
  const Gate& gate_;
  member::Member& member_;
};

}  // namespace kvorum::api_v3
