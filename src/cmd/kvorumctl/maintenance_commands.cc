#include <string>

#include "absl/strings/str_join.h"
#include "base/clock.h"
#include "base/status.h"
#include "cmd/cli/extra_words.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/endpoints.h"
#include "cmd/kvorumctl/members.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

using etcdserverpb::DowngradeRequest;

absl::Status ShowAlarms(Session& session, const etcdserverpb::AlarmResponse& response) {
  const auto simple = [&] {
    for (const etcdserverpb::AlarmMember& alarm : response.alarms()) {
      std::vector<std::string> parts;
      if (alarm.memberid() != 0) parts.push_back(fmt::format("memberID:{}", alarm.memberid()));
      if (alarm.alarm() != etcdserverpb::NONE)
        parts.push_back("alarm:" + etcdserverpb::AlarmType_Name(alarm.alarm()));
      session.out << absl::StrJoin(parts, " ") << '\n';
    }
  };
  const auto fields = [&] {
    session.PrintFields(response.header());
    for (const etcdserverpb::AlarmMember& alarm : response.alarms()) {
      session.PrintId("MemberID", alarm.memberid());
      fmt::print(session.out, "\"AlarmType\" : {}\n\n", etcdserverpb::AlarmType_Name(alarm.alarm()));
    }
  };
  return session.Show(response, {.simple = simple, .fields = fields});
}

absl::Status ListAlarms(Session& session) {
  if (!session.words().empty()) return BadArguments("alarm list command accepts no arguments");
  KVORUM_ASSIGN_OR_RETURN(const auto response,
                          session.Read<etcdserverpb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm",
                                                                    etcdserverpb::AlarmRequest()));
  return ShowAlarms(session, response);
}

absl::Status Disarm(Session& session) {
  if (!session.words().empty()) return BadArguments("alarm disarm command accepts no arguments");
  KVORUM_ASSIGN_OR_RETURN(const auto raised,
                          session.Read<etcdserverpb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm",
                                                                    etcdserverpb::AlarmRequest()));
  etcdserverpb::AlarmResponse disarmed;
  for (const etcdserverpb::AlarmMember& alarm : raised.alarms()) {
    etcdserverpb::AlarmRequest request;
    request.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    request.set_memberid(alarm.memberid());
    request.set_alarm(alarm.alarm());
    KVORUM_ASSIGN_OR_RETURN(const auto response, session.Write<etcdserverpb::AlarmResponse>(
                                                     "/etcdserverpb.Maintenance/Alarm", request));
    disarmed.mutable_alarms()->MergeFrom(response.alarms());
  }
  return ShowAlarms(session, disarmed);
}

absl::Status DefragmentMember(Session& session, cli::Connection* connection) {
  // A long timeout is meant for the work, not for a member that is down.
  client::CallOptions brief = connection->OptionsFor(cli::TimeLimit::kCommandTimeout, client::Retry::kYes);
  constexpr std::chrono::seconds kConnectTimeout(10);
  if (session.IsOn("cluster") && connection->settings().command_timeout > kConnectTimeout) {
    brief.timeout = kConnectTimeout;
    const absl::Status reached =
        connection->cluster()
            ->Await<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList",
                                                      etcdserverpb::MemberListRequest(), std::move(brief))
            .status();
    if (absl::IsUnavailable(reached) || absl::IsDeadlineExceeded(reached))
      return connection->Explain(reached);
  }
  return connection
      ->Write<etcdserverpb::DefragmentResponse>("/etcdserverpb.Maintenance/Defragment",
                                                etcdserverpb::DefragmentRequest())
      .status();
}

absl::Status Defragment(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, EndpointsOf(session));
  bool failed = false;
  // One after the other: a member serves nobody meanwhile.
  for (const std::string& endpoint : endpoints) {
    const auto connection = session.ConnectTo(endpoint);
    if (!session.IsOn("cluster")) KVORUM_RETURN_IF_ERROR(connection.status());
    const MonotonicTime begin = SystemClock().Now();
    const absl::Status status =
        connection.ok() ? DefragmentMember(session, connection->get()) : connection.status();
    const std::string took = FormatDuration(SystemClock().Now() - begin);
    if (status.ok()) {
      fmt::print(session.out, "Finished defragmenting etcd member[{}]. took {}\n", cli::Shown(endpoint),
                 took);
      session.out.flush();
    } else {
      failed = true;
      cli::PrintNotice(
          fmt::format("Failed to defragment etcd member[{}]. took {}. ({})\n", endpoint, took, status));
    }
  }
  return failed ? cli::ExitWith(cli::kExitError, "") : absl::OkStatus();
}

