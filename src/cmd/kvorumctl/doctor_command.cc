#include <algorithm>
#include <map>

#include "absl/strings/str_join.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/certificate_end.h"
#include "cmd/kvorumctl/cluster_view.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/load_findings.h"
#include "cmd/kvorumctl/member_table.h"
#include "cmd/kvorumctl/open_accounts.h"
#include "cmd/kvorumctl/patients.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "health/summary.h"

namespace kvorum::ctl {
namespace {

/// From the member's metrics. Members of etcd and of earlier releases show theirs only to who connects.
void AddCertificates(Patient* patient) {
  static constexpr std::pair<const char*, const char*> kKinds[] = {{"server", "the certificate"},
                                                                   {"server-ca", "a client CA certificate"},
                                                                   {"peer", "the peer certificate"},
                                                                   {"peer-ca", "a peer CA certificate"}};
  for (const auto& [label, what] : kKinds) {
    const std::string series =
        fmt::format(R"(kvorum_certificate_expiry_timestamp_seconds{{certificate="{}"}})", label);
    const auto end = static_cast<int64_t>(patient->metrics ? patient->metrics->Sum(series) : 0);
    if (end != 0)
      patient->certificates.push_back({what, TimeUntil(std::chrono::sys_seconds(std::chrono::seconds(end)))});
  }
  if (!patient->certificates.empty() || !patient->error.empty()) return;
  const std::string peer = patient->member.peerurls().empty() ? "" : patient->member.peerurls(0);
  for (const auto& [url, what] :
       {std::pair(patient->endpoint, kKinds[0].second), std::pair(peer, kKinds[2].second)}) {
    if (const http::ExpiryTime end = ServerCertificateEnd(url))
      patient->certificates.push_back({what, TimeUntil(*end)});
  }
}

std::vector<Finding> ExamineOwnCertificates(const cli::Settings& settings) {
  const http::Expiry own =
      settings.cluster.tls == nullptr ? http::Expiry() : http::ExpiryOf(*settings.cluster.tls);
  std::vector<Finding> findings;
  for (const auto& [end, what, whose] : {std::tuple(own.certificate, "the certificate", "--cert"),
                                         std::tuple(own.authority, "a CA certificate", "--cacert")}) {
    if (!end) continue;
    if (std::optional<Finding> finding = Examine({what, TimeUntil(*end)}, whose))
      findings.push_back(*std::move(finding));
  }
  return findings;
}

struct KeyCount {
  int64_t keys = 0;
  Ranking most;  ///< empty if there are too many keys to look at
};

absl::StatusOr<KeyCount> CountKeys(cli::Connection& connection) {
  constexpr int64_t kMostListedKeys = 200'000;
  etcdserverpb::RangeRequest range = PrefixRange("");
  range.set_count_only(true);
  range.set_serializable(true);
  KVORUM_ASSIGN_OR_RETURN(const auto all,
                          connection.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range));
  if (all.count() > kMostListedKeys) return KeyCount{all.count(), {}};
  range.set_count_only(false);
  range.set_keys_only(true);
  std::map<std::string, uint64_t> keys;
  KVORUM_RETURN_IF_ERROR(connection.ReadPairs(range).ForEach([&keys](const mvccpb::KeyValue& pair) {
    ++keys[PrefixOf(pair.key())];
    return absl::OkStatus();
  }));
  return KeyCount{all.count(), Highest(keys, 5)};
}

/// Adds up the keys of now, until it is clear that they are what fills the database.
std::optional<History> MeasureHistory(cli::Connection& connection, const std::vector<Patient>& patients) {
  constexpr int64_t kRecordOverhead = 60;
  const auto full = std::ranges::find_if(patients, &IsNearlyFull);
  if (full == patients.end()) return std::nullopt;
  History history{.bytes = full->status.dbsizeinuse(), .revision = full->status.header().revision()};
  etcdserverpb::RangeRequest range = PrefixRange("");
  range.set_serializable(true);
  const absl::Status is_most = connection.ReadPairs(range).ForEach([&](const mvccpb::KeyValue& pair) {
    history.bytes -= static_cast<int64_t>(pair.ByteSizeLong()) + kRecordOverhead;
    // Pages may be half empty.
    return 5 * history.bytes > 3 * full->status.dbsizeinuse() ? absl::OkStatus() : absl::CancelledError("");
  });
  const auto compacted =
      full->metrics ? static_cast<int64_t>(full->metrics->Sum("etcd_debugging_mvcc_compact_revision")) : 0;
  return is_most.ok() && compacted < history.revision ? std::optional(history) : std::nullopt;
}

void PrintFindings(Session& session, const std::vector<Finding>& findings) {
  for (const Finding& finding : findings) {
    static constexpr std::pair<const char*, int> kNames[] = {{"CRITICAL", 31}, {"WARNING", 33}, {"note", 36}};
    const auto& [name, color] = kNames[static_cast<size_t>(finding.severity)];
    const std::string head = cli::IsTerminal(1) ? fmt::format("\x1b[{}m{}\x1b[0m", color, name) : name;
    fmt::print(session.out, "\n{}: {}\n  {}\n", head, cli::Shown(finding.what), cli::Shown(finding.advice));
  }
}

void PrintReport(Session& session, const health::ClusterHealth& health,
                 const absl::StatusOr<KeyCount>& count) {
  // Otherwise the first finding says what is wrong.
  if (health.service() == health::ClusterHealth::Service::kWorks)
    fmt::print(session.out, "The cluster {}.\n", health::DescribeTolerance(health.FailureTolerance()));
  session.out << MemberTable(health);
  if (count.ok()) {
    std::vector<std::string> most;
    for (const auto& [prefix, keys] : count->most)
      most.push_back(fmt::format("{} ({})", cli::ReadableKey(prefix), keys));
    fmt::print(session.out, "{} keys{}{}\n", count->keys,
               most.empty() ? "" : "; most are under: ", absl::StrJoin(most, ", "));
  } else {
    fmt::print(session.out, "failed to count the keys: {}\n",
               cli::Shown(std::string(count.status().message())));
  }
}

cli::JsonObject JsonReport(const std::vector<Patient>& patients, const absl::StatusOr<KeyCount>& count,
                           const std::vector<Finding>& findings) {
  std::vector<std::string> members;
  for (const Patient& patient : patients) {
    cli::JsonObject member;
    member.Text("name", patient.member.name())
        .Text("endpoint", patient.endpoint)
        .Add("answers", patient.error.empty());
    if (patient.error.empty()) {
      member.Text("version", patient.status.version()).Add("database_bytes", patient.status.dbsize());
      member.Add("leader", patient.status.leader() == patient.status.header().member_id());
    }
    members.push_back(member.text());
  }
  std::vector<std::string> found;
  found.reserve(findings.size());
  for (const Finding& finding : findings) {
    static constexpr const char* kSeverities[] = {"critical", "warning", "note"};
    const char* const severity = kSeverities[static_cast<size_t>(finding.severity)];
    found.push_back(cli::JsonObject()
                        .Text("severity", severity)
                        .Text("what", finding.what)
                        .Text("advice", finding.advice)
                        .text());
  }
  cli::JsonObject report;
  report.Raw("members", fmt::format("[{}]", absl::StrJoin(members, ",")));
  if (count.ok()) report.Add("keys", count->keys);
  return report.Raw("findings", fmt::format("[{}]", absl::StrJoin(found, ",")));
}

/// Where there is no view.
absl::Status ShowGlimpse(Session& session, const Glimpse& glimpse) {
  const std::vector<Finding> findings = {
      {glimpse.works ? Severity::kWarning : Severity::kCritical,
       glimpse.what + (glimpse.works ? "; nothing else could be checked" : ""), glimpse.advice}};
  session.json()
      ? session.PrintJson(JsonReport({}, absl::UnavailableError(""), findings).Add("healthy", false).text())
      : PrintFindings(session, findings);
  return cli::ExitWith(cli::kExitError, "");
}

absl::Status Doctor(Session& session) {
  if (!session.words().empty()) return BadArguments("doctor takes no arguments");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  const absl::StatusOr<ClusterView> view = ReadView(session);
  if (!view.ok()) {
    const std::optional<Glimpse> glimpse = ReadGlimpse(*settings);
    return glimpse ? ShowGlimpse(session, *glimpse) : view.status();
  }
  const bool works = view->health.service() == health::ClusterHealth::Service::kWorks;
  KVORUM_ASSIGN_OR_RETURN(const auto connection, session.ConnectTo(view->endpoint));
  KVORUM_ASSIGN_OR_RETURN(std::vector<Patient> patients, LookAtAll(session, *connection));
  for (Patient& patient : patients) AddCertificates(&patient);
  std::vector<etcdserverpb::AlarmMember> alarms;
  const auto raised = works ? connection->Read<etcdserverpb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm",
                                                                            etcdserverpb::AlarmRequest())
                            : etcdserverpb::AlarmResponse();
  if (raised.ok()) alarms.assign(raised->alarms().begin(), raised->alarms().end());
  const absl::StatusOr<KeyCount> count = CountKeys(*connection);

