#include "node/health/member_problems.h"

#include <algorithm>
#include <string>

#include "base/counted.h"
#include "base/human_bytes.h"
#include "base/manual.h"
#include "base/shell_word.h"
#include "fmt/format.h"
#include "node/health/cluster_settings.h"
#include "node/health/problems.h"
#include "node/health/setting_advice.h"
#include "node/health/slow_requests.h"
#include "node/health/summary.h"

namespace kvorum::health {
namespace {

constexpr double kFullShare = 0.8;                 // of the quota, or of the file descriptors
constexpr int64_t kFragmentedBytes = 100'000'000;  // a smaller file is not worth a defragmentation
constexpr uint64_t kFarBehindEntries = 5'000;
// In seconds.
constexpr double kAdvisedP99Sync = 0.010;  // as etcd advises
constexpr double kSlowMeanSync = 0.100;
constexpr double kSlowMeanCommit = 2;
constexpr double kLateArchive = 60;
constexpr int64_t kDay = int64_t{24} * 3600;

std::string Size(int64_t bytes) { return HumanBytes(static_cast<uint64_t>(std::max<int64_t>(bytes, 0))); }

bool IsOutOfSpace(const ClusterHealth& health) {
  return std::ranges::contains(health.alarms, "NOSPACE", &Alarm::name);
}

std::string CheckCommand(const Profile& member) {
  return fmt::format("`kvorum --check-config{}`",
                     member.config_file.empty() ? "" : " --config-file " + ShellWord(member.config_file));
}

/// Whether the leader compacts, defragments and disarms the alarm by itself once keys are deleted.
bool LeaderFreesSpace(const ClusterHealth& health) {
  const MemberHealth* const leader = health.leader();
  const bool overrides_retention =
      leader != nullptr && leader->report && leader->report->space.overrides_retention;
  return !health.is_paused() && FindMemberWithoutSettings(health) == nullptr &&
         SettingInForce(health, settings::kAutoMaintenance).value_or(0) != 0 &&
         (SettingInForce(health, settings::kRetention) == 0 || overrides_retention);
}

class MemberProblems {
 public:
  MemberProblems(const ClusterHealth& health, const MemberHealth& member, std::vector<Problem>* problems)
      : health_(health), member_(member), name_(LabelIn(health, member)), problems_(*problems) {}

  void Find() {
    State();
    Links();
    if (member_.votes() && member_.profile().is_shadow) {
      Add(Code::kShadowPromoted, Severity::kCritical,
          fmt::format("the shadow {} has been promoted: it counts towards the quorum, but serves no client",
                      name_),
          fmt::format("Run `kvorumctl member remove {:x}` at another voter's client URL.",
                      member_.id.value()));
    }
    if (!member_.report) return;
    const Report& report = *member_.report;
    for (Problem& problem : FindServingProblems(report, name_)) {
      // Already reported as the state of the cluster or of the member.
      if (problem.code == Code::kNoLeader) continue;
      problem.member = member_.id;
      problems_.push_back(std::move(problem));
    }
    Data(report);
    Etcd(report);
    Database(report);
    FreeSpace(report);
    IgnoredSettings(report.profile);
    if (report.last_snapshot) Snapshot(*report.last_snapshot);
    if (!report.vitals) return;
    DiskLatency(*report.vitals);
    if (std::optional<Problem> slow = FindSlowRequests(health_, member_))
      problems_.push_back(*std::move(slow));
    Process(*report.vitals);
    Stability(report.vitals->trends);
    TlsFiles(*report.vitals);
    // A member that is starting has not checked the archive yet.
    if (!report.is_starting) Archive(*report.vitals);
  }

 private:
  void State() {
    const MemberState state = StateOf(health_, member_);
    const std::string detail = DetailOf(health_, member_);
    const std::string what =
        fmt::format("{}{} is {}{}{}", member_.votes() ? "" : fmt::format("the {} ", RoleOf(health_, member_)),
                    name_, Describe(state), detail.empty() ? "" : ": ", detail);
    // Only a voter's failure endangers the quorum.
    const Severity failure_severity = member_.votes() ? Severity::kCritical : Severity::kWarning;
    switch (state) {
      case MemberState::kUnreachable:
        return Add(Code::kMemberUnreachable, failure_severity, what, RemedyForUnreachable());
      case MemberState::kPartitioned:
      case MemberState::kLagging:
        return Add(Code::kMemberLagging, failure_severity, what,
                   "Check the network between the member and the leader, including large packets (MTU), and "
                   "the member's disk.");
      case MemberState::kCatchingUp:
      case MemberState::kResyncing:
      case MemberState::kWaiting:
        if (member_.report && member_.report->integrity.differs_from_etcd()) return;
        return Add(Code::kMemberStarting, Severity::kWarning, what,
                   "If this persists, check the member's server log.");
      case MemberState::kStalled:
      case MemberState::kCorrupt:
        return;  // see FindServingProblems
      case MemberState::kHealthy:
        return Replication();
    }
  }

