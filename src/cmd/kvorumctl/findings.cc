#include "cmd/kvorumctl/findings.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_join.h"
#include "base/shell_word.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "config/time_text.h"
#include "fmt/format.h"
#include "health/cluster_health.h"

namespace kvorum::ctl {
namespace {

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

std::string NameOf(const Patient& patient) {
  return patient.member.name().empty() ? patient.endpoint
                                       : fmt::format("{} ({})", patient.member.name(), patient.endpoint);
}

/// etcd before 3.6 has it only among its metrics. 0: not known.
int64_t QuotaOf(const Patient& patient) {
  if (patient.status.dbsizequota() > 0 || !patient.metrics) return patient.status.dbsizequota();
  return static_cast<int64_t>(patient.metrics->Sum("etcd_server_quota_backend_bytes"));
}

bool RunsItself(const Patient& patient) {
  return patient.metrics && patient.metrics->Sum(R"(kvorum_ability_in_use{name="autopilot"})") > 0;
}

/// The cluster as it looks from here, with the members in the same order.
health::ClusterHealth HealthOf(const std::vector<Patient>& patients) {
  health::ClusterHealth health;
  for (const Patient& patient : patients) {
    health::MemberHealth& member = health.members.emplace_back();
    member.id = MemberId(patient.member.id());
    member.role = patient.member.islearner() ? cluster::Role::kLearner : cluster::Role::kVoter;
    member.answers = patient.error.empty();
    if (!member.answers) continue;
    member.report = {.leader = MemberId(patient.status.leader()),
                     .committed_index = patient.status.raftindex(),
                     .applied_index = patient.status.raftappliedindex()};
  }
  return health;
}

class Examination {
 public:
  Examination(const std::vector<Patient>& patients, const health::ClusterHealth& health)
      : patients_(patients), health_(health), runs_itself_(std::ranges::any_of(patients, RunsItself)) {}

  void Quorum() {
    const size_t voters = health_.voters();
    std::set<uint64_t> leaders;
    std::set<std::string> versions;
    for (const Patient& patient : patients_) {
      if (!patient.error.empty()) {
        Add(Severity::kCritical, fmt::format("{} does not answer: {}", NameOf(patient), patient.error),
            runs_itself_
                ? "Check its log and restart it. If it is lost for good, start a new machine with --join."
                : "Check its log and restart it. If it is lost for good, remove it and add a new one.");
        continue;
      }
      leaders.insert(patient.status.leader());
      versions.insert(patient.status.version());
    }
    if (voters > 0 && health_.FailureTolerance() < 0) {
      const size_t up = health_.CountVoters([](const health::MemberHealth& voter) { return voter.answers; });
      Add(Severity::kCritical, fmt::format("only {} of {} voting members answer, so writes fail", up, voters),
          "Start members until more than half of them are running.");
    } else if (leaders.contains(0)) {
      Add(Severity::kCritical, "there is no leader, so writes fail",
          "If this persists, check that the members can reach each other's peer URLs.");
    } else if (leaders.size() > 1) {
      Add(Severity::kWarning, "the members disagree about who is the leader",
          "Run the command again. If this persists, the network is partitioned.");
    }
    if (versions.size() > 1) {
      Add(Severity::kNote,
          fmt::format("the members run different versions: {}", absl::StrJoin(versions, ", ")),
          "Finish the upgrade.");
    }
    if (voters == 1) {
      Add(Severity::kNote, "there is only one voting member: if it fails, the cluster is down",
          "Run three members.");
    } else if (health_.HasUselessVoter()) {
      Add(Severity::kNote,
          fmt::format("{} voting members tolerate no more failures than {}", voters, voters - 1),
          runs_itself_ ? "If this persists, `status` says why." : "Add a member, or remove one.");
    }
  }

