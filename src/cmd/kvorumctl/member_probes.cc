#include "cmd/kvorumctl/member_probes.h"

#include <algorithm>
#include <map>

#include "base/status.h"
#include "cmd/kvorumctl/endpoints.h"
#include "fmt/format.h"
#include "proto/console.pb.h"

namespace kvorum::ctl {
namespace {

MemberProbe ProbeMember(Session& session, const etcdserverpb::Member& member, const std::string& endpoint) {
  MemberProbe probe{.member = member, .endpoint = endpoint};
  const auto connection = session.ConnectTo(endpoint);
  if (!connection.ok()) {
    probe.error = cli::OneLineText(connection.status());
    return probe;
  }
  auto status = (*connection)->ReadStatus();
  if (!status.ok()) {
    probe.error = cli::OneLineText(status.status());
    return probe;
  }
  if (status->header().member_id() != member.id()) {
    probe.error = fmt::format("a different member ({:x}) responds at this URL", status->header().member_id());
    probe.is_wrong_member = true;
    return probe;
  }
  probe.status = *std::move(status);
  if (auto metrics = ReadMetrics((*connection)->settings()); metrics.ok())
    probe.metrics = *std::move(metrics);
  kvorumpb::SessionRequest request;
  request.set_serializable(true);
  if (const auto response =
          (*connection)->Read<kvorumpb::SessionResponse>("/kvorumpb.Console/Session", request);
      response.ok()) {
    probe.release = response->version();
    probe.archive_error = response->archive_error();
  }
  probe.clients = (*connection)
                      ->CallRaw<kvorumpb::ClientsResponse>("/kvorumpb.Console/Clients",
                                                           kvorumpb::ClientsRequest(), client::Retry::kYes);
  return probe;
}

double ExtraSecondsOfRead(Session& session, const MemberProbe& probe) {
  constexpr int kReads = 3;
  constexpr std::chrono::seconds kPatience(2);
  if (!probe.error.empty() || probe.member.islearner()) return 0;
  const auto connection = session.ConnectTo(probe.endpoint);
  if (!connection.ok()) return 0;
  // Errors count too: a caller without permission is refused only after the wait.
  const auto time = [&](bool is_serializable, std::chrono::nanoseconds timeout) {
    etcdserverpb::RangeRequest request;
    request.set_key("health");
    request.set_count_only(true);
    request.set_serializable(is_serializable);
    const MonotonicTime start = SystemClock().Now();
    (*connection)
        ->cluster()
        ->Await<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", request, {.timeout = timeout})
        .IgnoreError();
    return SystemClock().Now() - start;
  };
  time(true, kPatience);  // connects, and logs in
  std::chrono::nanoseconds least = kPatience;
  for (int read = 0; read < kReads && least > kSlowRead; ++read) {
    const auto path = time(true, kPatience);
    least = std::min(least, time(false, path + kPatience) - path);
  }
  return std::chrono::duration<double>(least).count();
}

}  // namespace

void TimeReads(Session& session, std::vector<MemberProbe>& probes) {
  const std::vector<double> seconds = CallEach<double>(
      probes, [&session](const MemberProbe& probe) { return ExtraSecondsOfRead(session, probe); });
  for (size_t i = 0; i < probes.size(); ++i) probes[i].read_seconds = seconds[i];
}

std::vector<MemberProbe> ProbeMembers(Session& session, const etcdserverpb::MemberListResponse& list,
                                      const std::string& endpoint) {
  const std::vector<etcdserverpb::Member> members(list.members().begin(), list.members().end());
  return CallEach<MemberProbe>(members, [&](const etcdserverpb::Member& member) {
    if (member.clienturls().empty() && member.id() == list.header().member_id())
      return ProbeMember(session, member, endpoint);  // a shadow
    if (member.clienturls().empty())
      return MemberProbe{.member = member,
                         .endpoint = fmt::format("member {:x}", member.id()),
                         .error = member.name().empty() ? "the member was added but never started"
                                                        : "the member has no client URL"};
    MemberProbe probe = ProbeMember(session, member, member.clienturls(0));
    const bool has_fallback = member.id() == list.header().member_id() && endpoint != probe.endpoint;
    return !probe.error.empty() && has_fallback ? ProbeMember(session, member, endpoint) : probe;
  });
}

absl::StatusOr<std::vector<MemberProbe>> ProbeMembers(Session& session, cli::Connection& connection) {
  KVORUM_ASSIGN_OR_RETURN(const auto list, connection.ListMembers());
  return ProbeMembers(session, list, connection.settings().cluster.endpoints[0]);
}

}  // namespace kvorum::ctl
