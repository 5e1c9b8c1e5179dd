#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/http_call.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "proto/console.pb.h"

namespace kvorum::ctl {
namespace {

constexpr std::chrono::seconds kInitTimeout(30);

/// What the first endpoint waits for before it serves; empty if that is not the trouble.
std::string Excuse(const cli::Settings& settings) {
  const absl::StatusOr<http::ClientResponse> response = CallHttp(settings, "GET", "/health");
  if (!response.ok() || response->status != 503 || response->body.starts_with('{')) return "";
  return std::string(absl::StripAsciiWhitespace(response->body));
}

class ClusterView {
 public:
  struct Line {
    const etcdserverpb::Member& member;
    const kvorumpb::MemberReport& report;
  };

  absl::Status Read(Session& session) {
    auto reports = session.Read<kvorumpb::MembersResponse>("/kvorumpb.Console/Members", NoMeasurements());
    if (absl::StrContains(reports.status().message(), "unknown service"))
      return cli::ExitWith(cli::kExitError,
                           "this member is etcd: ask one of Kvorum, or use `endpoint status`");
    KVORUM_ASSIGN_OR_RETURN(reports_, std::move(reports));
    KVORUM_ASSIGN_OR_RETURN(
        list_, session.Read<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList",
                                                              etcdserverpb::MemberListRequest()));
    for (const kvorumpb::MemberReport& report : reports_.members()) {
      if (report.leader() == report.id() && (leader_ == nullptr || report.term() > leader_->term()))
        leader_ = &report;
    }
    return absl::OkStatus();
  }

  std::vector<Line> lines() const {
    std::vector<Line> lines;
    for (const etcdserverpb::Member& member : list_.members()) {
      const auto report = std::ranges::find(reports_.members(), member.id(), &kvorumpb::MemberReport::id);
      if (report != reports_.members().end()) lines.push_back({member, *report});
    }
    return lines;
  }

  bool works() const {
    const auto knows_leader = [](const kvorumpb::MemberReport& one) { return one.leader() != 0; };
    return reports_.failure_tolerance() >= 0 && std::ranges::any_of(reports_.members(), knows_leader);
  }

  std::string Sentence() const {
    const int tolerance = reports_.failure_tolerance();
    if (tolerance < 0)
      return "The cluster has lost its majority. Bring members back; only a person can do more (`kvorumctl "
             "doctor`).";
    if (!works()) return "The cluster has no leader.";
    const std::vector<std::string> doing = Activities();
    return fmt::format("The cluster can take {} failure{}{}{}.",
                       tolerance == 0 ? "no" : fmt::to_string(tolerance), tolerance > 1 ? "s" : "",
                       doing.empty() ? "" : "; ", fmt::join(doing, "; "));
  }

  std::vector<std::string> Activities() const {
    std::vector<std::string> doing;
    if (reports_.is_paused()) doing.emplace_back("automatic steps are paused");
    if (leader_ != nullptr)
      doing.insert(doing.end(), leader_->activities().begin(), leader_->activities().end());
    if (!doing.empty() || !reports_.runs_itself()) return doing;
    // A new leader has not looked at the members yet.
    const auto is_well = [](const kvorumpb::MemberReport& one) { return StateOf(one) == "well"; };
    doing.emplace_back(std::ranges::all_of(reports_.members(), is_well)
                           ? "it runs itself, and has nothing to do"
                           : "it runs itself");
    return doing;
  }

  std::string RoleOf(const Line& line) const {
    if (&line.report == leader_) return "leader";
    if (!line.member.islearner())
      return line.report.has_profile() && line.report.profile().leader_priority() == 0 ? "arbiter" : "voter";
    return line.report.profile().is_replica() ? "replica" : reports_.runs_itself() ? "standby" : "learner";
  }

  static std::string StateOf(const kvorumpb::MemberReport& report) {
    if (!report.answers()) return "silent";
    if (!report.stall().why().empty()) return "stalled";
    if (report.log().is_refilling()) return "being repaired";
    return report.is_starting() ? "catching up" : "well";
  }

  cli::JsonObject JsonOf(const Line& line) const {
    cli::JsonObject object;
    object.Text("name", line.member.name())
        .Text("id", fmt::format("{:x}", line.member.id()))
        .Text("role", RoleOf(line));
    object.Text("zone", line.report.profile().zone())
        .Text("state", StateOf(line.report))
        .Add("may_stop", line.report.may_stop());
    return object;
  }

  const kvorumpb::MembersResponse& reports() const { return reports_; }

 private:
  static kvorumpb::MembersRequest NoMeasurements() {
    kvorumpb::MembersRequest request;
    request.set_since_unix_seconds(int64_t{1} << 60);
    return request;
  }