absl::Status MoveLeader(Session& session) {
  if (session.words().size() != 1) return BadArguments("move-leader command needs 1 argument");
  KVORUM_ASSIGN_OR_RETURN(const uint64_t target, MemberFrom(session, session.words()[0], "{}"));
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  for (const std::string& endpoint : settings->cluster.endpoints) {
    KVORUM_ASSIGN_OR_RETURN(const auto status, StatusOf(session, endpoint));
    if (status.header().member_id() != status.leader()) continue;
    KVORUM_ASSIGN_OR_RETURN(const auto connection, session.ConnectTo(endpoint));
    etcdserverpb::MoveLeaderRequest request;
    request.set_targetid(target);
    KVORUM_ASSIGN_OR_RETURN(const auto response, connection->Write<etcdserverpb::MoveLeaderResponse>(
                                                     "/etcdserverpb.Maintenance/MoveLeader", request));
    return session.Show(response, {.simple = [&] {
                          fmt::print(session.out, "Leadership transferred from {:x} to {:x}\n",
                                     status.leader(), target);
                        }});
  }
  return BadArguments(
      fmt::format("no leader endpoint given at [{}]", absl::StrJoin(settings->cluster.endpoints, " ")));
}

absl::Status Downgrade(Session& session, DowngradeRequest::DowngradeAction action, std::string_view name) {
  DowngradeRequest request;
  request.set_action(action);
  if (action != DowngradeRequest::CANCEL) {
    if (session.words().empty()) return BadArguments("TARGET_VERSION not provided");
    if (session.words().size() > 1) return BadArguments("too many arguments");
    if (session.words()[0].empty()) return BadArguments("target version not provided");
    request.set_version(session.words()[0]);
  } else {
    KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  }
  KVORUM_ASSIGN_OR_RETURN(const auto response, session.Write<etcdserverpb::DowngradeResponse>(
                                                   "/etcdserverpb.Maintenance/Downgrade", request));
  return session.Show(response, {.simple = [&] {
                        fmt::print(session.out, "Downgrade {} success, cluster version {}\n", name,
                                   response.version());
                      }});
}
}  // namespace

std::vector<Command> MaintenanceCommands() {
  return {
      {.name = "alarm list",
       .usage = "",
       .summary = "Lists the active alarms",
       .example = "alarm list",
       .group = Group::kCluster,
       .run = &ListAlarms},
      {.name = "alarm disarm",
       .usage = "",
       .summary = "Clears all alarms, after you have fixed the cause",
       .example = "alarm disarm",
       .group = Group::kCluster,
       .run = &Disarm},
      {.name = "defrag",
       .usage = "",
       .summary = "Defragments the database to free disk space",
       .example = "defrag --cluster",
       .group = Group::kCluster,
       .flags = {kAllOfCluster},
       .run = &Defragment},
      {.name = "move-leader",
       .usage = "MEMBER",
       .summary = "Transfers leadership to another member; --endpoints must include the current leader",
       .example = "move-leader 8211f1d0f64f3269",
       .group = Group::kCluster,
       .run = &MoveLeader},
      {.name = "downgrade validate",
       .usage = "VERSION",
       .summary = "Checks whether the cluster can be downgraded to a version",
       .example = "downgrade validate 3.6",
       .group = Group::kCluster,
       .run = [](Session& session) { return Downgrade(session, DowngradeRequest::VALIDATE, "validate"); }},
      {.name = "downgrade enable",
       .usage = "VERSION",
       .summary = "Starts a downgrade to a version",
       .example = "downgrade enable 3.6",
       .group = Group::kCluster,
       .run = [](Session& session) { return Downgrade(session, DowngradeRequest::ENABLE, "enable"); }},
      {.name = "downgrade cancel",
       .usage = "",
       .summary = "Cancels a downgrade",
       .example = "downgrade cancel",
       .group = Group::kCluster,
       .run = [](Session& session) { return Downgrade(session, DowngradeRequest::CANCEL, "cancel"); }},
  };
}

}  // namespace kvorum::ctl
