#include <algorithm>
#include <map>

#include "absl/synchronization/mutex.h"
#include "base/status.h"
#include "client/watcher.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/certificate_end.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/endpoints.h"
#include "cmd/kvorumctl/findings.h"
#include "cmd/kvorumctl/open_accounts.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "proto/console.pb.h"

namespace kvorum::ctl {
namespace {

/// "config/" of "config/nginx/port", "/registry/" of "/registry/pods/a".
std::string PrefixOf(const std::string& key) {
  const size_t slash = key.find('/', key.starts_with('/') ? 1 : 0);
  return slash == std::string::npos ? key : key.substr(0, slash + 1);
}

/// What stands behind "https://", up to a path.
std::string AddressOf(std::string endpoint) {
  if (const size_t scheme = endpoint.find("://"); scheme != std::string::npos) endpoint.erase(0, scheme + 3);
  return endpoint.substr(0, endpoint.find('/'));
}

std::optional<std::chrono::seconds> CertificateLeft(const cli::Settings& settings,
                                                    const std::string& endpoint) {
  const bool secure = endpoint.starts_with("https://") ||
                      (endpoint.find("://") == std::string::npos && settings.cluster.tls != nullptr);
  if (!secure) return std::nullopt;
  const std::optional<SystemTime> end = ServerCertificateEnd(AddressOf(endpoint));
  if (!end) return std::nullopt;
  return std::chrono::duration_cast<std::chrono::seconds>(*end - std::chrono::system_clock::now());
}

Patient LookAt(Session& session, const etcdserverpb::Member& member, const std::string& endpoint) {
  Patient patient{.member = member,
                  .endpoint = endpoint,
                  .error = {},
                  .status = {},
                  .metrics = {},
                  .certificate_left = {}};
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
  patient.certificate_left = CertificateLeft((*connection)->settings(), endpoint);
  return patient;
}

/// Where each member is asked: at the first of its client URLs.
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
    Patient unstarted{.member = member,
                      .endpoint = endpoint,
                      .error = "it was added but never started",
                      .status = {},
                      .metrics = {},
                      .certificate_left = {}};
    return unstarted;
  });
}

/// How many keys there are, and under which prefixes the most.
absl::Status PrintKeys(Session& session, cli::Connection& connection) {
  constexpr uint64_t kMostKeys = 200'000;  // are looked at; more are only counted
  etcdserverpb::RangeRequest range = PrefixRange("");
  range.set_count_only(true);
  range.set_serializable(true);
  KVORUM_ASSIGN_OR_RETURN(const auto all,
                          connection.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range));
  fmt::print(session.out, "{} keys", all.count());
  if (all.count() > 0 && static_cast<uint64_t>(all.count()) <= kMostKeys) {
    std::map<std::string, uint64_t> keys;
    range.set_count_only(false);
    range.set_keys_only(true);
    KVORUM_RETURN_IF_ERROR(ForEachPair(connection, range, [&](mvccpb::KeyValue& pair) {
                             ++keys[PrefixOf(pair.key())];
                             return absl::OkStatus();
                           }).status());
    std::vector<std::pair<std::string, uint64_t>> most(keys.begin(), keys.end());
    std::ranges::stable_sort(most, std::greater<>(), &std::pair<std::string, uint64_t>::second);
    most.resize(std::min<size_t>(most.size(), 5));
    session.out << "; most are under: ";
    for (const auto& [prefix, count] : most) {
      fmt::print(session.out, "{}{} ({})", prefix == most[0].first ? "" : ", ", cli::ReadableKey(prefix),
                 count);
    }
  }
  session.out << '\n';
  return absl::OkStatus();
}

absl::Status Doctor(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Patient> patients, LookAtAll(session));
  std::vector<etcdserverpb::AlarmMember> alarms;
  const auto raised = connection->Read<etcdserverpb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm",
                                                                    etcdserverpb::AlarmRequest());
  if (raised.ok()) alarms.assign(raised->alarms().begin(), raised->alarms().end());

  std::vector<std::vector<std::string>> rows;
  for (const Patient& patient : patients) {
    const etcdserverpb::StatusResponse& status = patient.status;
    const bool up = patient.error.empty();
    rows.push_back({patient.member.name(), patient.endpoint, up ? status.version() : "does not answer",
                    up && status.leader() == status.header().member_id() ? "leader" : "",
                    up ? cli::HumanBytes(static_cast<uint64_t>(status.dbsize())) : ""});
  }
  session.out << cli::TableText({"name", "endpoint", "version", "role", "database"}, rows,
                                cli::Border::kLines);
  if (const absl::Status keys = PrintKeys(session, *connection); !keys.ok()) {
    fmt::print(session.out, "failed to count the keys: {}\n", std::string(keys.message()));
  }

  std::vector<Finding> findings = Examine(patients, alarms);
  std::ranges::move(FindOpenAccounts(*connection), std::back_inserter(findings));
  std::ranges::stable_sort(findings, {}, &Finding::severity);
  const bool colored = cli::IsTerminal(1);
  for (const Finding& finding : findings) {
    static constexpr std::pair<const char*, int> kNames[] = {{"CRITICAL", 31}, {"WARNING", 33}, {"note", 36}};
    const auto& [name, color] = kNames[static_cast<size_t>(finding.severity)];
    const std::string head = colored ? fmt::format("\x1b[{}m{}\x1b[0m", color, name) : name;
    fmt::print(session.out, "\n{}: {}\n  {}\n", head, finding.what, finding.advice);
  }
  const bool ill = !findings.empty() && findings[0].severity != Severity::kNote;
  if (!ill) session.out << "\nNo problems found.\n";
  return ill ? cli::ExitWith(cli::kExitError, "") : absl::OkStatus();
}