  std::vector<Finding> findings =
      Examine(view->health, patients, alarms, MeasureHistory(*connection, patients));
  if (!raised.ok()) {
    findings.push_back(
        {Severity::kCritical,
         fmt::format("{} cannot list the alarms: {}", view->endpoint, std::string(raised.status().message())),
         "Run the command again. If this persists, check that member's server log."});
  }
  std::ranges::move(ExamineLoads(patients, alarms), std::back_inserter(findings));
  std::ranges::move(ExamineOwnCertificates(connection->settings()), std::back_inserter(findings));
  if (works) std::ranges::move(FindOpenAccounts(*connection), std::back_inserter(findings));
  std::ranges::stable_sort(findings, {}, &Finding::severity);
  const bool ill = !findings.empty() && findings[0].severity != Severity::kNote;
  if (session.json()) {
    session.PrintJson(JsonReport(patients, count, findings).Add("healthy", !ill).text());
  } else {
    PrintReport(session, view->health, count);
    PrintFindings(session, findings);
    const bool has_asked_all = std::ranges::all_of(patients, &std::string::empty, &Patient::error);
    if (!ill)
      session.out << (has_asked_all ? "\nNo problems found.\n"
                                    : "\nNo problems found in what could be checked from here.\n");
  }
  return ill ? cli::ExitWith(cli::kExitError, "") : absl::OkStatus();
}

}  // namespace

std::vector<Command> DoctorCommands() {
  return {{.name = "doctor",
           .usage = "",
           .summary = "Checks the whole cluster and says how to fix problems; exits with 1 if there are any",
           .example = "doctor --endpoints 10.0.0.1:2379",
           .group = Group::kCluster,
           .flags = {},
           .output = Output::kTable,
           .run = &Doctor}};
}

}  // namespace kvorum::ctl
