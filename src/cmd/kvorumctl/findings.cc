#include "cmd/kvorumctl/findings.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/session.h"
#include "config/time_text.h"
#include "fmt/format.h"
#include "health/member_problems.h"

namespace kvorum::ctl {
namespace {

constexpr std::chrono::seconds kClockOff(2);  // a Date header has whole seconds

health::Report ReportOf(const Patient& patient) {
  const etcdserverpb::StatusResponse& status = patient.status;
  // etcd before 3.6 has the quota only among its metrics.
  const bool by_metric = status.dbsizequota() == 0 && patient.metrics;
  return {.leader = MemberId(status.leader()),
          .term = status.raftterm(),
          .committed_index = status.raftindex(),
          .applied_index = status.raftappliedindex(),
          .database_bytes = status.dbsize(),
          .database_bytes_in_use = status.dbsizeinuse(),
          .quota_bytes = by_metric
                             ? static_cast<int64_t>(patient.metrics->Sum("etcd_server_quota_backend_bytes"))
                             : status.dbsizequota()};
}

/// Adds the problems that a probe of one member's client URL reveals.
class Visit {
 public:
  Visit(const Patient& patient, std::vector<Problem>* problems)
      : patient_(patient), id_(patient.member.id()), problems_(*problems) {}

  void Reached(const health::MemberHealth& seen) {
    if (Problem* const problem = Find(Code::kMemberUnreachable)) {
      problem->what = fmt::format("{} responds to clients, but is unreachable for the other members: {}",
                                  NameOf(patient_), seen.error);
      problem->remedy = "Check the network between the members' peer URLs, and the peer certificates.";
    }
    if (Problem* const problem = Find(Code::kArchiveFailing);
        problem != nullptr && !patient_.archive_error.empty())
      problem->what += ": " + cli::ReadableKey(patient_.archive_error);
    // The view already has what a Kvorum member would list here, and etcd's alarms.
    for (const std::string& error : patient_.status.errors()) {
      if (patient_.release.empty() && error.find("alarm:") == std::string::npos &&
          !error.starts_with("kvorum: "))
        Add(Code::kMemberError, Severity::kWarning, fmt::format("{} reports: {}", NameOf(patient_), error),
            "Check the member's server log.");
    }
    if (!patient_.metrics) return;
    Clock(*patient_.metrics);
    if (patient_.status.leader() == id_.value()) ArchiveRange(*patient_.metrics);
  }

  void Unreached(bool are_others_reached) {
    Add(Code::kNotChecked,
        are_others_reached && !patient_.is_elsewhere ? Severity::kWarning : Severity::kNote,
        fmt::format("{} is healthy, but its client URL is unreachable from here: {}", NameOf(patient_),
                    patient_.error),
        "Run `kvorumctl doctor` on that machine, or check --advertise-client-urls.");
  }

 private:
  void Clock(const Metrics& metrics) {
    if (!metrics.clock_ahead || std::chrono::abs(*metrics.clock_ahead) <= kClockOff) return;
    Add(Code::kClockSkew, Severity::kWarning,
        fmt::format("the clock of {} is {} s {} this machine's clock", NameOf(patient_),
                    std::abs(metrics.clock_ahead->count()),
                    metrics.clock_ahead->count() > 0 ? "ahead of" : "behind"),
        "Synchronize both machines with the same time servers. Certificate checks and log timestamps "
        "depend on the clock.");
  }

  void ArchiveRange(const Metrics& metrics) {
    const auto time = [&metrics](std::string_view end) {
      const double seconds = metrics.Sum(fmt::format("kvorum_archive_restorable_{}_timestamp_seconds", end));
      return WallTime(std::chrono::seconds(static_cast<int64_t>(seconds)));
    };
    if (time("to") == WallTime() || Find(Code::kArchiveBehind) != nullptr) return;
    Add(Code::kArchiveRange, Severity::kNote,
        fmt::format("the archive allows a point-in-time restore from {} to {}",
                    config::TimeText(time("from")), config::TimeText(time("to"))),
        "Run `kvorumutl verify` to check the whole archive.");
  }

  Problem* Find(Code code) {
    const auto found = std::ranges::find_if(
        problems_, [&](const Problem& one) { return one.code == code && one.member == id_; });
    return found == problems_.end() ? nullptr : &*found;
  }
  void Add(Code code, Severity severity, std::string what, std::string remedy) {
    problems_.push_back({code, severity, id_, std::move(what), std::move(remedy)});
  }

