#include <algorithm>

#include "absl/strings/ascii.h"
#include "base/config/time_text.h"
#include "base/go_json.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/http_call.h"
#include "cmd/cli/paragraph.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/cluster_view.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/findings.h"
#include "cmd/kvorumctl/member_table.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "node/health/summary.h"
#include "proto/console.pb.h"

namespace kvorum::ctl {
namespace {

constexpr std::chrono::seconds kInitTimeout(30);

using health::ClusterHealth;
using health::MemberHealth;

bool Works(const ClusterHealth& health) { return health.service() == ClusterHealth::Service::kAvailable; }

cli::JsonObject JsonOf(const ClusterHealth& health, const MemberHealth& member) {
  cli::JsonObject object;
  object.Text("name", member.name)
      .Text("id", fmt::format("{:x}", member.id.value()))
      .Text("role", health::RoleOf(health, member));
  object.Text("zone", member.profile().zone)
      .Text("state", health::NameOf(health::StateOf(health, member)))
      .Add("may_stop", health.MayStop(member));
  object.Text("release", health::ReleaseName(member)).Text("detail", health::DetailOf(health, member));
  if (member.report && member.report->disks.free_bytes)
    object.Add("free_disk_bytes", *member.report->disks.free_bytes);
  return object;
}

/// Null unless the observing member reports the start of the history.
const health::Report* HistoryIn(const ClusterHealth& health) {
  const MemberHealth* const own = health.Find(health.local.id);
  return own != nullptr && own->report && (own->report->compact_revision > 0 || own->report->history_from)
             ? &*own->report
             : nullptr;
}

/// The lines below the table.
std::string Remarks(const ClusterHealth& health, const std::vector<Problem>& problems) {
  std::string text;
  const auto add = [&text](const std::string& line) { text += "\n" + cli::Paragraph(line); };
  // The summary already covers these problems.
  constexpr Code kSummarized[] = {Code::kQuorumLost, Code::kNoLeader, Code::kLowTolerance, Code::kPaused,
                                  Code::kHistoryConflict};
  for (const Problem& problem : problems) {
    if (!std::ranges::contains(kSummarized, problem.code))
      add(fmt::format("{}: {}", health::NameOf(problem.severity), problem.what));
  }
  if (const health::Report* const report = HistoryIn(health)) {
    add(fmt::format("History is available from revision {}{}.",
                    std::max<int64_t>(report->compact_revision, 1),
                    report->history_from ? ", " + config::TimeText(*report->history_from) : ""));
  }
  return text;
}

struct Description {
  std::string text;
  cli::JsonObject json;
};

Description DescribeCluster(const ClusterHealth& health) {
  std::vector<std::string> members;
  members.reserve(health.members.size());
  for (const MemberHealth& member : health.members) members.push_back(JsonOf(health, member).text());
  std::string table = MemberTable(health);
  if (table.ends_with('\n')) table.pop_back();
  std::vector<std::string> zones;
  for (const std::string& zone : health.ZonesAtRisk()) AppendJsonString(zones.emplace_back(), zone);
  const std::vector<Problem> problems = health::FindProblems(health);
  cli::JsonObject object;
  object.Text("summary", health::Summary(health))
      .Add("failure_tolerance", health.FailureTolerance())
      .Add("runs_itself", health.runs_itself())
      .Add("paused", health.is_paused())
      .Raw("members", fmt::format("[{}]", fmt::join(members, ",")))
      .Text("service", health::NameOf(health.service()))
      .Raw("zones_at_risk", fmt::format("[{}]", fmt::join(zones, ",")))
      .Raw("problems", ProblemsJson(problems));
  if (const health::Report* const report = HistoryIn(health))
    object.Add("oldest_revision", std::max<int64_t>(report->compact_revision, 1));
  return {.text = cli::Paragraph(health::Summary(health)) + "\n" + table + Remarks(health, problems),
          .json = object};
}

absl::Status ShowCluster(Session& session, const ClusterView& view) {
  Description all = DescribeCluster(view.health);
  if (!view.other_histories.empty()) {
    all.text = fmt::format("{}\n\nThrough {}:\n{}", cli::Paragraph("critical: " + DescribeHistories(view)),
                           cli::Shown(view.endpoint), all.text);
    std::vector<std::string> others;
    for (const ClusterView& other : view.other_histories) {
      Description side = DescribeCluster(other.health);
      all.text += fmt::format("\n\nThrough {}:\n{}", cli::Shown(other.endpoint), side.text);
      others.push_back(side.json.Text("endpoint", other.endpoint).text());
    }
    all.json.Raw("other_histories", fmt::format("[{}]", fmt::join(others, ",")));
  }
  session.PrintResult(all.text, all.json);
  return Works(view.health) && view.other_histories.empty() ? absl::OkStatus()
                                                            : cli::ExitWith(cli::kExitError, "");
}

/// While a machine is being replaced, two members have the same name.
absl::Status ShowMember(Session& session, const ClusterHealth& health, const std::string& name) {
  std::optional<bool> may_stop;
  for (const MemberHealth& member : health.members) {
    if (member.name == name || fmt::format("{:x}", member.id.value()) == absl::AsciiStrToLower(name))
      may_stop = may_stop.value_or(true) && health.MayStop(member);
  }
  if (!may_stop) return BadArguments(fmt::format("there is no member {}", Quoted(name)));
  std::string summary = health::Summary(health);
  if (const MemberHealth* const expired = health.FindExpiredPeer()) {
    summary = fmt::format(
        "The peer certificate of {} or its CA has expired or is no longer trusted, so a restarted member may "
        "not reconnect. {}",
        expired->label(), summary);
  }
  session.PrintResult(
      cli::Paragraph(fmt::format("{} {}. {}", name,
                                 *may_stop ? "may be stopped now" : "must not be stopped now", summary)),
      cli::JsonObject().Text("member", name).Add("may_stop", *may_stop).Text("summary", summary));
  return *may_stop ? absl::OkStatus() : cli::ExitWith(cli::kExitError, "");
}

absl::Status ShowStatus(Session& session) {
  if (session.words().size() > 1) return BadArguments("status takes at most one member");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  const absl::StatusOr<ClusterView> view = ReadView(session);
  if (view.ok()) {
    KVORUM_RETURN_IF_ERROR(RefuseProxy(*view));
    return session.words().empty() ? ShowCluster(session, *view)
                                   : ShowMember(session, view->health, session.words()[0]);
  }
  const std::optional<PublicStatus> public_status = ReadPublicStatus(*settings);
  if (!public_status) return view.status();
  if (!public_status->failure_tolerance || !session.words().empty())
    return cli::ExitWith(cli::kExitError, public_status->summary, public_status->advice);
  const std::string summary = public_status->summary + ". " + public_status->advice;
  session.PrintResult(
      cli::Paragraph(summary),
      cli::JsonObject().Text("summary", summary).Add("failure_tolerance", *public_status->failure_tolerance));
  return absl::OkStatus();
}

absl::Status InitCluster(Session& session) {
  if (!session.words().empty()) return BadArguments("init takes no arguments");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  const MonotonicTime end =
      SystemClock().Now() + (settings->command_timeout_given ? settings->command_timeout : kInitTimeout);
  for (bool was_accepted = false;; cli::Pause(std::chrono::milliseconds(100))) {
    const absl::StatusOr<http::ClientResponse> response = cli::CallHttp(*settings, "POST", "/kvorum/init");
    const bool waits = response.ok() && response->status == 202;
    was_accepted = was_accepted || waits;
    const absl::StatusOr<http::ClientResponse> health =
        response.ok() && !waits ? cli::CallHttp(*settings, "GET", "/readyz") : response;
    if (health.ok() && health->status == 200) {
      session.PrintResult(was_accepted ? "The cluster is running" : "The cluster already exists",
                          cli::JsonObject().Add("existed", !was_accepted));
      return absl::OkStatus();
    }
    if (SystemClock().Now() < end) continue;
    const std::string why = !health.ok() ? std::string(health.status().message())
                            : waits      ? NotServingReason(*settings)
                                         : "the member has joined a cluster, but is not ready";
    return cli::ExitWith(cli::kExitError,
                         fmt::format("{} is not serving clients: {}", settings->cluster.endpoints[0], why));
  }
}

absl::Status SetPaused(Session& session, bool is_paused) {
  if (!session.words().empty()) return BadArguments("this command takes no arguments");
  kvorumpb::PauseRequest request;
  request.set_pause(is_paused);
  // The request is idempotent.
  KVORUM_RETURN_IF_ERROR(session.Read<kvorumpb::PauseResponse>("/kvorumpb.Console/Pause", request).status());
  session.PrintResult(is_paused ? "Autopilot is paused" : "Autopilot is resumed",
                      cli::JsonObject().Add("paused", is_paused));
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> AutopilotCommands() {
  return {{.name = "status",
           .usage = "[MEMBER]",
           .summary = "Shows the members, failure tolerance and autopilot activity; with MEMBER, fails if "
                      "that member must not be stopped",
           .example = "status m2 && systemctl stop kvorum",
           .group = Group::kCluster,
           .output = Output::kTable,
           .run = &ShowStatus},
          {.name = "init",
           .usage = "",
           .summary = "Bootstraps a cluster from the machines that the DNS name in --join resolves to",
           .example = "init",
           .group = Group::kCluster,
           .output = Output::kText,
           .run = &InitCluster},
          {.name = "pause",
           .usage = "",
           .summary = "Pauses autopilot",
           .example = "pause",
           .group = Group::kCluster,
           .output = Output::kText,
           .run = [](Session& session) { return SetPaused(session, true); }},
          {.name = "resume",
           .usage = "",
           .summary = "Resumes autopilot",
           .example = "resume",
           .group = Group::kCluster,
           .output = Output::kText,
           .run = [](Session& session) { return SetPaused(session, false); }}};
}

}  // namespace kvorum::ctl
