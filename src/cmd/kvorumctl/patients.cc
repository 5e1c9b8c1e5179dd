#include "cmd/kvorumctl/patients.h"

#include <algorithm>
#include <map>

#include "base/status.h"
#include "cmd/kvorumctl/endpoints.h"
#include "fmt/format.h"
#include "proto/console.pb.h"

namespace kvorum::ctl {
namespace {

Patient LookAt(Session& session, const etcdserverpb::Member& member, const std::string& endpoint) {
  Patient patient{.member = member, .endpoint = endpoint};
  const auto connection = session.ConnectTo(endpoint);
  if (!connection.ok()) {
    patient.error = std::string(connection.status().message());
    return patient;
  }
  auto status = (*connection)
                    ->Read<etcdserverpb::StatusResponse>("/etcdserverpb.Maintenance/Status",
                                                         etcdserverpb::StatusRequest());
  if (!status.ok()) {
    patient.error = std::string(status.status().message());
    return patient;
  }
  patient.status = *std::move(status);
  if (auto metrics = ReadMetrics(**connection); metrics.ok()) patient.metrics = *std::move(metrics);
  if (patient.metrics && patient.metrics->Sum("kvorum_archive_failing") > 0) {
    const auto told =
        (*connection)
            ->Read<kvorumpb::SessionResponse>("/kvorumpb.Console/Session", kvorumpb::SessionRequest());
    if (told.ok()) patient.archive_error = told->archive_error();
  }
  return patient;
}

}  // namespace

absl::StatusOr<std::vector<Patient>> LookAtAll(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const auto members,
                          session.Read<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList",
                                                                         etcdserverpb::MemberListRequest()));
  std::map<std::string, etcdserverpb::Member> by_endpoint;
  std::vector<std::string> endpoints;
  for (const etcdserverpb::Member& member : members.members()) {
    const std::string endpoint =
        member.clienturls().empty() ? fmt::format("member {:x}", member.id()) : member.clienturls(0);
    by_endpoint[endpoint] = member;
    endpoints.push_back(endpoint);
  }
  return AskEach<Patient>(endpoints, [&](const std::string& endpoint) {
    const etcdserverpb::Member& member = by_endpoint.at(endpoint);
    if (!member.clienturls().empty()) return LookAt(session, member, endpoint);
    return Patient{.member = member, .endpoint = endpoint, .error = "it was added but never started"};
  });
}

std::string PrefixOf(const std::string& key) {
  const size_t slash = key.find('/', key.starts_with('/') ? 1 : 0);
  return slash == std::string::npos ? key : key.substr(0, slash + 1);
}

Ranking Highest(const std::map<std::string, uint64_t>& counts, size_t most) {
  Ranking ranking(counts.begin(), counts.end());
  std::ranges::stable_sort(ranking, std::greater<>(), &Ranking::value_type::second);
  ranking.resize(std::min(ranking.size(), most));
  return ranking;
}

}  // namespace kvorum::ctl
