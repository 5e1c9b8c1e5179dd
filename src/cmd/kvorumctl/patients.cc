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
  auto status = (*connection)->ReadStatus();
  if (!status.ok()) {
    patient.error = std::string(status.status().message());
    return patient;
  }
  if (status->header().member_id() != member.id()) {
    patient.error =
        fmt::format("a different member ({:x}) responds at this URL", status->header().member_id());
    patient.is_elsewhere = true;
    return patient;
  }
  patient.status = *std::move(status);
  if (auto metrics = ReadMetrics((*connection)->settings()); metrics.ok())
    patient.metrics = *std::move(metrics);
  kvorumpb::SessionRequest request;
  request.set_serializable(true);
  if (const auto told = (*connection)->Read<kvorumpb::SessionResponse>("/kvorumpb.Console/Session", request);
      told.ok()) {
    patient.release = told->version();
    patient.archive_error = told->archive_error();
  }
  patient.clients = (*connection)
                        ->CallRaw<kvorumpb::ClientsResponse>(
                            "/kvorumpb.Console/Clients", kvorumpb::ClientsRequest(), client::Repeat::kYes);
  return patient;
}

}  // namespace

std::vector<Patient> LookAtAll(Session& session, const etcdserverpb::MemberListResponse& list,
                               const std::string& endpoint) {
  const std::vector<etcdserverpb::Member> members(list.members().begin(), list.members().end());
  return AskEach<Patient>(members, [&](const etcdserverpb::Member& member) {
    if (member.clienturls().empty())
      return Patient{.member = member,
                     .endpoint = fmt::format("member {:x}", member.id()),
                     .error = "the member was added but never started"};
    Patient patient = LookAt(session, member, member.clienturls(0));
    const bool has_other_way = member.id() == list.header().member_id() && endpoint != patient.endpoint;
    return !patient.error.empty() && has_other_way ? LookAt(session, member, endpoint) : patient;
  });
}

absl::StatusOr<std::vector<Patient>> LookAtAll(Session& session, cli::Connection& connection) {
  KVORUM_ASSIGN_OR_RETURN(const auto list, connection.ListMembers());
  return LookAtAll(session, list, connection.settings().cluster.endpoints[0]);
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