/// Counts events by prefix.
class HotPrefixes {
 public:
  explicit HotPrefixes(cli::Connection& connection) {
    const etcdserverpb::RangeRequest range = PrefixRange("");
    etcdserverpb::WatchCreateRequest request;
    request.set_key(range.key());
    request.set_range_end(range.range_end());
    client::Watcher::Callbacks callbacks;
    callbacks.on_response = [counts = counts_](const etcdserverpb::WatchResponse& response) {
      const absl::MutexLock lock(&counts->mutex);
      for (const mvccpb::Event& event : response.events()) ++counts->events[PrefixOf(event.kv().key())];
    };
    callbacks.on_error = [](const absl::Status&) {};
    watcher_ =
        std::make_shared<client::Watcher>(connection.cluster(), std::move(request), std::move(callbacks));
    connection.cluster()->loop().Post([watcher = watcher_] { watcher->Begin(); });
  }
  ~HotPrefixes() { watcher_->End(); }

  /// Those since the last call, the most first.
  std::vector<std::pair<std::string, uint64_t>> Take() {
    std::map<std::string, uint64_t> events;
    {
      const absl::MutexLock lock(&counts_->mutex);
      events.swap(counts_->events);
    }
    std::vector<std::pair<std::string, uint64_t>> most(events.begin(), events.end());
    std::ranges::stable_sort(most, std::greater<>(), &std::pair<std::string, uint64_t>::second);
    most.resize(std::min<size_t>(most.size(), 10));
    return most;
  }

 private:
  struct Counts {
    absl::Mutex mutex;
    std::map<std::string, uint64_t> events;
  };
  const std::shared_ptr<Counts> counts_ = std::make_shared<Counts>();
  std::shared_ptr<client::Watcher> watcher_;
};

/// One member's line: rates since the last look.
std::vector<std::string> Rates(const Patient& now, const Patient* before, double seconds) {
  const auto& status = now.status;
  std::vector<std::string> row = {now.member.name(),
                                  status.leader() == status.header().member_id() ? "leader" : ""};
  if (!now.error.empty()) row[1] = "down";
  const auto rate = [&](const char* name) -> std::string {
    if (!now.metrics || before == nullptr || !before->metrics) return "-";
    return fmt::format("{:.0f}",
                       std::max(now.metrics->Sum(name) - before->metrics->Sum(name), 0.0) / seconds);
  };
  row.push_back(rate("etcd_mvcc_put_total"));
  row.push_back(rate("etcd_mvcc_delete_total"));
  row.push_back(rate("etcd_mvcc_range_total"));
  row.push_back(rate("etcd_mvcc_txn_total"));
  std::string flush = "-";
  if (now.metrics && before != nullptr && before->metrics) {
    const auto slow = now.metrics->Quantile("etcd_disk_wal_fsync_duration_seconds", 0.99, &*before->metrics);
    if (slow) flush = fmt::format("< {:.0f} ms", *slow * 1000);
  }
  row.push_back(flush);
  row.push_back(cli::HumanBytes(static_cast<uint64_t>(status.dbsize())));
  return row;
}

absl::Status Top(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const int64_t count, IntegerOf(session.arguments(), "count"));
  KVORUM_ASSIGN_OR_RETURN(const int64_t interval, IntegerOf(session.arguments(), "interval"));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  std::unique_ptr<HotPrefixes> prefixes;
  if (session.IsOn("prefixes")) prefixes = std::make_unique<HotPrefixes>(*connection);
  const bool terminal = cli::IsTerminal(1);
  const std::chrono::seconds pause(std::max<int64_t>(interval, 1));
  KVORUM_ASSIGN_OR_RETURN(std::vector<Patient> before, LookAtAll(session));
  MonotonicTime last = SystemClock().Now();
  for (int64_t i = 0; count == 0 || i < count; ++i) {
    cli::Pause(pause);
    KVORUM_ASSIGN_OR_RETURN(std::vector<Patient> now, LookAtAll(session));
    const MonotonicTime time = SystemClock().Now();
    const double seconds = std::chrono::duration<double>(time - std::exchange(last, time)).count();
    std::vector<std::vector<std::string>> rows;
    for (const Patient& patient : now) {
      const auto old = std::ranges::find(before, patient.endpoint, &Patient::endpoint);
      rows.push_back(Rates(patient, old == before.end() ? nullptr : &*old, seconds));
    }
    if (terminal) session.out << "\x1b[H\x1b[J";
    session.out << cli::TableText(
        {"member", "role", "puts/s", "deletes/s", "reads/s", "txns/s", "log flush", "database"}, rows,
        cli::Border::kLines);
    if (prefixes != nullptr) {
      for (const auto& [prefix, events] : prefixes->Take()) {
        fmt::print(session.out, "{:8.0f} changes/s  {}\n", static_cast<double>(events) / seconds,
                   cli::ReadableKey(prefix));
      }
    }
    session.out.flush();
    before = std::move(now);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> DoctorCommands() {
  return {
      {.name = "doctor",
       .usage = "",
       .summary = "Checks the whole cluster and says how to fix problems; exits with 1 if there are any",
       .example = "doctor --endpoints 10.0.0.1:2379",
       .group = Group::kCluster,
       .flags = {},
       .run = &Doctor},
      {.name = "top",
       .usage = "",
       .summary = "Shows the load of each member and keeps updating it",
       .example = "top --prefixes",
       .group = Group::kCluster,
       .flags =
           {{"interval", "2", "Seconds between updates"},
            {"count", "0", "Stop after this many updates (0: never)"},
            {"prefixes", "false",
             "Also show the prefixes with the most changes; this makes the cluster send every change here",
             true}},
       .run = &Top},
  };
}

}  // namespace kvorum::ctl