  std::string RemedyForUnreachable() const {
    if (member_.error.contains("certificate"))
      return "Renew or correct the peer certificate that the error names. The members need no restart for "
             "that.";
    std::string restart =
        "Check the machine and the server log, and restart the member with its existing data directory.";
    if (health_.service() != ClusterHealth::Service::kAvailable) return restart;
    return restart + (health_.runs_itself()
                          ? " If the member is permanently lost, start a new machine with " +
                                SettingFor(health_, "join") + "."
                          : " If the member is permanently lost, remove it and add a new member.");
  }

  void Replication() {
    const bool differs = member_.report && (member_.report->integrity.differs_from_voter ||
                                            member_.report->integrity.differs_from_etcd());
    if (!member_.votes() && !member_.profile().is_replica && !health_.runs_itself() && !differs) {
      Add(Code::kMemberNotVoting, Severity::kNote, fmt::format("{} is a learner and does not vote", name_),
          "Let the learner catch up.", {fmt::format("kvorumctl member promote {:x}", member_.id.value())});
    }
    if (!member_.report) return;
    // Reports are of different ages. If the leader reports the progress, only the member's own backlog is
    // left to judge, which a busy member lets grow to the limit.
    const Report& report = *member_.report;
    const uint64_t behind =
        report.log ? report.committed_index - std::min(report.committed_index, report.applied_index)
                   : health_.EntriesBehind(member_);
    if (behind > (report.log ? 4 : 1) * kFarBehindEntries) {
      Add(Code::kMemberLagging, Severity::kWarning, fmt::format("{} is {} entries behind", name_, behind),
          "Check the member's disk and network.");
    }
  }

  void Links() {
    for (const MemberHealth& other : health_.members) {
      if (member_.id < other.id && member_.IsPartitionedFrom(other)) {
        Add(Code::kMembersApart, Severity::kWarning,
            fmt::format("{} and {} cannot reach each other", name_, LabelIn(health_, other)),
            "Check the network between their peer URLs.");
      }
    }
  }

  void Data(const Report& report) {
    if (report.integrity.differs_from_voter) {
      Add(Code::kHashMismatch, Severity::kCritical,
          fmt::format("{} has found a hash mismatch: its keys differ from a voter's", name_),
          report.profile.is_shadow
              ? "Do not migrate. `kvorumctl shadow report` has the details."
              : "Do not promote the member. `kvorumctl diff --with` finds the keys that differ. If the "
                "voters "
                "agree with each other, remove the member, and add it again with an empty data directory.");
    }
    for (const std::string& conflict : report.conflicts) {
      Add(Code::kHistoryConflict, Severity::kCritical, fmt::format("{} reports a {}", name_, conflict),
          AdviceOnConflict());
    }
    if (report.vitals && report.vitals->awaits_repair) {
      Add(Code::kMemberCorrupt, Severity::kCritical,
          fmt::format("{} has a corrupt file, and cannot repair itself yet", name_),
          "Do not restart the member. The server log says what the repair is waiting for.");
    }
    if (report.vitals && report.vitals->keeps_mismatched_files) {
      Add(Code::kFilesKept, Severity::kWarning,
          fmt::format(
              "{} has resynced after a hash mismatch or a forced start, and keeps its earlier, intact files",
              name_),
          "Check that the cluster has the data that you expect. Then delete the directories damaged/mismatch "
          "in the member's directories backend, snap and wal.");
    }
    if (report.vitals && report.vitals->keeps_imported_database) {
      Add(Code::kImportKept, Severity::kNote,
          fmt::format("{} keeps the database that it has imported from etcd, with a plain copy of all values "
                      "of that time",
                      name_),
          "Once you have a backup, empty the file member/snap/db.etcd-imported with `truncate -s 0`.");
    }
    if (report.repair.count > 0) {
      Add(Code::kMemberRepaired, Severity::kNote,
          fmt::format("{} has repaired corrupt or lost data (repairs: {})", name_, report.repair.count),
          "The server log gives the cause. If this happens again, replace the member's disk.");
    }
  }