  kvorumpb::MembersResponse reports_;
  etcdserverpb::MemberListResponse list_;
  const kvorumpb::MemberReport* leader_ = nullptr;
};

absl::Status ShowCluster(Session& session, const ClusterView& view) {
  Rows rows;
  std::vector<std::string> members;
  for (const ClusterView::Line& line : view.lines()) {
    rows.push_back({line.member.name(), fmt::format("{:x}", line.member.id()), view.RoleOf(line),
                    line.report.profile().zone(), ClusterView::StateOf(line.report),
                    line.report.may_stop() ? "yes" : "no"});
    members.push_back(view.JsonOf(line).text());
  }
  std::ranges::sort(rows);
  std::string table = Table({"name", "id", "role", "zone", "state", "may stop"}, std::move(rows));
  if (table.ends_with('\n')) table.pop_back();
  session.Say(cli::Shown(view.Sentence()) + "\n" + table,
              cli::JsonObject()
                  .Text("summary", view.Sentence())
                  .Add("failure_tolerance", view.reports().failure_tolerance())
                  .Add("runs_itself", view.reports().runs_itself())
                  .Add("paused", view.reports().is_paused())
                  .Raw("members", fmt::format("[{}]", fmt::join(members, ","))));
  return view.works() ? absl::OkStatus() : cli::ExitWith(cli::kExitError, "");
}

/// While a machine is being replaced, two members have its name.
absl::Status ShowMember(Session& session, const ClusterView& view, const std::string& name) {
  std::optional<bool> may_stop;
  for (const ClusterView::Line& line : view.lines()) {
    if (line.member.name() == name || fmt::format("{:x}", line.member.id()) == absl::AsciiStrToLower(name))
      may_stop = may_stop.value_or(true) && line.report.may_stop();
  }
  if (!may_stop) return BadArguments(fmt::format("there is no member {}", Quoted(name)));
  session.Say(
      cli::Shown(fmt::format("{} {}. {}", name, *may_stop ? "may be stopped now" : "must not be stopped now",
                             view.Sentence())),
      cli::JsonObject().Text("member", name).Add("may_stop", *may_stop).Text("summary", view.Sentence()));
  return *may_stop ? absl::OkStatus() : cli::ExitWith(cli::kExitError, "");
}

absl::Status ShowStatus(Session& session) {
  if (session.words().size() > 1) return BadArguments("status takes one member, or none");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  if (const std::string excuse = settings->cluster.endpoints.size() == 1 ? Excuse(*settings) : "";
      !excuse.empty())
    return cli::ExitWith(cli::kExitError,
                         fmt::format("{} does not serve yet: {}", settings->cluster.endpoints[0], excuse));
  ClusterView view;
  if (absl::Status read = view.Read(session); !read.ok()) {
    // Nobody can log in without a majority.
    const absl::StatusOr<http::ClientResponse> health = CallHttp(*settings, "GET", "/health");
    if (!health.ok() || !absl::StrContains(health->body, "NO LEADER")) return read;
    return cli::ExitWith(cli::kExitError,
                         fmt::format("{} has no leader: the cluster may have lost its majority ({})",
                                     settings->cluster.endpoints[0], std::string(read.message())));
  }
  return session.words().empty() ? ShowCluster(session, view) : ShowMember(session, view, session.words()[0]);
}

absl::Status InitCluster(Session& session) {
  if (!session.words().empty()) return BadArguments("init takes no arguments");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  const MonotonicTime end =
      SystemClock().Now() + (settings->command_timeout_given ? settings->command_timeout : kInitTimeout);
  for (bool was_asked = false;; cli::Pause(std::chrono::milliseconds(100))) {
    const absl::StatusOr<http::ClientResponse> asked = CallHttp(*settings, "POST", "/kvorum/init");
    const bool waits = asked.ok() && asked->status == 202;
    was_asked = was_asked || waits;
    const absl::StatusOr<http::ClientResponse> health =
        asked.ok() && !waits ? CallHttp(*settings, "GET", "/readyz") : asked;
    if (health.ok() && health->status == 200) {
      session.Say(was_asked ? "The cluster runs" : "The cluster exists already",
                  cli::JsonObject().Add("existed", !was_asked));
      return absl::OkStatus();
    }
    if (SystemClock().Now() < end) continue;
    const std::string why = !health.ok() ? std::string(health.status().message())
                            : waits      ? Excuse(*settings)
                                         : "it is in a cluster, but not ready";
    return cli::ExitWith(cli::kExitError,
                         fmt::format("{} does not serve: {}", settings->cluster.endpoints[0], why));
  }
}

absl::Status SetPaused(Session& session, bool is_paused) {
  if (!session.words().empty()) return BadArguments("this command takes no arguments");
  kvorumpb::PauseRequest request;
  request.set_pause(is_paused);
  // It can be repeated like a read.
  KVORUM_RETURN_IF_ERROR(session.Read<kvorumpb::PauseResponse>("/kvorumpb.Console/Pause", request).status());
  session.Say(is_paused ? "Automatic steps are paused" : "Automatic steps go on",
              cli::JsonObject().Add("paused", is_paused));
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> AutopilotCommands() {
  return {{.name = "status",
           .usage = "[MEMBER]",
           .summary = "Says how many failures the cluster can take and what it is doing; fails if MEMBER "
                      "must not be stopped",
           .example = "status m2 && systemctl stop kvorum",
           .group = Group::kCluster,
           .flags = {},
           .output = Output::kTable,
           .run = &ShowStatus},
          {.name = "init",
           .usage = "",
           .summary = "Founds a cluster of the machines that a DNS name in --join gives",
           .example = "init",
           .group = Group::kCluster,
           .flags = {},
           .output = Output::kText,
           .run = &InitCluster},
          {.name = "pause",
           .usage = "",
           .summary = "Stops the steps that the cluster takes by itself",
           .example = "pause",
           .group = Group::kCluster,
           .flags = {},
           .output = Output::kText,
           .run = [](Session& session) { return SetPaused(session, true); }},
          {.name = "resume",
           .usage = "",
           .summary = "Lets the cluster take its steps again",
           .example = "resume",
           .group = Group::kCluster,
           .flags = {},
           .output = Output::kText,
           .run = [](Session& session) { return SetPaused(session, false); }}};
}

}  // namespace kvorum::ctl
