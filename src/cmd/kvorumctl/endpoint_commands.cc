#include <ostream>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/clock.h"
#include "base/go_json.h"
#include "base/status.h"
#include "cmd/cli/extra_words.h"
#include "cmd/kvorumctl/cluster_view.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/endpoints.h"
#include "cmd/kvorumctl/go_json.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "node/health/summary.h"

namespace kvorum::ctl {
namespace {

std::string JsonString(std::string_view text) {
  std::string json;
  AppendJsonString(json, text);
  return json;
}

/// `[{"NAME":…},…]`.
template <typename Items, typename Json>
std::string JsonList(const Items& items, Json json) {
  std::string list;
  for (const auto& item : items) list += (list.empty() ? "" : ",") + json(item);
  return list.empty() ? "null" : "[" + list + "]";
}

template <typename Response>
struct Answer {
  std::string endpoint;
  absl::StatusOr<Response> response = absl::UnknownError("");
};

template <typename Response>
std::vector<Answer<Response>> Answered(std::vector<Answer<Response>> answers, std::string_view subject) {
  std::erase_if(answers, [&](const Answer<Response>& answer) {
    if (answer.response.ok()) return false;
    cli::PrintNotice(fmt::format("Failed to get the {} of endpoint {} ({})\n", subject, answer.endpoint,
                                 cli::OneLineText(answer.response.status())));
    return true;
  });
  return answers;
}

/// The results of several endpoints have no protobuf form.
absl::Status ShowEndpoints(Session& session, const Printers& printers) {
  if (session.format() == cli::Format::kProtobuf)
    return cli::ExitWith(cli::kExitBadFeature, "protobuf not supported as output format");
  return session.Show(etcdserverpb::ResponseHeader(), printers);
}

struct Health {
  std::string endpoint;
  std::string took;
  std::string error;
  MemberId answered_by{};
};

/// See health::WhyNoHealthyEndpoint.
std::string HealthErrorOf(const etcdserverpb::StatusResponse& status) {
  const auto found = std::ranges::find_if(
      status.errors(), [](const std::string& error) { return error.starts_with("kvorum: "); });
  return found == status.errors().end() ? "" : *found;
}

/// The result keeps etcdctl's text, so the cause goes to standard error.
std::string ErrorWithNotice(const absl::Status& status) {
  if (const std::string cause = cli::AdviceOf(status); !cause.empty()) cli::PrintNotice(cause + "\n");
  return std::string(status.message());
}

Health HealthOf(Session& session, const std::string& endpoint) {
  Health health{.endpoint = endpoint, .took = {}, .error = {}};
  const auto connection = session.ConnectTo(endpoint);
  if (!connection.ok()) {
    health.error = ErrorWithNotice(connection.status());
    return health;
  }
  const MonotonicTime start = SystemClock().Now();
  const auto status = (*connection)->ReadStatus();
  if (status.ok()) {
    health.error = HealthErrorOf(*status);
    health.answered_by = MemberId(status->header().member_id());
  }
  // The endpoint is unreachable, so the read would time out too.
  if (status.status().message() == "context deadline exceeded")
    health.error = ErrorWithNotice(status.status());
  if (!health.error.empty()) {
    health.took = FormatDuration(SystemClock().Now() - start);
    return health;
  }
  // Any key will do: a linearizable read needs a round of consensus.
  etcdserverpb::RangeRequest request;
  request.set_key("health");
  const MonotonicTime begin = SystemClock().Now();
  const auto range = (*connection)->Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", request);
  health.took = FormatDuration(SystemClock().Now() - begin);
  if (!range.ok() && range.status().message() != "etcdserver: permission denied") {
    health.error = std::string(range.status().message());
    return health;
  }
  const auto alarms = (*connection)->ListAlarms();
  if (!alarms.ok()) {
    health.error = "Unable to fetch the alarm list";
  } else if (!alarms->alarms().empty()) {
    health.error = "Active Alarm(s): ";
    for (const auto& alarm : alarms->alarms())
      health.error += etcdserverpb::AlarmType_Name(alarm.alarm()) + " ";
  }
  return health;
}

/// A different member may respond at the URL, or a member may serve reads without acknowledging entries.
absl::Status CompareWithView(Session& session, std::vector<Health>& all) {
  KVORUM_ASSIGN_OR_RETURN(const ClusterView view, ReadView(session));
  // Members with the same URL are in the same order in both lists.
  auto line = all.begin();
  for (const health::MemberHealth& member : view.health.members) {
    for (const std::string& url : member.client_urls) {
      const auto found = std::ranges::find(line, all.end(), url, &Health::endpoint);
      if (found == all.end()) continue;
      line = std::next(found);
      // etcd has no cluster view that could overrule a successful check.
      const bool is_known = member.progress || found->answered_by != member.id;
      if (found->error.empty() && is_known && !view.health.IsHealthy(member))
        found->error =
            fmt::format("{} is {}", member.label(), health::Describe(health::StateOf(view.health, member)));
    }
  }
  return absl::OkStatus();
}

/// Each side of a split brain passes the check of a single endpoint.
void CompareHistories(Session& session, std::vector<Health>& all) {
  std::vector<std::string> healthy;
  for (const Health& health : all) {
    if (health.error.empty()) healthy.push_back(health.endpoint);
  }
  if (healthy.size() < 2) return;
  const std::string conflict = FindHistoryConflict(session, healthy);
  for (Health& health : all) {
    if (health.error.empty()) health.error = conflict;
  }
}

absl::Status ShowHealth(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, EndpointsOf(session));
  std::vector<Health> all =
      CallEach<Health>(endpoints, [&](const std::string& endpoint) { return HealthOf(session, endpoint); });
  CompareHistories(session, all);
  if (session.IsOn("cluster") && std::ranges::any_of(all, &std::string::empty, &Health::error))
    KVORUM_RETURN_IF_ERROR(CompareWithView(session, all));
  const auto simple = [&] {
    for (const Health& health : all) {
      if (health.error.empty()) {
        fmt::print(session.out, "{} is healthy: successfully committed proposal: took = {}\n",
                   cli::Shown(health.endpoint), health.took);
      } else {
        cli::PrintNotice(
            fmt::format("{} is unhealthy: failed to commit proposal: {}\n", health.endpoint, health.error));
      }
    }
  };
  const auto fields = [&] {
    for (const Health& health : all) {
      fmt::print(session.out, "\"Endpoint\" : {}\n\"Health\" : {}\n\"Took\" : {}\n\"Error\" : {}\n\n",
                 Quoted(health.endpoint), health.error.empty(), health.took, cli::Shown(health.error));
    }
  };
  const auto table = [&] {
    Rows rows;
    for (const Health& health : all) {
      rows.push_back({health.endpoint, health.error.empty() ? "true" : "false", health.took, health.error});
    }
    return Table({"endpoint", "health", "took", "error"}, rows);
  };
  const auto json = [&] {
    return JsonList(all, [](const Health& health) {
      return fmt::format("{{\"endpoint\":{},\"health\":{},\"took\":\"{}\"{}}}", JsonString(health.endpoint),
                         health.error.empty(), health.took,
                         health.error.empty() ? "" : ",\"error\":" + JsonString(health.error));
    });
  };
  KVORUM_RETURN_IF_ERROR(
      ShowEndpoints(session, {.simple = simple, .fields = fields, .table = table, .json = json}));
  for (const Health& health : all) {
    if (!health.error.empty()) return cli::ExitWith(cli::kExitError, "unhealthy cluster");
  }
  return absl::OkStatus();
}

std::vector<std::string> StatusRow(const std::string& endpoint, const etcdserverpb::StatusResponse& status) {
  const int64_t used = status.dbsize() == 0 ? 100 : status.dbsizeinuse() * 100 / status.dbsize();
  const auto size = [](int64_t bytes) { return cli::HumanBytes(static_cast<uint64_t>(bytes)); };
  const auto truth = [](bool value) { return std::string(value ? "true" : "false"); };
  return {endpoint,
          fmt::format("{:x}", status.header().member_id()),
          status.version(),
          status.storageversion(),
          size(status.dbsize()),
          size(status.dbsizeinuse()),
          fmt::format("{}%", 100 - used),
          size(status.dbsizequota()),
          truth(status.leader() == status.header().member_id()),
          truth(status.islearner()),
          std::to_string(status.raftterm()),
          std::to_string(status.raftindex()),
          std::to_string(status.raftappliedindex()),
          absl::StrJoin(status.errors(), ", "),
          status.downgradeinfo().targetversion(),
          truth(status.downgradeinfo().enabled())};
}

void PrintStatusFields(Session& session, const std::string& endpoint,
                       const etcdserverpb::StatusResponse& status) {
  session.PrintFields(status.header());
  fmt::print(
      session.out,
      "\"Version\" : {}\n\"StorageVersion\" : {}\n\"DBSize\" : {}\n\"DBSizeInUse\" : {}\n\"DBSizeQuota\" : "
      "{}\n"
      "\"Leader\" : {}\n\"IsLearner\" : {}\n\"RaftIndex\" : {}\n\"RaftAppliedIndex\" : {}\n"
      "\"Errors\" : [{}]\n\"Endpoint\" : {}\n\"DowngradeTargetVersion\" : {}\n\"DowngradeEnabled\" : {}\n\n",
      Quoted(status.version()), Quoted(status.storageversion()), status.dbsize(), status.dbsizeinuse(),
      status.dbsizequota(), status.leader(), status.islearner(), status.raftindex(),
      status.raftappliedindex(), cli::Shown(absl::StrJoin(status.errors(), " ")), Quoted(endpoint),
      Quoted(status.downgradeinfo().targetversion()), status.downgradeinfo().enabled());
}

absl::Status ShowStatus(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  using StatusAnswer = Answer<etcdserverpb::StatusResponse>;
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, EndpointsOf(session));
  const std::vector<StatusAnswer> all = Answered(
      CallEach<StatusAnswer>(
          endpoints,
          [&](const std::string& endpoint) { return StatusAnswer{endpoint, StatusOf(session, endpoint)}; }),
      "status");
  Rows rows;
  for (const StatusAnswer& answer : all) rows.push_back(StatusRow(answer.endpoint, *answer.response));
  const auto fields = [&] {
    for (const StatusAnswer& answer : all) PrintStatusFields(session, answer.endpoint, *answer.response);
  };
  const auto table = [&] {
    return Table({"endpoint", "ID", "version", "storage version", "db size", "in use",
                  "percentage not in use", "quota", "is leader", "is learner", "raft term", "raft index",
                  "raft applied index", "errors", "downgrade target version", "downgrade enabled"},
                 rows);
  };
  const auto json = [&] {
    return JsonList(all, [](const StatusAnswer& answer) {
      return fmt::format("{{\"Endpoint\":{},\"Status\":{}}}", JsonString(answer.endpoint),
                         GoJson(*answer.response));
    });
  };
  KVORUM_RETURN_IF_ERROR(ShowEndpoints(
      session,
      {.simple = [&] { session.out << Lines(rows); }, .fields = fields, .table = table, .json = json}));
  return all.size() == endpoints.size() ? absl::OkStatus() : cli::ExitWith(cli::kExitError, "");
}