  /// FindServingProblems reports an outvoted member.
  void Etcd(const Report& report) {
    const EtcdCheck check = report.integrity.etcd;
    if (check == EtcdCheck::kDisputed) {
      Add(Code::kDiffersFromEtcd, Severity::kCritical,
          fmt::format("the data of {} differs from etcd's: {}", name_, report.etcd_detail),
          report.profile.is_shadow
              ? "Do not migrate. `kvorumctl shadow report` has the details."
              : fmt::format("Stop the migration. Either side may have acknowledged writes that the other "
                            "lacks. Choose one side, and replace the other members: see {}.",
                            InManual("When the data differs", "guide/migration.md")));
    }
    if (check == EtcdCheck::kUnconfirmed || check == EtcdCheck::kSuspect) {
      const bool is_suspect = check == EtcdCheck::kSuspect;
      Add(Code::kUnconfirmed, is_suspect ? Severity::kWarning : Severity::kNote,
          fmt::format("the data of {} is unconfirmed{}: {}. To compare the members, run `kvorumctl endpoint "
                      "hashkv --cluster`",
                      name_, is_suspect ? ", and may differ from etcd's" : "", report.etcd_detail),
          "Before the next step of the migration, check that all members have the same hash, and the same "
          "value of the metric etcd_debugging_auth_revision.");
    }
  }

  void Database(const Report& report) {
    const MemberHealth* const leader = health_.leader();
    const bool is_compacted = leader != nullptr && leader->report && leader->report->space.is_reclaimed;
    const int64_t in_use = report.database_bytes_in_use;
    if (!is_compacted && report.quota_bytes > 0 &&
        static_cast<double>(in_use) > kFullShare * static_cast<double>(report.quota_bytes)) {
      Add(Code::kDatabaseFull, Severity::kWarning,
          fmt::format("{} uses {} of its quota of {}", name_, Size(in_use), Size(report.quota_bytes)),
          RemedyForFullDatabase(health_), CommandsForFullDatabase(health_));
    }
    if (report.space.uncompressed_live_bytes > 0) {
      Add(Code::kLiveDataLarge, Severity::kWarning,
          fmt::format(
              "the live data takes {} uncompressed, which exceeds the quota of {}: a Kubernetes API server "
              "needs memory for that size, and etcd would refuse writes",
              Size(report.space.uncompressed_live_bytes), Size(report.quota_bytes)),
          "Delete the keys that you do not need, and limit their prefix with `kvorumctl quota set`.\n"
          "If the size is intended, raise the quota with `kvorumctl settings set quota-backend-bytes SIZE`.");
    }
    if (report.database_bytes > kFragmentedBytes && in_use > 0 && in_use < report.database_bytes / 2 &&
        !MaintainsSpace(health_, member_)) {
      Add(Code::kDatabaseFragmented, Severity::kWarning,
          fmt::format("the database of {} takes {}, but only {} are in use", name_,
                      Size(report.database_bytes), Size(in_use)),
          "", {kDefragCommand});
    }
  }

  void FreeSpace(const Report& report) {
    const auto judge = [this](std::string_view disk, std::optional<int64_t> free, int64_t needed) {
      if (!free || *free >= needed) return;
      Add(Code::kDiskFull, Severity::kWarning,
          fmt::format("the {} of {} has {} free, but needs {}", disk, name_, Size(*free), Size(needed)),
          "Enlarge the disk, or free space outside the member's directories. A member exits when a disk "
          "write "
          "fails.");
    };
    judge("disk", report.disks.free_bytes, report.needed_disk_bytes());
    constexpr double kHour = 3600;
    const int64_t free = report.disks.free_bytes.value_or(0);
    const double lost_per_hour = report.vitals ? report.vitals->trends.disk_bytes_lost * kHour : 0;
    if (free >= report.needed_disk_bytes() && free < 10 * report.needed_disk_bytes() &&
        4 * lost_per_hour > static_cast<double>(free)) {
      Add(Code::kDiskFull, Severity::kWarning,
          fmt::format("the disk of {} has {} free, and loses {} an hour", name_, Size(free),
                      Size(static_cast<int64_t>(lost_per_hour))),
          "Find out what fills the disk, and enlarge the disk or free space before it is full.");
    }
    judge("WAL disk", report.disks.wal_free_bytes, report.disks.wal_growth_bytes);
  }

