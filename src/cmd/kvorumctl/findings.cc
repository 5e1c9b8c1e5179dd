#include "cmd/kvorumctl/findings.h"

#include <algorithm>
#include <array>
#include <map>

#include "absl/strings/str_join.h"
#include "base/shell_word.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "config/time_text.h"
#include "fmt/format.h"
#include "health/summary.h"

namespace kvorum::ctl {
namespace {

using health::MemberState;
using std::chrono::hours;

constexpr double kFullShare = 0.8;            // of the quota, or of the files
constexpr double kLooseShare = 0.5;           // of the database that is in use
constexpr int64_t kLooseBytes = 100'000'000;  // less is not worth a pause
constexpr uint64_t kFarBehind = 5'000;        // entries
constexpr double kSlowLog = 0.010;            // seconds that 99 of 100 flushes take at most: etcd's advice
constexpr double kSlowCommit = 0.100;
constexpr double kEnough = 100;  // times that something was measured: of fewer, one slow one is a hundredth
constexpr std::chrono::seconds kClockOff(2);  // a Date header has whole seconds
constexpr double kLateArchive = 60;           // seconds
constexpr hours kSoon(24 * 30);
constexpr hours kVerySoon(24 * 7);

/// etcd before 3.6 has it only among its metrics. 0: not known.
int64_t QuotaOf(const Patient& patient) {
  if (patient.status.dbsizequota() > 0 || !patient.metrics) return patient.status.dbsizequota();
  return static_cast<int64_t>(patient.metrics->Sum("etcd_server_quota_backend_bytes"));
}

class Examination {
 public:
  Examination(const std::vector<Patient>& patients, const health::ClusterHealth& health)
      : patients_(patients), health_(health), runs_itself_(health.runs_itself()) {}

  void Quorum() {
    const size_t voters = health_.voters();
    if (health_.service() != health::ClusterHealth::Service::kWorks) {
      Add(Severity::kCritical, "the cluster " + health::Trouble(health_),
          std::string(health::kAdviceOnMajority));
    } else if (const std::vector<std::string> zones = health_.ZonesAtRisk(); !zones.empty()) {
      Add(Severity::kNote,
          fmt::format("losing zone {} would cause quorum loss", absl::StrJoin(zones, " or ")),
          "Spread the voters over three zones, with fewer than half of the voters in each zone.");
    }
    for (const health::MemberHealth& member : health_.members) State(member);
    if (health_.is_paused) {
      Add(Severity::kWarning,
          "autopilot is paused: failed members are not replaced, and no space is reclaimed",
          "Run `kvorumctl resume`.");
    }
    Releases();
    if (voters == 1) {
      Add(Severity::kNote, "there is only one voting member: the cluster tolerates 0 failures",
          "Run three members.");
    } else if (health_.HasUselessVoter()) {
      Add(Severity::kNote,
          fmt::format("{} voting members tolerate no more failures than {}", voters, voters - 1),
          runs_itself_ ? "If this persists, `kvorumctl status` shows what autopilot is waiting for."
                       : "Add a member, or remove one.");
    }
  }

  void Alarms(const std::vector<etcdserverpb::AlarmMember>& alarms) {
    for (const etcdserverpb::AlarmMember& alarm : alarms) {
      if (alarm.alarm() == etcdserverpb::NOSPACE) {
        Add(Severity::kCritical,
            fmt::format("member {:x} has exceeded its database quota, so writes are refused",
                        alarm.memberid()),
            runs_itself_ ? "Delete keys, or raise --quota-backend-bytes. `kvorumctl status` shows what is "
                           "using the space."
                         : "Delete keys, then run these kvorumctl commands: compaction REVISION, defrag "
                           "--cluster, alarm disarm. Or raise --quota-backend-bytes.");
      } else {
        Add(Severity::kCritical,
            fmt::format("the data of member {:x} differs from the other members' data ({})", alarm.memberid(),
                        etcdserverpb::AlarmType_Name(alarm.alarm())),
            "The member resyncs automatically if a quorum agrees on a different hash. If the alarm stays, "
            "save a snapshot of a healthy member and replace the corrupt member.");
      }
    }
  }

  void Compression() {
    std::vector<std::string> with;
    std::vector<std::string> without;
    for (const Patient& patient : patients_) {
      if (patient.metrics)
        (patient.metrics->Sum("kvorum_database_compresses") > 0 ? with : without).push_back(NameOf(patient));
    }
    if (with.empty() || without.empty()) return;
    Add(Severity::kWarning,
        fmt::format("compression is on for some members, but off for {}", absl::StrJoin(without, ", ")),
        "Members without compression reach their quota sooner. Set --compression on all members.");
  }