absl::Status ShowHash(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  using HashAnswer = Answer<etcdserverpb::HashKVResponse>;
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, IntegerOf(session.arguments(), "rev"));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, EndpointsOf(session));
  etcdserverpb::HashKVRequest request;
  request.set_revision(revision);
  absl::Status failure;
  std::vector<HashAnswer> answers =
      CallEach<HashAnswer>(endpoints, [&](const std::string& endpoint) -> HashAnswer {
        const auto connection = session.ConnectTo(endpoint);
        if (!connection.ok()) return {endpoint, connection.status()};
        return {
            endpoint,
            (*connection)->Read<etcdserverpb::HashKVResponse>("/etcdserverpb.Maintenance/HashKV", request)};
      });
  for (const HashAnswer& answer : answers) {
    if (!answer.response.ok()) failure = answer.response.status();
  }
  const std::vector<HashAnswer> all = Answered(std::move(answers), "hash");
  Rows rows;
  for (const HashAnswer& answer : all) {
    rows.push_back({answer.endpoint, std::to_string(answer.response->hash()),
                    std::to_string(answer.response->hash_revision())});
  }
  const auto fields = [&] {
    for (const HashAnswer& answer : all) {
      session.PrintFields(answer.response->header());
      fmt::print(session.out, "\"Endpoint\" : {}\n\"Hash\" : {}\n\"HashRevision\" : {}\n\n",
                 Quoted(answer.endpoint), answer.response->hash(), answer.response->hash_revision());
    }
  };
  const auto json = [&] {
    return JsonList(all, [](const HashAnswer& answer) {
      return fmt::format("{{\"Endpoint\":{},\"HashKV\":{}}}", JsonString(answer.endpoint),
                         GoJson(*answer.response));
    });
  };
  KVORUM_RETURN_IF_ERROR(
      ShowEndpoints(session, {.simple = [&] { session.out << Lines(rows); },
                              .fields = fields,
                              .table = [&] { return Table({"endpoint", "hash", "hash_revision"}, rows); },
                              .json = json}));
  return failure;
}

}  // namespace

std::vector<Command> EndpointCommands() {
  return {
      {.name = "endpoint health",
       .usage = "",
       .summary = "Checks each member with a request that needs consensus",
       .example = "endpoint health --cluster",
       .group = Group::kCluster,
       .flags = {kAllOfCluster},
       .run = &ShowHealth},
      {.name = "endpoint status",
       .usage = "",
       .summary = "Shows the version, database size, leader and Raft index of each member",
       .example = "endpoint status --cluster -w table",
       .group = Group::kCluster,
       .flags = {kAllOfCluster},
       .run = &ShowStatus},
      {.name = "endpoint hashkv",
       .usage = "",
       .summary = "Shows a hash of the keys on each member; it should be the same on all",
       .example = "endpoint hashkv --cluster",
       .group = Group::kCluster,
       .flags = {kAllOfCluster, {"rev", "0", "Hash the keys up to this revision"}},
       .run = &ShowHash},
  };
}

}  // namespace kvorum::ctl