  void IgnoredSettings(const Profile& profile) {
    for (const std::string& setting : profile.ignored_settings) {
      Add(Code::kSettingIgnored, Severity::kWarning, fmt::format("{} ignores {}", name_, setting),
          fmt::format("Correct {}, and restart the member. {} finds such mistakes beforehand.",
                      profile.config_file.empty() ? "the member's settings"
                                                  : "the configuration file " + profile.config_file,
                      CheckCommand(profile)));
    }
  }

  /// Only the cluster's newest snapshot counts.
  void Snapshot(const LastSnapshot& snapshot) {
    const auto has_newer = [&snapshot](const MemberHealth& other) {
      return other.report && other.report->last_snapshot && other.report->last_snapshot->time > snapshot.time;
    };
    const std::string flaws = snapshot.Flaws();
    if (flaws.empty() || std::ranges::any_of(health_.members, has_newer)) return;
    Add(Code::kSnapshotIncomplete, Severity::kWarning,
        fmt::format("the last snapshot, which {} has sent, {}", name_, flaws),
        snapshot.lacks_v2_keys ? "Enable the authentication of the v3 API, and save a new snapshot as root."
                               : "Save a new snapshot from a member that has a leader.");
  }

  void TlsFiles(const Vitals& vitals) {
    for (const std::string& side : vitals.rejected_tls_files) {
      if (side == "peer-ca") {
        Add(Code::kTlsFilesRejected, Severity::kCritical,
            fmt::format(
                "{} keeps the peer connections of a removed CA open, because this member or most voters "
                "lack certificates that its CA file accepts",
                name_),
            "Give the members certificates of a trusted CA, or put the CA back into the file. Until then, "
            "restart no member, because a closed connection cannot be opened again.");
        continue;
      }
      Add(Code::kTlsFilesRejected, Severity::kWarning,
          fmt::format(
              "{} cannot load the changed TLS files of its {} port, and keeps using the previous ones", name_,
              side == "peer" ? "peer" : "client"),
          fmt::format("Correct the file before the member restarts. The server log and {} name the file.",
                      CheckCommand(member_.profile())));
    }
  }

  void DiskLatency(const Vitals& vitals) {
    const auto add = [this](Severity severity, std::string_view what, double seconds) {
      Add(Code::kDiskSlow, severity,
          fmt::format("the disk of {} is slow: {} {:.0f} ms", name_, what, seconds * 1000),
          "Use an SSD that no other program writes to.");
    };
    if (vitals.mean_sync >= kSlowMeanSync) {
      add(Severity::kWarning, "WAL syncs take on average", vitals.mean_sync);
    } else if (vitals.mean_commit >= kSlowMeanCommit) {
      add(Severity::kWarning, "database commits take on average", vitals.mean_commit);
    } else if (vitals.p99_sync > kAdvisedP99Sync) {
      add(Severity::kNote, "1% of WAL syncs take more than", vitals.p99_sync);
    }
  }

  void Process(const Vitals& vitals) {
    if (vitals.open_files > kFullShare * vitals.max_files && vitals.max_files > 0) {
      Add(Code::kOpenFiles, Severity::kWarning,
          fmt::format("{} has {:.0f} of at most {:.0f} files open", name_, vitals.open_files,
                      vitals.max_files),
          "Raise the file descriptor limit (LimitNOFILE, ulimit -n). At the limit, the member cannot accept "
          "connections.");
    }
    if (vitals.refused_requests > 0) {
      Add(Code::kOverloaded, Severity::kWarning,
          fmt::format("{} is overloaded, and has just refused requests (requests: {:.0f})", name_,
                      vitals.refused_requests),
          "`kvorumctl top`, run by a user with the root role, shows the heaviest clients.");
    }
    if (vitals.refused_connections > 0) {
      Add(Code::kOverloaded, Severity::kWarning,
          fmt::format(
              "{} is at its connection limit, and has just closed client connections (connections: {:.0f})",
              name_, vitals.refused_connections),
          "Stop the client that leaks connections, which the server log names, or raise the member's memory "
          "limit and file descriptor limit.");
    }
    if (vitals.keeps_dictionaries) {
      Add(Code::kDictionariesKept, Severity::kWarning,
          fmt::format("{} needs shared compression dictionaries to fit its data into half of the quota, so a "
                      "user who measures sizes can test guesses of other users' values",
                      name_),
          "Raise the quota: kvorumctl settings set quota SIZE");
    }
    for (const auto& [kind, certificate] : vitals.certificates) {
      if (std::optional<Problem> problem = FindCertificateProblem(kind, certificate, name_))
        Add(problem->code, problem->severity, std::move(problem->what), std::move(problem->remedy));
    }
  }