  void OldVersions(const History& history) {
    Add(Severity::kWarning,
        fmt::format("history fills the quota: about {} are old versions of keys",
                    cli::HumanBytes(static_cast<uint64_t>(history.bytes))),
        fmt::format("Deleting keys will not help. Run `kvorumctl compaction {}`, and set "
                    "--auto-compaction-retention to compact regularly.",
                    history.revision));
  }

  void Member(const Patient& patient, uint64_t entries_behind) {
    const etcdserverpb::StatusResponse& status = patient.status;
    const auto size = [](int64_t bytes) { return cli::HumanBytes(static_cast<uint64_t>(bytes)); };
    if (IsNearlyFull(patient)) {
      Add(Severity::kWarning,
          fmt::format("{} uses {} of its quota of {}", NameOf(patient), size(status.dbsizeinuse()),
                      size(QuotaOf(patient))),
          "Delete keys and compact, or raise --quota-backend-bytes. When the quota is exceeded, writes are "
          "refused.");
    }
    if (status.dbsize() > kLooseBytes &&
        static_cast<double>(status.dbsizeinuse()) < kLooseShare * static_cast<double>(status.dbsize())) {
      Add(Severity::kWarning,
          fmt::format("the database of {} takes {}, but only {} are in use", NameOf(patient),
                      size(status.dbsize()), size(status.dbsizeinuse())),
          fmt::format("Run `kvorumctl defrag --endpoints {}`.", ShellWord(patient.endpoint)));
    }
    if (entries_behind > kFarBehind) {
      Add(Severity::kWarning, fmt::format("{} is {} entries behind", NameOf(patient), entries_behind),
          "Check the member's disk and network.");
    }
    if (status.islearner() && !runs_itself_) {
      Add(Severity::kNote, fmt::format("{} is a learner and does not vote", NameOf(patient)),
          fmt::format("Once the learner has caught up, run `kvorumctl member promote {:x}`.",
                      status.header().member_id()));
    }
    // Other findings cover these errors. Members of every release send these words, so they must not change.
    for (const std::string& error : status.errors()) {
      const auto is_about = [&error](std::string_view told) { return error.find(told) != std::string::npos; };
      if (std::ranges::none_of(std::array{"is stalled", "is damaged", "is disputed", "NOSPACE", "CORRUPT"},
                               is_about))
        Add(Severity::kWarning, fmt::format("{} reports: {}", NameOf(patient), error),
            "Check the member's server log.");
    }
    for (const Certificate& certificate : patient.certificates) {
      if (std::optional<Finding> finding = Examine(certificate, NameOf(patient)))
        findings_.push_back(*std::move(finding));
    }
    if (patient.metrics) Machine(patient, *patient.metrics);
    if (patient.metrics) Archive(patient, *patient.metrics);
  }

  /// It is well, but nothing more could be found out.
  void Unreached(const Patient& patient) {
    const auto others = std::ranges::count_if(patients_, [this](const Patient& one) {
      return one.error.empty() && one.member.id() != health_.local.id.value();
    });
    Add(others > 0 && !patient.is_elsewhere ? Severity::kWarning : Severity::kNote,
        fmt::format("{} is healthy, but its client URL is unreachable from here: {}", NameOf(patient),
                    patient.error),
        "The member's certificates, clock and disk latency were not checked. Run `kvorumctl doctor` on that "
        "machine, or check --advertise-client-urls.");
  }

  std::vector<Finding> Take() {
    std::ranges::stable_sort(findings_, {}, &Finding::severity);
    return std::move(findings_);
  }

 private:
  void State(const health::MemberHealth& member) {
    const std::string name = member.client_urls.empty()
                                 ? member.label()
                                 : fmt::format("{} ({})", member.label(), member.client_urls[0]);
    const MemberState state = health::StateOf(health_, member);
    const std::string detail = health::DetailOf(health_, member);
    const std::string what =
        fmt::format("{} is {}{}{}", name, health::Describe(state), detail.empty() ? "" : ": ", detail);
    const auto is_running = [&member](const Patient& patient) {
      return patient.member.id() == member.id.value() && patient.error.empty();
    };
    if (state == MemberState::kUnreachable && std::ranges::any_of(patients_, is_running)) {
      Add(Severity::kCritical,
          fmt::format("{} responds to clients, but is unreachable for the other members: {}", name, detail),
          "Check the network between the members' peer URLs, and the peer certificates.");
    } else if (state == MemberState::kUnreachable) {
      Add(Severity::kCritical, fmt::format("{} is unreachable: {}", name, detail), AdviceOnSilent());
    } else if (state == MemberState::kStalled || state == MemberState::kCorrupt) {
      Add(Severity::kCritical, what, "Check the member's disk.");
    } else if (state == MemberState::kPartitioned || state == MemberState::kLagging) {
      Add(Severity::kCritical, what,
          "Check the network between the member and the leader, including large packets (MTU), and the "
          "member's disk.");
    } else if (state != MemberState::kHealthy) {
      Add(Severity::kWarning, what, "If this persists, check the member's server log.");
    }
    for (const health::MemberHealth& other : health_.members) {
      if (member.id < other.id && member.IsApartFrom(other)) {
        Add(Severity::kWarning,
            fmt::format("{} and {} cannot reach each other", member.label(), other.label()),
            "Check the network between their peer URLs.");
      }
    }
    if (!member.report) return;
    for (const std::string& conflict : member.report->conflicts) {
      Add(Severity::kCritical, fmt::format("{} reports a {}", name, conflict),
          std::string(health::kAdviceOnConflict));
    }
    if (member.report->free_disk_bytes.value_or(INT64_MAX) >= member.report->needed_disk_bytes()) return;
    Add(Severity::kWarning,
        fmt::format("the disk of {} has {} free, but needs {}", name,
                    cli::HumanBytes(static_cast<uint64_t>(*member.report->free_disk_bytes)),
                    cli::HumanBytes(static_cast<uint64_t>(member.report->needed_disk_bytes()))),
        "Enlarge the disk, or free space outside the data directory. A member exits when a disk write "
        "fails.");
  }

