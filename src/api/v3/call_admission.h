#pragma once

#include <atomic>

#include "api/v3/call_metrics.h"
#include "api/v3/gate.h"
#include "api/v3/user_limits.h"
#include "net/admission/client.h"

namespace kvorum::api_v3 {

/// Decides whether a call may start, and which client is charged for the call. Thread-safe.
class CallAdmission {
 public:
  /// All arguments are borrowed. `user_limits` may be null.
  CallAdmission(member::Member* member, const Gate* gate, UserLimits* user_limits, CallMetrics* call_metrics)
      : member_(*member), gate_(*gate), user_limits_(user_limits), metrics_(*call_metrics) {}

  /// Runs the checks that need no request message, as in docs/internals/etcd/v3-api.md, "Order of checks".
  absl::Status Admit(const grpc::CallInfo& info, grpc::MethodKind kind);
  /// Checks that the caller belongs to `audience` and is within the user's rate limit.
  /// Only needed while authentication is enabled.
  absl::Status AdmitUser(const grpc::CallInfo& info, Audience audience, size_t request_bytes) const;
  /// Returns the call's user, or else the connection; null if admission control is off.
  /// REQUIRES: on the call's loop
  admission::Client* ClientOf(const grpc::CallInfo& info) const;

 private:
  /// Whether this member supports the cluster's version.
  bool Capable();

  member::Member& member_;
  const Gate& gate_;
  UserLimits* const user_limits_;
  CallMetrics& metrics_;
  // Caches Capable() as of version change number `capable_at_`. Any thread writes both, the number last.
  std::atomic<bool> capable_{true};
  std::atomic<uint64_t> capable_at_{0};
};

}  // namespace kvorum::api_v3
