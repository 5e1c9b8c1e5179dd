#include "cmd/kvorumctl/findings.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "base/config/time_text.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/older_clients.h"
#include "cmd/kvorumctl/session.h"
#include "fmt/format.h"
#include "node/health/member_problems.h"
#include "node/health/setting_advice.h"
#include "node/health/summary.h"

namespace kvorum::ctl {
namespace {

constexpr std::chrono::seconds kMaxClockSkew(2);  // a Date header has whole seconds

health::EtcdCheck EtcdCheckOf(const MemberProbe& probe) {
  const double value = probe.metrics ? probe.metrics->Sum("kvorum_server_etcd_check") : 0;
  const bool is_known = value >= 0 && value <= static_cast<double>(health::EtcdCheck::kOutvoted);
  return static_cast<health::EtcdCheck>(is_known ? static_cast<int>(value) : 0);
}

health::Report ReportOf(const MemberProbe& probe) {
  const etcdserverpb::StatusResponse& status = probe.status;
  // etcd before 3.6 has the quota only among its metrics.
  const bool by_metric = status.dbsizequota() == 0 && probe.metrics;
  return {.leader = MemberId(status.leader()),
          .term = status.raftterm(),
          .committed_index = status.raftindex(),
          .applied_index = status.raftappliedindex(),
          .database_bytes = status.dbsize(),
          .database_bytes_in_use = status.dbsizeinuse(),
          .quota_bytes = by_metric
                             ? static_cast<int64_t>(probe.metrics->Sum("etcd_server_quota_backend_bytes"))
                             : status.dbsizequota(),
          .integrity = {.differs_from_voter =
                            probe.metrics && probe.metrics->Sum("kvorum_server_differs_from_voter") > 0,
                        .etcd = EtcdCheckOf(probe)},
          .etcd_detail = "`kvorumctl status` at the member's own client URL has the details"};
}

/// An operator whose members are far apart has raised the limit.
double SlowSecondsOf(const MemberProbe& probe) {
  return std::max(std::chrono::duration<double>(kSlowRead).count(),
                  probe.metrics ? probe.metrics->Sum(metrics::vital::kSlowLimit) : 0);
}

/// Adds the problems that a probe of one member's client URL reveals.
class ProbeFindings {
 public:
  ProbeFindings(const MemberProbe& probe, std::vector<Problem>* problems)
      : probe_(probe), id_(probe.member.id()), problems_(*problems) {}

  void Reached(const health::MemberHealth& seen) {
    if (Problem* const problem = Find(Code::kMemberUnreachable)) {
      problem->what = fmt::format("{} responds to clients, but is unreachable for the other members: {}",
                                  NameOf(probe_), seen.error);
      problem->remedy = "Check the network between the members' peer URLs, and the peer certificates.";
    }
    if (Problem* const problem = Find(Code::kArchiveFailing);
        problem != nullptr && !probe_.archive_error.empty())
      problem->what += ": " + cli::ReadableKey(probe_.archive_error);
    // The view already has what a Kvorum member would list here, and etcd's alarms.
    for (const std::string& error : probe_.status.errors()) {
      if (probe_.release.empty() && !error.contains("alarm:") && !error.starts_with("kvorum: "))
        Add(Code::kMemberError, Severity::kWarning, fmt::format("{} reports: {}", NameOf(probe_), error),
            "Check the member's server log.");
    }
    if (!probe_.metrics) return;
    Clock(*probe_.metrics);
    if (probe_.status.leader() == id_.value()) ArchiveRange(*probe_.metrics);
  }

  void Unreached(const health::MemberHealth& seen, bool are_others_reached) {
    if (seen.profile().is_shadow) {
      return Add(Code::kNotChecked, Severity::kNote,
                 fmt::format("{} is a shadow, and advertises no client URL", seen.label()),
                 "Run `kvorumctl shadow report` at the shadow's own client URL.");
    }
    if (probe_.error.contains("not supported for learner")) {
      return Add(Code::kNotChecked, Severity::kNote,
                 fmt::format("{} is a learner, and accepts no login with a password", NameOf(probe_)),
                 "To check a learner, use a client certificate for the user root.");
    }
    Add(Code::kNotChecked,
        are_others_reached && !probe_.is_wrong_member ? Severity::kWarning : Severity::kNote,
        fmt::format("{} is healthy, but its client URL is unreachable from here: {}", NameOf(probe_),
                    probe_.error),
        fmt::format("Run `kvorumctl doctor` on that machine, or check {}.",
                    health::SettingFor(seen.profile(), "advertise-client-urls")));
  }

