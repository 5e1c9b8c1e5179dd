#include "base/status.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/metrics.h"
#include "cmd/kvorumctl/shadow_report.h"
#include "fmt/format.h"
#include "node/health/report_format.h"

namespace kvorum::ctl {
namespace {

/// Session needs no login, and waits for a linearizable read.
bool IsFollowing(cli::Connection& connection) {
  return connection
      .CallRaw<kvorumpb::SessionResponse>("/kvorumpb.Console/Session", kvorumpb::SessionRequest(),
                                          client::Retry::kYes)
      .ok();
}

absl::StatusOr<ShadowFacts> ReadFacts(cli::Connection& connection) {
  const std::string& endpoint = connection.settings().cluster.endpoints[0];
  const auto evidence = connection.CallRaw<kvorumpb::EvidenceResponse>(
      "/kvorumpb.Shadow/Evidence", kvorumpb::EvidenceRequest(), client::Retry::kYes);
  if (absl::IsUnimplemented(evidence.status()) || absl::IsFailedPrecondition(evidence.status())) {
    return cli::ExitWith(cli::kExitError, fmt::format("{} is not a shadow", endpoint),
                         "Pass the URL from the shadow's listen-client-urls in --endpoints.");
  }
  if (!evidence.ok()) return connection.Explain(evidence.status());
  kvorumpb::MembersRequest members_request;
  members_request.set_since_unix_seconds(health::kEndOfTime);
  KVORUM_ASSIGN_OR_RETURN(const auto members, connection.Read<kvorumpb::MembersResponse>(
                                                  "/kvorumpb.Console/Members", members_request));
  KVORUM_ASSIGN_OR_RETURN(const auto list, connection.ListMembers());
  kvorumpb::SessionRequest session_request;
  session_request.set_serializable(true);
  KVORUM_ASSIGN_OR_RETURN(const auto session, connection.Read<kvorumpb::SessionResponse>(
                                                  "/kvorumpb.Console/Session", session_request));
  ShadowFacts facts{.record = evidence->record(),
                    .health = health::DecodeView(members, list),
                    .endpoint = endpoint,
                    .has_authentication = session.authentication()};
  if (const absl::StatusOr<Metrics> metrics = ReadMetrics(connection.settings()); metrics.ok())
    facts.memory_bytes = static_cast<int64_t>(metrics->Sum("process_resident_memory_bytes"));
  facts.is_following = IsFollowing(connection);
  return facts;
}

/// A login needs a linearizable read, and so times out on a shadow that is stuck. The metrics need no login.
absl::Status ExplainFailedLogin(cli::Settings settings, const absl::Status& error) {
  settings.cluster.user.clear();
  const absl::StatusOr<Metrics> metrics = ReadMetrics(settings);
  if (!metrics.ok() || !metrics->Has("kvorum_shadow_comparisons_total")) return error;
  const auto anonymous = cli::Connection::Open(settings);
  if (!anonymous.ok() || IsFollowing(**anonymous)) return error;
  return cli::ExitWith(
      cli::kExitError, std::string(kNotFollowing),
      fmt::format(
          "The full report needs a login, which such a shadow cannot confirm. Its metrics count {:.0f} "
          "comparisons and {:.0f} differences.",
          metrics->Sum("kvorum_shadow_comparisons_total"), metrics->Sum("kvorum_shadow_differences_total")));
}

absl::Status Report(Session& session) {
  if (!session.words().empty()) return BadArguments("shadow report takes no arguments");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  if (settings->cluster.endpoints.size() != 1)
    return BadArguments("shadow report needs exactly one endpoint: the shadow's own client URL");
  const absl::StatusOr<cli::Connection*> connection = session.Connect();
  if (!connection.ok()) return ExplainFailedLogin(*settings, connection.status());
  KVORUM_ASSIGN_OR_RETURN(const ShadowFacts facts, ReadFacts(**connection));
  if (session.json()) {
    session.PrintJson(ShadowReportJson(facts));
  } else {
    session.out << ShadowReportText(facts);
  }
  return facts.has_passed() ? absl::OkStatus() : cli::ExitWith(cli::kExitError, "");
}

}  // namespace

std::vector<Command> ShadowCommands() {
  return {{.name = "shadow report",
           .usage = "",
           .summary =
               "Shows a shadow's evidence; exits with 0 only if it keeps up and no comparison has differed",
           .example = "shadow report --endpoints 10.0.0.9:2379",
           .group = Group::kCluster,
           .output = Output::kTable,
           .run = &Report}};
}

}  // namespace kvorum::ctl