  void Stability(const Trends& trends) {
    constexpr double kMaxLeaderChanges = 4;
    constexpr double kMaxRoundTrip = 0.15;
    const auto add = [this](std::string what) {
      Add(Code::kUnstable, Severity::kWarning, std::move(what),
          "Check the network between the members, and their disks and CPU. If the members are far apart on "
          "purpose, raise heartbeat-interval and election-timeout. The problem ends after 15 quiet minutes.");
    };
    if (trends.leader_changes > kMaxLeaderChanges)
      add(fmt::format("{} has seen {:.0f} leader changes or transfers in 15 minutes", name_,
                      trends.leader_changes));
    if (trends.failed_proposals > 1)
      add(fmt::format("{:.0f} writes a second have failed at {} for 10 minutes", trends.failed_proposals,
                      name_));
    const auto is_starved = [](const MemberHealth& one) {
      return one.report && one.report->vitals && one.report->vitals->latency.is_starved();
    };
    if (trends.round_trip > kMaxRoundTrip && std::ranges::none_of(health_.members, is_starved))
      add(fmt::format("some round trips from {} to other members have taken over 100 ms for 10 minutes",
                      name_));
  }

  void Archive(const Vitals& vitals) {
    if (vitals.archive_cannot_delete && !vitals.is_archive_failing) {
      Add(Code::kArchiveFailing, Severity::kWarning,
          fmt::format("{} cannot delete from the archive, which therefore grows beyond its limits", name_),
          "The server log has the error. Allow the member to delete objects at the archive's location.");
    }
    if (vitals.is_archive_failing && !vitals.awaits_base_backup) {
      Add(Code::kArchiveFailing, &member_ == health_.leader() ? Severity::kCritical : Severity::kWarning,
          fmt::format("the archive of {} is failing", name_),
          "Check the server log, and that the member can write to the archive's location. Under systemd, a "
          "folder "
          "is read-only unless `ReadWritePaths=` named it and it existed when the service started. Save a "
          "snapshot in "
          "the meantime, or move the leadership to a member that can write.");
    } else if (vitals.archive_lag > kLateArchive) {
      Add(Code::kArchiveBehind, Severity::kWarning,
          fmt::format("the archive of {} is {:.0f} s behind", name_, vitals.archive_lag),
          "Check whether the archive's location is slow.");
    }
    if (const int64_t revision = vitals.archive_ahead_revision; revision != 0) {
      Add(Code::kArchiveAhead, Severity::kCritical,
          fmt::format("the archive has acknowledged writes, up to revision {}, that {} lacks", revision,
                      name_),
          fmt::format("Either the cluster was started on old data and reuses revisions that clients may "
                      "remember, or a copy of a member has written to the archive. `kvorumutl list` names "
                      "the timeline with those writes, which is kept until you decide. Restore one of the "
                      "timelines with --timeline, which also makes clients read again. To only give the "
                      "writes up, restart the members with {} set to {}.",
                      SettingFor(health_, "abandon-revision"), revision));
    }
    if (vitals.is_archive_cut_short) {
      Add(Code::kArchiveCutShort, Severity::kWarning,
          fmt::format("the size limit of {} has removed recent history from the archive", name_),
          fmt::format("Restart the members with a higher {}. If less history is enough, set a shorter {}.",
                      SettingFor(health_, "archive-keep-bytes"), SettingFor(health_, "archive-keep")));
    }
  }

  void Add(Code code, Severity severity, std::string what, std::string remedy,
           std::vector<std::string> commands = {}) {
    problems_.push_back(
        {code, severity, member_.id, std::move(what), std::move(remedy), std::move(commands)});
  }