 private:
  void Clock(const Metrics& metrics) {
    if (!metrics.clock_ahead || std::chrono::abs(*metrics.clock_ahead) <= kMaxClockSkew) return;
    Add(Code::kClockSkew, Severity::kWarning,
        fmt::format("the clock of {} is {} s {} this machine's clock", NameOf(probe_),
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
        "To check the whole archive, run `kvorumutl verify` with the archive's location.");
  }

  Problem* Find(Code code) {
    const auto found = std::ranges::find_if(
        problems_, [&](const Problem& problem) { return problem.code == code && problem.member == id_; });
    return found == problems_.end() ? nullptr : &*found;
  }
  void Add(Code code, Severity severity, std::string what, std::string remedy) {
    problems_.push_back({code, severity, id_, std::move(what), std::move(remedy)});
  }

  const MemberProbe& probe_;
  const MemberId id_;
  std::vector<Problem>& problems_;
};

/// Only a note, because the cluster cannot see snapshots that are saved elsewhere.
void NoteMissingBackup(const health::ClusterHealth& health, std::vector<Problem>& problems) {
  const health::MemberHealth* const leader = health.leader();
  if (leader == nullptr || !leader->report || !leader->report->vitals) return;
  if (leader->report->vitals->awaits_base_backup) {
    return problems.push_back(
        {Code::kNoBackup, Severity::kNote, MemberId(0), "the archive has no base backup yet",
         "The leader is about to write one. Run `kvorumctl doctor` again to see the result."});
  }
  const auto lacks_archive = [](const health::MemberHealth& member) {
    return member.versions && !member.versions->kvorum.empty() && member.report && member.report->vitals &&
           member.report->vitals->lacks_archive;
  };
  if (!std::ranges::all_of(health.members, lacks_archive) ||
      health::Contains(problems, Code::kArchiveStopped))
    return;
  problems.push_back({Code::kNoBackup, Severity::kNote, MemberId(0),
                      "the cluster has no archive, so its changes are not backed up",
                      fmt::format("Restart the members with {}, which `kvorumutl setup --archive` prepares, "
                                  "or save snapshots on a schedule.",
                                  health::SettingFor(health, "archive"))});
}

}  // namespace

std::string NameOf(const MemberProbe& probe) {
  return probe.member.name().empty() ? probe.endpoint
                                     : fmt::format("{} ({})", probe.member.name(), probe.endpoint);
}

health::ClusterHealth HealthOf(const std::vector<MemberProbe>& probes) {
  health::ClusterHealth health;
  for (const MemberProbe& probe : probes) {
    health::MemberHealth& member = health.members.emplace_back();
    member.id = MemberId(probe.member.id());
    member.name = probe.member.name();
    member.client_urls = {probe.member.clienturls().begin(), probe.member.clienturls().end()};
    member.role = probe.member.islearner() ? cluster::Role::kLearner : cluster::Role::kVoter;
    member.error = probe.error;
    member.answers = probe.error.empty();
    if (!member.answers) continue;
    member.versions = {.server = probe.status.version(), .kvorum = probe.release};
    member.report = ReportOf(probe);
  }
  return health;
}

void AddUnreported(health::ClusterHealth& health, const std::vector<MemberProbe>& probes) {
  for (const MemberProbe& probe : probes) {
    const auto member =
        std::ranges::find(health.members, MemberId(probe.member.id()), &health::MemberHealth::id);
    if (member == health.members.end() || !member->answers || !probe.error.empty()) continue;
    if (!member->report) member->report = ReportOf(probe);
    std::optional<health::Vitals>& vitals = member->report->vitals;
    const std::optional<health::Vitals> reported = vitals;
    if (probe.metrics || !vitals)
      vitals = probe.metrics ? health::DeriveVitals(
                                   health::TakeReadings(*probe.metrics, SystemClock().WallNow()), nullptr)
                             : health::Vitals();
    // The metrics are newer than the report, but only the report has values for a recent window.
    if (reported) {
      vitals->mean_sync = reported->mean_sync;
      vitals->p99_sync = reported->p99_sync;
      vitals->mean_commit = reported->mean_commit;
      vitals->refused_requests = reported->refused_requests;
      vitals->refused_connections = reported->refused_connections;
      vitals->latency = reported->latency;
      vitals->trends = reported->trends;
    }
    if (health::Latency& latency = vitals->latency;
        !latency.is_lasting && probe.read_seconds > SlowSecondsOf(probe)) {
      latency = {.slow_requests = 3,
                 .mean_slow = {.replication = probe.read_seconds},
                 .is_lasting = true,
                 .thread_delay = latency.thread_delay,
                 .throttled_share = latency.throttled_share};
    }
    vitals->certificates.insert(probe.certificates.begin(), probe.certificates.end());
  }
}

std::vector<Problem> Examine(const health::ClusterHealth& health, const std::vector<MemberProbe>& probes) {
  std::vector<Problem> problems = health::FindProblems(health);
  const bool are_others_reached = std::ranges::any_of(probes, [&health](const MemberProbe& other) {
    return other.error.empty() && other.member.id() != health.local.id.value();
  });
  for (const health::MemberHealth* seen : health::ByName(health)) {
    const auto probe =
        std::ranges::find(probes, seen->id.value(), [](const MemberProbe& one) { return one.member.id(); });
    if (probe == probes.end()) continue;
    if (probe->error.empty()) {
      ProbeFindings(*probe, &problems).Reached(*seen);
    } else if (health.IsHealthy(*seen)) {
      ProbeFindings(*probe, &problems).Unreached(*seen, are_others_reached);
    }
  }
  if (std::optional<Problem> older = ExamineOlderClients(health, probes))
    problems.push_back(*std::move(older));
  NoteMissingBackup(health, problems);
  health::SortBySeverity(problems);
  return problems;
}

Problem ProblemOf(const History& history) {
  return {Code::kDatabaseFull,
          Severity::kWarning,
          MemberId(0),
          fmt::format("history fills the quota: about {} are old versions of keys",
                      cli::HumanBytes(static_cast<uint64_t>(history.bytes))),
          "You need not delete keys. To compact in time, run `kvorumctl settings set auto-maintenance on` "
          "and, except under Kubernetes, remove or shorten the auto-compaction-retention.",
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