  std::string AdviceOnSilent() const {
    std::string restart =
        "Check the machine and the server log, and restart the member with its existing data directory.";
    if (health_.service() != health::ClusterHealth::Service::kWorks) return restart;
    return restart + (runs_itself_ ? " If the member is permanently lost, start a new machine with --join."
                                   : " If the member is permanently lost, remove it and add a new member.");
  }

  void Releases() {
    std::map<std::string, std::vector<std::string>> names;
    for (const health::MemberHealth& member : health_.members) {
      if (std::string release = health::ReleaseName(member); !release.empty())
        names[release].push_back(member.label());
    }
    if (names.size() < 2) return;
    std::vector<std::string> parts;
    for (const auto& [release, of] : names)
      parts.push_back(fmt::format("{} ({})", release, absl::StrJoin(of, ", ")));
    Add(Severity::kNote, fmt::format("the members run different versions: {}", absl::StrJoin(parts, ", ")),
        "Finish the upgrade.");
  }

  void Machine(const Patient& patient, const Metrics& metrics) {
    const auto slowest = [&metrics](const std::string& name) {
      return metrics.Sum(name + "_count") < kEnough ? std::nullopt : metrics.Quantile(name, 0.99);
    };
    const auto log = slowest("etcd_disk_wal_fsync_duration_seconds");
    if (log && *log > kSlowLog) {
      Add(Severity::kWarning,
          fmt::format("the disk of {} is slow: 1% of WAL syncs take more than {:.0f} ms", NameOf(patient),
                      *log / 2 * 1000),
          "Use an SSD that no other program writes to.");
    }
    const auto commit = slowest("etcd_disk_backend_commit_duration_seconds");
    if (commit && *commit > kSlowCommit && (!log || *log <= kSlowLog)) {
      Add(Severity::kWarning, fmt::format("the database commits of {} are slow", NameOf(patient)),
          "Check whether other programs write to the same disk.");
    }
    if (metrics.clock_ahead && std::chrono::abs(*metrics.clock_ahead) > kClockOff) {
      Add(Severity::kWarning,
          fmt::format("the clock of {} is {} s {} this machine's clock", NameOf(patient),
                      std::abs(metrics.clock_ahead->count()),
                      metrics.clock_ahead->count() > 0 ? "ahead of" : "behind"),
          "Synchronize both machines with the same time servers. Certificate checks and log timestamps "
          "depend on the clock.");
    }
    if (metrics.Sum("kvorum_server_hash_disputed") > 0) {
      Add(Severity::kCritical, fmt::format("{} has a hash mismatch with another member", NameOf(patient)),
          "If this persists, no quorum agrees on one hash. Find out which member has the correct data; a "
          "member that `kvorumctl status` calls an unconfirmed copy is not independent evidence. Transfer "
          "leadership to the correct member, then resync the others one at a time, without removing them: "
          "see \"Repair\" in the manual.");
    }
    if (metrics.Sum("kvorum_server_awaits_repair") > 0) {
      Add(Severity::kCritical,
          fmt::format("{} has a corrupt file, and cannot repair itself yet", NameOf(patient)),
          "Do not restart the member. The server log says what the repair is waiting for.");
    }
    if (const double repairs = metrics.Sum("kvorum_server_repairs_total"); repairs > 0) {
      Add(Severity::kNote,
          fmt::format("{} has repaired corrupt or lost data (repairs: {:.0f})", NameOf(patient), repairs),
          "The server log gives the cause. If this happens again, replace the member's disk.");
    }
    if (metrics.Sum("kvorum_v2_open") > 0) {
      Add(Severity::kWarning,
          fmt::format(
              "authentication is on, but the v2 API of {} is open: anybody can read and write its keys",
              NameOf(patient)),
          "Start the member with --enable-v2=false, or enable the v2 API's own authentication and restrict "
          "the guest role.");
    }
    const double files = metrics.Sum("process_open_fds");
    if (files > kFullShare * metrics.Sum("process_max_fds") && files > 0) {
      Add(Severity::kWarning,
          fmt::format("{} has {:.0f} of at most {:.0f} files open", NameOf(patient), files,
                      metrics.Sum("process_max_fds")),
          "Raise the file descriptor limit (LimitNOFILE, ulimit -n). At the limit, the member cannot accept "
          "connections.");
    }
  }