  const Patient& patient_;
  const MemberId id_;
  std::vector<Problem>& problems_;
};

}  // namespace

std::string NameOf(const Patient& patient) {
  return patient.member.name().empty() ? patient.endpoint
                                       : fmt::format("{} ({})", patient.member.name(), patient.endpoint);
}

health::ClusterHealth HealthOf(const std::vector<Patient>& patients) {
  health::ClusterHealth health;
  for (const Patient& patient : patients) {
    health::MemberHealth& member = health.members.emplace_back();
    member.id = MemberId(patient.member.id());
    member.name = patient.member.name();
    member.client_urls = {patient.member.clienturls().begin(), patient.member.clienturls().end()};
    member.role = patient.member.islearner() ? cluster::Role::kLearner : cluster::Role::kVoter;
    member.error = patient.error;
    member.answers = patient.error.empty();
    if (!member.answers) continue;
    member.versions = {.server = patient.status.version(), .kvorum = patient.release};
    member.report = ReportOf(patient);
  }
  return health;
}

void AddUnreported(health::ClusterHealth& health, const std::vector<Patient>& patients) {
  for (const Patient& patient : patients) {
    const auto member =
        std::ranges::find(health.members, MemberId(patient.member.id()), &health::MemberHealth::id);
    if (member == health.members.end() || !member->answers || !patient.error.empty()) continue;
    if (!member->report) member->report = ReportOf(patient);
    std::optional<health::Vitals>& vitals = member->report->vitals;
    const std::optional<health::Vitals> reported = vitals;
    if (patient.metrics || !vitals)
      vitals = patient.metrics ? health::ReadVitals(*patient.metrics, nullptr, SystemClock().WallNow())
                               : health::Vitals();
    // The metrics are newer than the report, but only the report has values for a recent window.
    if (reported) {
      vitals->mean_sync = reported->mean_sync;
      vitals->p99_sync = reported->p99_sync;
      vitals->mean_commit = reported->mean_commit;
      vitals->refused_requests = reported->refused_requests;
      vitals->refused_connections = reported->refused_connections;
    }
    vitals->certificates.insert(patient.certificates.begin(), patient.certificates.end());
  }
}

std::vector<Problem> Examine(const health::ClusterHealth& health, const std::vector<Patient>& patients) {
  std::vector<Problem> problems = health::FindProblems(health);
  const bool are_others_reached = std::ranges::any_of(patients, [&health](const Patient& one) {
    return one.error.empty() && one.member.id() != health.local.id.value();
  });
  for (const Patient& patient : patients) {
    const health::MemberHealth* const seen = health.Find(MemberId(patient.member.id()));
    if (seen == nullptr) continue;
    if (patient.error.empty()) {
      Visit(patient, &problems).Reached(*seen);
    } else if (health.IsWell(*seen)) {
      Visit(patient, &problems).Unreached(are_others_reached);
    }
  }
  health::SortBySeverity(problems);
  return problems;
}

Problem ProblemOf(const History& history) {
  return {Code::kDatabaseFull,
          Severity::kWarning,
          MemberId(0),
          fmt::format("history fills the quota: about {} are old versions of keys",
                      cli::HumanBytes(static_cast<uint64_t>(history.bytes))),
          "You need not delete keys. To compact regularly, set or shorten the auto-compaction-retention.",
          {health::kCompactCommand}};
}

std::string ProblemsJson(const std::vector<Problem>& problems) {
  std::vector<std::string> list;
  for (const Problem& problem : problems) {
    cli::JsonObject object;
    object.Text("severity", health::NameOf(problem.severity))
        .Text("what", problem.what)
        .Text("advice", problem.Advice())
        .Text("code", health::NameOf(problem.code));
    if (problem.member != MemberId(0)) object.Text("member", fmt::format("{:x}", problem.member.value()));
    // Commands have no character that JSON escapes.
    if (!problem.commands.empty())
      object.Raw("commands", fmt::format(R"(["{}"])", absl::StrJoin(problem.commands, R"(",")")));
    list.push_back(object.text());
  }
  return fmt::format("[{}]", absl::StrJoin(list, ","));
}

}  // namespace kvorum::ctl
