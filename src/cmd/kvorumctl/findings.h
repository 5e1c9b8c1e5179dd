#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/kvorumctl/metrics.h"
#include "health/cluster_health.h"
#include "proto/console.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

struct Certificate {
  std::string what;           ///< "the peer certificate"
  std::chrono::seconds left;  ///< negative: it is over
};

/// What is known of a member.
struct Patient {
  etcdserverpb::Member member;
  std::string endpoint;
  std::string error{};        ///< why it does not answer; empty: it does
  bool is_elsewhere = false;  ///< another member answers at its client URL
  etcdserverpb::StatusResponse status{};
  std::optional<Metrics> metrics{};
  std::vector<Certificate> certificates{};
  std::string release{};        ///< of Kvorum; empty for etcd
  std::string archive_error{};  ///< told to administrators only
  /// Errors: PermissionDenied unless an administrator asks; Unimplemented from etcd and older releases.
  absl::StatusOr<kvorumpb::ClientsResponse> clients = absl::UnavailableError("not asked");
};

/// "m1 (http://10.0.0.1:2379)".
std::string NameOf(const Patient& patient);

/// Old versions of keys, where they are most of a database.
struct History {
  int64_t bytes = 0;
  int64_t revision = 0;  ///< the current one
};

enum class Severity : uint8_t { kCritical, kWarning, kNote };

/// Something to be done, in plain words.
struct Finding {
  Severity severity;
  std::string what;
  std::string advice;
};

/// The cluster as it looks from here.
health::ClusterHealth HealthOf(const std::vector<Patient>& patients);

/// What is wrong with a cluster, the worst first. Who is well is taken from `health` alone.
std::vector<Finding> Examine(const health::ClusterHealth& health, const std::vector<Patient>& patients,
                             const std::vector<etcdserverpb::AlarmMember>& alarms,
                             const std::optional<History>& history = std::nullopt);
std::optional<Finding> Examine(const Certificate& certificate, std::string_view whose);

/// Whether it uses most of its quota.
bool IsNearlyFull(const Patient& patient);

}  // namespace kvorum::ctl