  void Archive(const Patient& patient, const Metrics& metrics) {
    const auto time = [&metrics](std::string_view end) {
      const double seconds = metrics.Sum(fmt::format("kvorum_archive_restorable_{}_timestamp_seconds", end));
      return WallTime(std::chrono::seconds(static_cast<int64_t>(seconds)));
    };
    const bool leads = patient.status.leader() == patient.status.header().member_id();
    const double lag = metrics.Sum("kvorum_archive_lag_seconds");
    if (metrics.Sum("kvorum_archive_failing") > 0) {
      Add(leads ? Severity::kCritical : Severity::kWarning,
          fmt::format("the archive of {} is failing{}{}", NameOf(patient),
                      patient.archive_error.empty() ? "" : ": ", cli::ReadableKey(patient.archive_error)),
          "Check the server log, and that the member can write to the --archive location. Save a snapshot in "
          "the meantime.");
    } else if (lag > kLateArchive) {
      Add(Severity::kWarning, fmt::format("the archive of {} is {:.0f} s behind", NameOf(patient), lag),
          "Check whether the --archive location is slow.");
    } else if (leads && time("to") != WallTime()) {
      Add(Severity::kNote,
          fmt::format("the archive allows a point-in-time restore from {} to {}",
                      config::TimeText(time("from")), config::TimeText(time("to"))),
          "Run `kvorumutl verify` to check the whole archive.");
    }
  }

  void Add(Severity severity, std::string what, std::string advice) {
    findings_.push_back({severity, std::move(what), std::move(advice)});
  }

  const std::vector<Patient>& patients_;
  const health::ClusterHealth& health_;
  const bool runs_itself_;
  std::vector<Finding> findings_;
};

}  // namespace

std::string NameOf(const Patient& patient) {
  return patient.member.name().empty() ? patient.endpoint
                                       : fmt::format("{} ({})", patient.member.name(), patient.endpoint);
}

bool IsNearlyFull(const Patient& patient) {
  const auto quota = static_cast<double>(QuotaOf(patient));
  return quota > 0 && static_cast<double>(patient.status.dbsizeinuse()) > kFullShare * quota;
}

std::optional<Finding> Examine(const Certificate& certificate, std::string_view whose) {
  if (certificate.left > kSoon) return std::nullopt;
  const auto days = std::chrono::duration_cast<hours>(certificate.left).count() / 24;
  const std::string when = certificate.left.count() < 0 ? "has expired"
                           : days == 0                  ? "expires within a day"
                                                        : fmt::format("expires in {} days", days);
  return Finding{certificate.left < kVerySoon ? Severity::kCritical : Severity::kWarning,
                 fmt::format("{} of {} {}", certificate.what, whose, when),
                 "Replace the certificate file. Kvorum members reload certificates without a restart."};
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
    member.report = {.leader = MemberId(patient.status.leader()),
                     .term = patient.status.raftterm(),
                     .committed_index = patient.status.raftindex(),
                     .applied_index = patient.status.raftappliedindex(),
                     .database_bytes = patient.status.dbsize()};
  }
  return health;
}

std::vector<Finding> Examine(const health::ClusterHealth& health, const std::vector<Patient>& patients,
                             const std::vector<etcdserverpb::AlarmMember>& alarms,
                             const std::optional<History>& history) {
  const health::ClusterHealth outside = HealthOf(patients);
  Examination examination(patients, health);
  examination.Quorum();
  examination.Alarms(alarms);
  examination.Compression();
  if (history) examination.OldVersions(*history);
  for (size_t i = 0; i < patients.size(); ++i) {
    const health::MemberHealth* const seen = health.Find(outside.members[i].id);
    if (outside.members[i].answers) {
      examination.Member(patients[i], outside.EntriesBehind(outside.members[i]));
    } else if (seen != nullptr && health.IsWell(*seen)) {
      examination.Unreached(patients[i]);
    }
  }
  return examination.Take();
}

}  // namespace kvorum::ctl