  void Alarms(const std::vector<etcdserverpb::AlarmMember>& alarms) {
    for (const etcdserverpb::AlarmMember& alarm : alarms) {
      if (alarm.alarm() == etcdserverpb::NOSPACE) {
        Add(Severity::kCritical,
            fmt::format("member {:x} has used up its quota, so writes are refused", alarm.memberid()),
            runs_itself_
                ? "Delete keys, or raise --quota-backend-bytes. `status` says what fills it."
                : "Delete keys, then run: compaction REVISION, defrag --cluster, alarm disarm. Or raise "
                  "--quota-backend-bytes.");
      } else {
        Add(Severity::kCritical,
            fmt::format("the data of member {:x} differs from that of the others ({})", alarm.memberid(),
                        etcdserverpb::AlarmType_Name(alarm.alarm())),
            "It repairs itself if a majority agrees against it. If the alarm stays, take a snapshot of a "
            "good "
            "member, and replace the bad one.");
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
        fmt::format("only some members compress their values; not {}", absl::StrJoin(without, ", ")),
        "These fill their quota sooner. Give --compression to all members.");
  }

  void OldVersions(const History& history) {
    Add(Severity::kWarning,
        fmt::format("history fills the quota: about {} are old versions of keys",
                    cli::HumanBytes(static_cast<uint64_t>(history.bytes))),
        fmt::format("Deleting keys will not help. Run `compaction {}`, and set --auto-compaction-retention "
                    "so that it does not happen again.",
                    history.revision));
  }

  void Member(const Patient& patient, uint64_t entries_behind) {
    const etcdserverpb::StatusResponse& status = patient.status;
    const auto size = [](int64_t bytes) { return cli::HumanBytes(static_cast<uint64_t>(bytes)); };
    if (IsNearlyFull(patient)) {
      Add(Severity::kWarning,
          fmt::format("{} uses {} of its quota of {}", NameOf(patient), size(status.dbsizeinuse()),
                      size(QuotaOf(patient))),
          "Delete keys and compact, or raise --quota-backend-bytes. When the quota is used up, writes are "
          "refused.");
    }
    if (status.dbsize() > kLooseBytes &&
        static_cast<double>(status.dbsizeinuse()) < kLooseShare * static_cast<double>(status.dbsize())) {
      Add(Severity::kWarning,
          fmt::format("the database of {} takes {}, but only {} are in use", NameOf(patient),
                      size(status.dbsize()), size(status.dbsizeinuse())),
          fmt::format("defrag --endpoints {}", ShellWord(patient.endpoint)));
    }
    if (entries_behind > kFarBehind) {
      Add(Severity::kWarning, fmt::format("{} is {} entries behind", NameOf(patient), entries_behind),
          "Check its disk and its network.");
    }
    if (status.islearner() && !runs_itself_) {
      Add(Severity::kNote, fmt::format("{} is a learner and does not vote", NameOf(patient)),
          fmt::format("member promote {:x}", status.header().member_id()));
    }
    for (const std::string& error : status.errors()) {
      if (error.find("is stalled") != std::string::npos) {
        Add(Severity::kCritical, fmt::format("{} reports: {}", NameOf(patient), error), "Check its disk.");
      } else if (error.find("NOSPACE") == std::string::npos && error.find("CORRUPT") == std::string::npos) {
        Add(Severity::kWarning, fmt::format("{} reports: {}", NameOf(patient), error), "Check its log.");
      }
    }
    for (const Certificate& certificate : patient.certificates) {
      if (std::optional<Finding> finding = Examine(certificate, NameOf(patient)))
        findings_.push_back(*std::move(finding));
    }
    if (patient.metrics) Machine(patient, *patient.metrics);
    if (patient.metrics) Archive(patient, *patient.metrics);
  }

  std::vector<Finding> Take() {
    std::ranges::stable_sort(findings_, {}, &Finding::severity);
    return std::move(findings_);
  }

 private:
  void Machine(const Patient& patient, const Metrics& metrics) {
    const auto slowest = [&metrics](const std::string& name) {
      return metrics.Sum(name + "_count") < kEnough ? std::nullopt : metrics.Quantile(name, 0.99);
    };
    const auto log = slowest("etcd_disk_wal_fsync_duration_seconds");
    if (log && *log > kSlowLog) {
      Add(Severity::kWarning,
          fmt::format("the disk of {} is slow: one in a hundred log writes takes more than {:.0f} ms",
                      NameOf(patient), *log / 2 * 1000),
          "Use an SSD that no other program writes to.");
    }
    const auto commit = slowest("etcd_disk_backend_commit_duration_seconds");
    if (commit && *commit > kSlowCommit && (!log || *log <= kSlowLog)) {
      Add(Severity::kWarning, fmt::format("the database commits of {} are slow", NameOf(patient)),
          "Check whether other programs write to its disk.");
    }
    if (metrics.clock_ahead && std::chrono::abs(*metrics.clock_ahead) > kClockOff) {
      Add(Severity::kWarning,
          fmt::format("the clock of {} is {} s {} the clock here", NameOf(patient),
                      std::abs(metrics.clock_ahead->count()),
                      metrics.clock_ahead->count() > 0 ? "ahead of" : "behind"),
          "Synchronize both machines with the same time servers. Certificates and logs depend on it.");
    }
    if (metrics.Sum("kvorum_server_hash_disputed") > 0) {
      Add(Severity::kCritical, fmt::format("{} and another member have different data", NameOf(patient)),
          "If this persists, no majority agrees: compare `endpoint hashkv`, and replace the member that is "
          "wrong.");
    }
    if (metrics.Sum("kvorum_server_awaits_repair") > 0) {
      Add(Severity::kCritical,
          fmt::format("{} has a damaged file, and cannot repair itself yet", NameOf(patient)),
          "Do not restart it. Its log says what the repair waits for.");
    }
    if (const double repairs = metrics.Sum("kvorum_server_repairs_total"); repairs > 0) {
      Add(Severity::kNote,
          fmt::format("{} has repaired damaged or lost data (times: {:.0f})", NameOf(patient), repairs),
          "Its log says why. If it happens again, replace its disk.");
    }
    if (metrics.Sum("kvorum_v2_open") > 0) {
      Add(Severity::kWarning,
          fmt::format(
              "authentication is on, but the v2 API of {} is open: anybody can read and write its keys",
              NameOf(patient)),
          "Start it with --enable-v2=false, or enable the v2 API's own authentication and restrict its role "
          "guest.");
    }
    const double files = metrics.Sum("process_open_fds");
    if (files > kFullShare * metrics.Sum("process_max_fds") && files > 0) {
      Add(Severity::kWarning,
          fmt::format("{} has {:.0f} of at most {:.0f} files open", NameOf(patient), files,
                      metrics.Sum("process_max_fds")),
          "Raise its limit (LimitNOFILE, ulimit -n). At the limit, it cannot accept connections.");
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
          fmt::format("the archive of {} cannot be relied on{}{}", NameOf(patient),
                      patient.archive_error.empty() ? "" : ": ", cli::ReadableKey(patient.archive_error)),
          "Check its log, and that it can write to the place of --archive. Take a snapshot meanwhile.");
    } else if (lag > kLateArchive) {
      Add(Severity::kWarning, fmt::format("the archive of {} is {:.0f} s behind", NameOf(patient), lag),
          "Check whether the place of --archive is slow.");
    } else if (leads && time("to") != WallTime()) {
      Add(Severity::kNote,
          fmt::format("the archive can restore every point from {} to {}", config::TimeText(time("from")),
                      config::TimeText(time("to"))),
          "`kvorumutl verify` reads all of it.");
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
                 "Replace it in its file. Members of Kvorum reload it without a restart."};
}

std::vector<Finding> Examine(const std::vector<Patient>& patients,
                             const std::vector<etcdserverpb::AlarmMember>& alarms,
                             const std::optional<History>& history) {
  const health::ClusterHealth health = HealthOf(patients);
  Examination examination(patients, health);
  examination.Quorum();
  examination.Alarms(alarms);
  examination.Compression();
  if (history) examination.OldVersions(*history);
  for (size_t i = 0; i < patients.size(); ++i) {
    if (health.members[i].answers) examination.Member(patients[i], health.EntriesBehind(health.members[i]));
  }
  return examination.Take();
}

}  // namespace kvorum::ctl
