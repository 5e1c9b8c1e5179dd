#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/kvorumctl/metrics.h"
#include "node/health/problems.h"
#include "proto/console.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

using health::Code;
using health::Problem;
using health::Severity;

/// The result of querying a member at a client URL.
/// The default of --warning-unary-request-duration.
inline constexpr std::chrono::milliseconds kSlowRead(300);

struct MemberProbe {
  etcdserverpb::Member member;
  std::string endpoint;
  std::string error{};           ///< empty if the member responded
  bool is_wrong_member = false;  ///< another member responds at the client URL
  etcdserverpb::StatusResponse status{};
  std::optional<Metrics> metrics{};
  /// As in health::Vitals, from connecting to a member whose metrics have no certificates.
  std::map<std::string, health::Vitals::Certificate> certificates{};
  std::string release{};        ///< of Kvorum; empty for etcd
  std::string archive_error{};  ///< visible only to administrators
  /// Errors: PermissionDenied unless an administrator asks; Unimplemented from etcd and proxies.
  absl::StatusOr<kvorumpb::ClientsResponse> clients = absl::UnavailableError("not asked");
  double read_seconds = 0;  ///< see TimeReads
};

/// "m1 (http://10.0.0.1:2379)".
std::string NameOf(const MemberProbe& probe);

/// The old versions of keys, in a database that consists mostly of them.
struct History {
  int64_t bytes = 0;
  int64_t revision = 0;  ///< the current one
};

/// The cluster as seen from here, for members that run etcd.
health::ClusterHealth HealthOf(const std::vector<MemberProbe>& probes);

/// Adds to the view what etcd does not report to its peers, and the newest
/// measurements.
void AddUnreported(health::ClusterHealth& health, const std::vector<MemberProbe>& probes);

/// health::FindProblems, plus the problems that only the probes reveal. The most severe first.
std::vector<Problem> Examine(const health::ClusterHealth& health, const std::vector<MemberProbe>& probes);
Problem ProblemOf(const History& history);
std::string ProblemsJson(const std::vector<Problem>& problems);

}  // namespace kvorum::ctl