  const ClusterHealth& health_;
  const MemberHealth& member_;
  const std::string name_;
  std::vector<Problem>& problems_;
};

}  // namespace

void AddMemberProblems(const ClusterHealth& health, const MemberHealth& member,
                       std::vector<Problem>& problems) {
  MemberProblems(health, member, &problems).Find();
}

std::string RemedyForFullDatabase(const ClusterHealth& health) {
  return fmt::format(
      "To keep all keys and old revisions, {}{}.\n"
      "To free space instead, delete the keys that you do not need. {}",
      FindMemberWithoutSettings(health) == nullptr
          ? "raise the quota with `kvorumctl settings set quota-backend-bytes SIZE`"
          : "restart all members with a higher " + SettingFor(health, settings::kQuota),
      IsOutOfSpace(health) ? ", and run `kvorumctl alarm disarm`" : "",
      LeaderFreesSpace(health)
          ? "The leader then frees their space, and discards old revisions as needed."
          : "The next steps discard all old revisions, and may report errors about members that are down.");
}

std::vector<std::string> CommandsForFullDatabase(const ClusterHealth& health) {
  if (LeaderFreesSpace(health)) return {};
  std::vector<std::string> commands = {kCompactCommand, kDefragCommand};
  if (IsOutOfSpace(health)) commands.emplace_back("kvorumctl alarm disarm");
  return commands;
}

std::vector<Problem> FindServingProblems(const Report& report, std::string_view name) {
  std::vector<Problem> problems;
  const auto add = [&](Code code, Severity severity, std::string_view what, std::string_view remedy) {
    problems.push_back({code, severity, report.id, fmt::format("{} {}", name, what), std::string(remedy)});
  };
  if (const std::string_view why = report.stall.Why(); !why.empty()) {
    add(report.stall.degree == Stall::Degree::kHung ? Code::kMemberHung : Code::kMemberStalled,
        Severity::kCritical, fmt::format("is stalled: {}", why), "Check the member's disk.");
  }
  if (report.integrity.is_doomed)
    add(Code::kMemberCorrupt, Severity::kCritical, fmt::format("is corrupt: {}", kUnrepairableMessage),
        "Check the member's disk.");
  if (report.integrity.has_hash_mismatch) {
    add(Code::kHashMismatch, Severity::kCritical,
        report.integrity.is_copy
            ? "has a hash mismatch with another voter, and its data is an unconfirmed copy"
            : "has a hash mismatch with another voter",
        fmt::format("If this persists, no quorum agrees on one hash. Find out which member has the correct "
                    "data; an unconfirmed copy is not independent evidence. Transfer leadership to the "
                    "correct member, then "
                    "resync the others one at a time, without removing them: see {}.",
                    InManual("Repair", "guide/disaster-recovery.md")));
  }
  if (report.integrity.etcd == EtcdCheck::kOutvoted) {
    add(Code::kDiffersFromEtcd, Severity::kCritical,
        fmt::format("serves no client, because its data differs from etcd's: {}", report.etcd_detail),
        "Do not stop or replace another member until this member has resynced from the etcd leader, which "
        "takes about a minute and the time for a snapshot.");
  }
  if (report.leader == MemberId(0))
    add(Code::kNoLeader, Severity::kCritical, "has no leader", AdviceOn(ClusterHealth::Service::kNoLeader));
  if (report.awaits_vote) {
    add(Code::kMemberNotVoting, Severity::kWarning, "is not ready until promoted to voter",
        "Do not stop another member yet. `kvorumctl status` shows what autopilot is waiting for.");
  }
  return problems;
}

std::optional<Problem> FindCertificateProblem(std::string_view kind, const Vitals::Certificate& certificate,
                                              std::string_view owner_name) {
  const int64_t seconds_left = certificate.seconds_left;
  // Automatic renewals are due when a third of the lifetime is left.
  const int64_t lifetime = certificate.lifetime_seconds > 0 ? certificate.lifetime_seconds : INT64_MAX;
  if (seconds_left > std::min(30 * kDay, lifetime / 4)) return std::nullopt;
  const std::string_view what = kind == "server-ca" ? "a client CA certificate"
                                : kind == "peer"    ? "the peer certificate"
                                : kind == "peer-ca" ? "a peer CA certificate"
                                : kind == "ca"      ? "a CA certificate"
                                                    : "the certificate";
  const std::string when = seconds_left < 0      ? "has expired"
                           : seconds_left < kDay ? "expires within a day"
                                                 : "expires in " + Counted(seconds_left / kDay, "day");
  return Problem{Code::kCertificateExpires,
                 seconds_left < std::min(7 * kDay, lifetime / 10) ? Severity::kCritical : Severity::kWarning,
                 MemberId(0), fmt::format("{} of {} {}", what, owner_name, when),
                 kind.ends_with("ca")
                     ? fmt::format("Rotate the CA in the steps of {}. Do not simply replace the CA file: "
                                   "certificates from the old CA would be rejected at the next connection.",
                                   InManual("Rotate a CA", "guide/security.md"))
                     : "Replace the certificate file. Kvorum members reload certificates without a restart."};
}

}  // namespace kvorum::health
