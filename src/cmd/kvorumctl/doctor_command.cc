#include <algorithm>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/counted.h"
#include "base/status.h"
#include "cmd/cli/paragraph.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/certificate_expiry.h"
#include "cmd/kvorumctl/cluster_view.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/key_counts.h"
#include "cmd/kvorumctl/load_findings.h"
#include "cmd/kvorumctl/member_probes.h"
#include "cmd/kvorumctl/member_table.h"
#include "cmd/kvorumctl/open_accounts.h"
#include "cmd/kvorumctl/space_findings.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "node/health/summary.h"

namespace kvorum::ctl {
namespace {

/// etcd and earlier releases have no certificate metrics, so this reads the certificates from a handshake.
void AddCertificates(MemberProbe* probe) {
  if (!probe->error.empty() ||
      (probe->metrics && probe->metrics->Sum("kvorum_certificate_expiry_timestamp_seconds") > 0))
    return;
  const std::string peer = probe->member.peerurls().empty() ? "" : probe->member.peerurls(0);
  for (const auto& [url, kind] : {std::pair(probe->endpoint, "server"), std::pair(peer, "peer")}) {
    if (const http::ExpiryTime end = ServerCertificateExpiry(url))
      probe->certificates[kind] = {TimeUntil(end->end).count(), end->lifetime.count()};
  }
}

void ExamineOwnCertificates(const cli::Settings& settings, std::vector<Problem>& problems) {
  const http::Expiry own =
      settings.cluster.tls == nullptr ? http::Expiry() : http::ExpiryOf(*settings.cluster.tls);
  for (const auto& [end, kind, flag] :
       {std::tuple(own.certificate, "server", "--cert"), std::tuple(own.authority, "ca", "--cacert")}) {
    if (!end) continue;
    if (std::optional<Problem> problem =
            health::FindCertificateProblem(kind, {TimeUntil(end->end).count(), end->lifetime.count()}, flag))
      problems.push_back(*std::move(problem));
  }
}

void NoteUnmeasuredDisks(const health::ClusterHealth& health, std::vector<Problem>& problems) {
  std::vector<std::string> names;
  for (const health::MemberHealth* member : health::ByName(health)) {
    if (member->report && member->report->vitals && member->report->vitals->mean_sync == 0)
      names.push_back(member->label());
  }
  if (names.empty()) return;
  problems.push_back(
      {Code::kNotChecked, Severity::kNote, MemberId(0),
       fmt::format("the disk latency of {} is unknown, because there were too few recent WAL syncs",
                   absl::StrJoin(names, ", ")),
       "Run `kvorumctl doctor` again after five writes."});
}

/// etcd has no cluster view, which would include the alarms.
absl::Status ReadAlarms(cli::Connection& connection, health::ClusterHealth& health) {
  KVORUM_ASSIGN_OR_RETURN(const auto raised, connection.ListAlarms());
  health.alarms.clear();
  for (const etcdserverpb::AlarmMember& alarm : raised.alarms())
    health.alarms.push_back(
        {.member = MemberId(alarm.memberid()), .name = etcdserverpb::AlarmType_Name(alarm.alarm())});
  return absl::OkStatus();
}

struct KeyCount {
  int64_t keys = 0;
  Ranking largest;  ///< empty if there are too many keys to list
};

absl::StatusOr<KeyCount> CountKeys(cli::Connection& connection) {
  constexpr int64_t kMaxListedKeys = 200'000;
  etcdserverpb::RangeRequest range = PrefixRange("");
  range.set_count_only(true);
  range.set_serializable(true);
  KVORUM_ASSIGN_OR_RETURN(const auto all,
                          connection.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range));
  if (all.count() > kMaxListedKeys) return KeyCount{all.count(), {}};
  range.set_count_only(false);
  range.set_keys_only(true);
  PrefixCounts keys;
  KVORUM_RETURN_IF_ERROR(connection.ReadPairs(range).ForEach([&keys](const mvccpb::KeyValue& pair) {
    keys.Add(pair.key());
    return absl::OkStatus();
  }));
  return KeyCount{all.count(), keys.Highest(5)};
}

/// Findings with one cause form one paragraph, at the place of the most severe.
void PrintFindings(Session& session, const std::vector<Problem>& findings) {
  for (const std::vector<size_t>& group : health::GroupByCause(findings)) {
    const std::string advice = findings[group.front()].Advice();
    std::string codes;
    session.out << '\n';
    for (const size_t i : group) {
      const Problem& finding = findings[i];
      static constexpr std::pair<const char*, int> kNames[] = {
          {"note", 36}, {"WARNING", 33}, {"CRITICAL", 31}};
      const auto& [name, color] = kNames[static_cast<size_t>(finding.severity) - 1];
      const std::string head = cli::IsTerminal(1) ? fmt::format("\x1b[{}m{}\x1b[0m", color, name) : name;
      const std::string line = cli::Paragraph(fmt::format("{}: {}", name, finding.what));
      fmt::print(session.out, "{}{}\n", head, line.substr(std::string_view(name).size()));
      const std::string code = fmt::format(" [{}]", health::NameOf(finding.code));
      if (!codes.contains(code)) codes += code;
    }
    for (const std::string& line : std::vector<std::string>(absl::StrSplit(advice + codes, '\n')))
      fmt::print(session.out, "{}\n", cli::Paragraph("  " + line));
  }
  if (std::ranges::any_of(findings, [](const Problem& problem) { return !problem.commands.empty(); }))
    session.out << "\nRun each command once, with the same endpoints and credentials as this one.\n";
}

void PrintReport(Session& session, const health::ClusterHealth& health,
                 const absl::StatusOr<KeyCount>& count) {
  // Otherwise the first finding says what is wrong.
  if (health.service() == health::ClusterHealth::Service::kAvailable)
    fmt::print(session.out, "The cluster {}.\n", health::DescribeTolerance(health.FailureTolerance()));
  session.out << MemberTable(health);
  if (count.ok()) {
    std::vector<std::string> largest;
    for (const auto& [prefix, keys] : count->largest)
      largest.push_back(fmt::format("{} ({})", cli::ReadableKey(prefix), keys));
    fmt::print(session.out, "{}{}{}\n", Counted(count->keys, "key"),
               largest.empty() ? "" : "; most are under: ", absl::StrJoin(largest, ", "));
  } else {
    fmt::print(session.out, "failed to count the keys: {}\n",
               cli::Shown(std::string(count.status().message())));
  }
}

cli::JsonObject JsonReport(const std::vector<MemberProbe>& probes, const absl::StatusOr<KeyCount>& count,
                           const std::vector<Problem>& findings) {
  std::vector<std::string> members;
  for (const MemberProbe& probe : probes) {
    cli::JsonObject member;
    member.Text("name", probe.member.name())
        .Text("id", fmt::format("{:x}", probe.member.id()))
        .Text("endpoint", probe.endpoint)
        .Add("answers", probe.error.empty());
    if (probe.error.empty()) {
      member.Text("version", probe.status.version()).Add("database_bytes", probe.status.dbsize());
      member.Add("leader", probe.status.leader() == probe.status.header().member_id());
    }
    members.push_back(member.text());
  }
  cli::JsonObject report;
  report.Raw("members", fmt::format("[{}]", absl::StrJoin(members, ",")));
  if (count.ok()) report.Add("keys", count->keys);
  return report.Raw("findings", ProblemsJson(findings));
}

/// The report when no cluster view is available.
absl::Status ShowPublicStatus(Session& session, const PublicStatus& public_status) {
  const std::vector<Problem> findings = {
      {public_status.code, public_status.works ? Severity::kWarning : Severity::kCritical, MemberId(0),
       public_status.summary + (public_status.works ? "; nothing else could be checked" : ""),
       public_status.advice}};
  session.json()
      ? session.PrintJson(JsonReport({}, absl::UnavailableError(""), findings).Add("healthy", false).text())
      : PrintFindings(session, findings);
  return cli::ExitWith(cli::kExitError, "");
}

absl::Status Doctor(Session& session) {
  if (!session.words().empty()) return BadArguments("doctor takes no arguments");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  absl::StatusOr<ClusterView> view = ReadView(session);
  if (!view.ok()) {
    const std::optional<PublicStatus> public_status = ReadPublicStatus(*settings);
    return public_status ? ShowPublicStatus(session, *public_status) : view.status();
  }
  KVORUM_RETURN_IF_ERROR(RefuseProxy(*view));
  const bool works = view->health.service() == health::ClusterHealth::Service::kAvailable;
  KVORUM_ASSIGN_OR_RETURN(const auto connection, session.ConnectTo(view->endpoint));
  KVORUM_ASSIGN_OR_RETURN(std::vector<MemberProbe> probes, ProbeMembers(session, *connection));
  for (MemberProbe& probe : probes) AddCertificates(&probe);
  if (works) TimeReads(session, probes);
  health::ClusterHealth& health = view->health;
  const health::MemberHealth* const observer = health.Find(health.local.id);
  const bool has_alarms = observer != nullptr && observer->report && observer->report->vitals;
  const absl::Status alarms = works && !has_alarms ? ReadAlarms(*connection, health) : absl::OkStatus();
  const absl::StatusOr<KeyCount> count = CountKeys(*connection);
  AddUnreported(health, probes);

  std::vector<Problem> findings = Examine(health, probes);
  if (!view->other_histories.empty()) {
    findings.push_back({Code::kHistoryConflict, Severity::kCritical, MemberId(0), DescribeHistories(*view),
                        health::AdviceOnConflict()});
  }
  ExamineSpace(*connection, health, probes, findings);
  if (!alarms.ok()) {
    findings.push_back({Code::kNotChecked, Severity::kCritical, health.local.id,
                        fmt::format("{} cannot list the alarms: {}", view->endpoint, alarms),
                        "Run the command again. If this persists, check that member's server log."});
  }
  if (works) NoteUnmeasuredDisks(health, findings);
  ExamineLoads(probes, findings);
  NameSlowClients(health, probes, findings);
  ExamineOwnCertificates(connection->settings(), findings);
  if (works) std::ranges::move(FindOpenAccounts(*connection), std::back_inserter(findings));
  health::SortBySeverity(findings);
  const bool is_unhealthy = !findings.empty() && findings[0].severity != Severity::kNote;
  if (session.json()) {
    session.PrintJson(JsonReport(probes, count, findings).Add("healthy", !is_unhealthy).text());
  } else {
    PrintReport(session, view->health, count);
    PrintFindings(session, findings);
    const bool has_checked_all = std::ranges::all_of(probes, &std::string::empty, &MemberProbe::error) &&
                                 !std::ranges::contains(findings, Code::kNotChecked, &Problem::code);
    if (!is_unhealthy)
      session.out << (has_checked_all ? "\nNo problems found.\n"
                                      : "\nNo problems found in what could be checked from here.\n");
  }
  return is_unhealthy ? cli::ExitWith(cli::kExitError, "") : absl::OkStatus();
}

}  // namespace

std::vector<Command> DoctorCommands() {
  return {{.name = "doctor",
           .usage = "",
           .summary = "Checks the whole cluster and says how to fix problems; exits with 1 if there are any",
           .example = "doctor --endpoints 10.0.0.1:2379",
           .group = Group::kCluster,
           .output = Output::kTable,
           .run = &Doctor}};
}

}  // namespace kvorum::ctl
