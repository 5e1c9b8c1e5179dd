#include "cmd/kvorumctl/endpoints.h"

#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::ctl {

absl::StatusOr<std::vector<std::string>> EndpointsOf(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  if (!session.IsOn("cluster")) return settings->cluster.endpoints;
  const auto response = session.Read<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList",
                                                                       etcdserverpb::MemberListRequest());
  if (!response.ok()) {
    return cli::ExitWith(
        cli::kExitError,
        fmt::format("failed to fetch endpoints from etcd cluster member list: {}", response.status()));
  }
  std::vector<std::string> endpoints;
  for (const etcdserverpb::Member& member : response->members()) {
    endpoints.append_range(member.clienturls());
  }
  return endpoints;
}

absl::StatusOr<etcdserverpb::StatusResponse> StatusOf(Session& session, const std::string& endpoint) {
  KVORUM_ASSIGN_OR_RETURN(const auto connection, session.ConnectTo(endpoint));
  return connection->ReadStatus();
}

}  // namespace kvorum::ctl
