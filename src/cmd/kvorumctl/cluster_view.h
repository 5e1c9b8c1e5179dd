#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cmd/kvorumctl/session.h"
#include "node/health/problems.h"

namespace kvorum::ctl {

/// The input of `status`, `doctor` and `endpoint health --cluster`.
struct ClusterView {
  health::ClusterHealth health;
  std::string endpoint;  ///< the source of the view
  /// The best view of each other history that the endpoints have under the same cluster ID.
  std::vector<ClusterView> other_histories{};
};

/// Returns the best view among all endpoints. If that view shows no working cluster, also queries the other
/// members' client URLs. Errors: those of a call to the cluster.
absl::StatusOr<ClusterView> ReadView(Session& session);
/// Describes two of `endpoints` that have one cluster ID, but different histories. Empty if there are
/// none.
std::string FindHistoryConflict(Session& session, const std::vector<std::string>& endpoints);
/// REQUIRES: `view` has other histories
std::string DescribeHistories(const ClusterView& view);
/// Fails if `view` came through a gRPC proxy, which lists itself instead of the members.
absl::Status RefuseProxy(const ClusterView& view);

/// The status that is available without a login, or before a member serves clients.
struct PublicStatus {
  health::Code code = health::Code::kNotChecked;
  bool works = false;
  std::optional<int> failure_tolerance{};
  std::string summary;  ///< "10.0.0.1:2379 has no leader: …"
  std::string advice;
  health::LogReach log{};  ///< the last entry of an endpoint without a leader, to choose the survivor by
  double voters = 0;       ///< of the cluster, if the endpoint is a voter without a leader
};
/// The fallback after ReadView has failed. Returns nullopt for other failures, such as a wrong password.
std::optional<PublicStatus> ReadPublicStatus(const cli::Settings& settings);

/// Why the first endpoint is not serving clients yet; empty if the endpoint gives no reason.
std::string NotServingReason(const cli::Settings& settings);

}  // namespace kvorum::ctl
