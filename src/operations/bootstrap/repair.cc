#include "operations/bootstrap/repair.h"

#include <algorithm>
#include <memory>
#include <set>

#include "base/damaged_files.h"
#include "base/file_state.h"
#include "base/status.h"
#include "consensus/replication/errors.h"
#include "consensus/wal/disk_space.h"
#include "fmt/format.h"
#include "node/recovery/repair.h"
#include "operations/bootstrap/answers.h"
#include "operations/bootstrap/config_check.h"
#include "operations/bootstrap/repair_facts.h"
#include "operations/bootstrap/salvage.h"
#include "operations/bootstrap/set_aside.h"
#include "operations/bootstrap/shadow_directory.h"
#include "store/backend/backend_format.h"

namespace kvorum::bootstrap {
namespace {

using recovery::OwnLog;
using Stage = Repair::Stage;
using Evidence = Repair::Evidence;

/// Long enough to read a whole database.
constexpr std::chrono::minutes kVerifyTimeout(10);

Evidence EvidenceOf(const absl::Status& corruption) {
  if (replication::IsForgotten(corruption)) return Evidence::kStale;
  if (Classify(corruption) == FileState::kUnreadable) return Evidence::kUnreadable;
  return HasTag(corruption, StatusTag::kBadChecksum) ? Evidence::kInFiles : Evidence::kReported;
}

/// One attempt to get a repair from Stage::kDetected to Stage::kResyncing.
class Repairer {
 public:
  Repairer(const Options& options, IdentityFile* file, ClusterMap others)
      : options_(options),
        env_(*options.wal.env),
        layout_(LayoutOf(options.data_dir, options.wal_dir)),
        file_(*file),
        known_(file->Get()),
        others_(std::move(others)) {}

  absl::Status Run(bool has_waited) {
    if (repair_.stage == Stage::kDetected) {
      KVORUM_ASSIGN_OR_RETURN(const bool holds, CheckAgain(has_waited));
      if (!holds) return WithdrawFinding();
      KVORUM_RETURN_IF_ERROR(Decide(has_waited));
    }
    if (repair_.stage == Stage::kDecided) KVORUM_RETURN_IF_ERROR(SetOldFilesAside());
    repair_.stage = Stage::kResyncing;
    return Save();
  }

 private:
  absl::Status Save() {
    return file_.Update([this](IdentityRecord& record) { record.repair = repair_; });
  }

  std::string database_path() const { return fmt::format("{}/{}", layout_.backend_dir, backend::kDataFile); }

  /// Whether the finding still holds.
  absl::StatusOr<bool> CheckAgain(bool has_waited) {
    if (!recovery::NeedsRecheck(repair_, has_waited)) return true;
    const absl::StatusOr<uint64_t> applied = options_.verify_database(database_path());
    const bool has_database = Classify(applied.status()) != FileState::kAbsent;
    absl::Status read =
        has_database && !applied.ok() ? applied.status() : VerifyLog(options_, known_, applied.value_or(0));
    const FileState state = Classify(read);
    switch (recovery::JudgeRecheck(repair_, state, has_waited)) {
      case recovery::RecheckVerdict::kRepair:
        if (state != FileState::kAbsent && state != FileState::kCorrupt) return true;
        repair_.is_mismatch = false;
        if (std::exchange(repair_.evidence, Evidence::kInFiles) == Evidence::kReported)
          KVORUM_RETURN_IF_ERROR(Save());
        return true;
      case recovery::RecheckVerdict::kNoRepair:
        if (read.ok())
          KVORUM_LOG(*options_.wal.logger, kWarn,
                     "the data files are intact on a second check; no repair is needed",
                     {"was", repair_.last.reason});
        return false;
      case recovery::RecheckVerdict::kWait:
        return WaitingError(absl::StrCat("for a file to become readable: ", read.message()));
      case recovery::RecheckVerdict::kFail:
        break;
    }
    return read;
  }

  absl::Status WithdrawFinding() {
    repair_ = recovery::WithoutFinding(repair_);
    return Save();
  }

  absl::Status Decide(bool has_waited) {
    const std::optional<OwnLog> own = ReadOwnState();
    absl::StatusOr<health::ClusterHealth> health = PollMembers();
    const recovery::VoterLists lists = VoterListsOf(known_, answers_);
    const absl::StatusOr<recovery::Verdict> verdict =
        health.ok() ? recovery::JudgeRecovery(*health, own, has_waited, &lists) : health.status();
    if (absl::IsUnavailable(verdict.status())) return Wait(own, verdict.status().message());
    if (absl::IsAlreadyExists(verdict.status()))
      return absl::FailedPreconditionError(verdict.status().message());
    if (!verdict.ok()) return GiveUp(verdict.status());
    // A disk that corrupts every write must not keep the leader sending snapshots.
    if (repair_.interrupts && !has_waited) return Wait(own, "the previous repair did not complete");

    if (std::exchange(repair_.is_guess, false)) repair_.interrupts = false;  // the files may be intact
    if (!verdict->keeps_files) {
      if (!repair_.interrupts) KVORUM_RETURN_IF_ERROR(RemoveAside(env_, layout_));
      repair_.erases = options_.free_bytes && !recovery::HasSpaceForBoth(MeasureDiskSpace(), *health);
      if (repair_.is_mismatch) KVORUM_RETURN_IF_ERROR(AwaitSpaceForIntactFiles(own));
      if (recovery::JudgeErasure(repair_) == recovery::Erasure::kNeedsVerifiedSource &&
          !IsSourceVerified(*health))
        return Wait(own,
                    "the disk has no room for both the old and the new files, and no other member has "
                    "verified yet that its data is intact");
    }

    repair_ = recovery::WithVerdict(repair_, *verdict);
    if (verdict->keeps_files) {
      KVORUM_LOG(*options_.wal.logger, kWarn,
                 "a majority of the members has stale data directories; continuing with this member's data, "
                 "which is the newest");
    } else {
      KVORUM_LOG(
          *options_.wal.logger, kWarn, "repairing this member: resyncing its data from the other members",
          {"reason", repair_.last.reason},
          {"old-files", fmt::format("{}/*/{}", layout_.member_dir, kDamagedDirectory)},
          {"term", repair_.term.value()}, {"votes-again-from-index", repair_.min_log_end.index.value()});
    }
    return file_.Update([&](IdentityRecord& record) {
      record.stage = std::max(record.stage, IdentityRecord::Stage::kMember);
      record.id = known_.id;
      record.cluster = known_.cluster;
      record.history = known_.history;
      record.peers = PeersIn(known_, *health);
      if (cluster::AllHave({health->members.begin(), health->members.end()}, cluster::kPeerEncryption))
        record.requires_tls = true;
      record.repair = repair_;
    });
  }

  absl::Status AwaitSpaceForIntactFiles(const std::optional<OwnLog>& own) const {
    absl::Status space = AwaitRemovalOfMismatchedFiles(env_, layout_);
    if (space.ok() && recovery::JudgeErasure(repair_) == recovery::Erasure::kNeedsOperator) {
      space = WaitingError(
          "for disk space: this member's files are intact, and the disk has no room to keep them during the "
          "resync. Free disk space, or stop the member, move its data directory away, and start the member "
          "with --initial-cluster-state=existing");
    }
    if (!space.ok()) ReportWaiting(own);
    return space;
  }

  absl::Status Wait(const std::optional<OwnLog>& own, absl::string_view why) const {
    ReportWaiting(own);
    return WaitingError(absl::StrCat("for other members before starting the repair: ", why));
  }

  void ReportWaiting(const std::optional<OwnLog>& own) const {
    const recovery::Bounds bounds = own.value_or(OwnLog()).bounds;
    const health::LogReach reach{.last_term = bounds.min_log_end.term.value(),
                                 .last_index = bounds.min_log_end.index.value(),
                                 .is_waiting = true};
    if (options_.on_waiting) {
      options_.on_waiting({.term = bounds.term.value(),
                           .log = reach,
                           .repair = repair_.last,
                           .cluster = known_.cluster,
                           .id = known_.id,
                           .history = known_.history});
    }
  }

  /// Completes the IDs and peers in `known_` from the readable files, and returns the state of the WAL.
  std::optional<OwnLog> ReadOwnState() {
    const Salvage salvage = ReadSalvage(layout_, options_.wal);
    if (known_.id == MemberId(0) && salvage.owner) {
      known_.cluster = ClusterId(salvage.owner->cluster_id);
      known_.id = MemberId(salvage.owner->node_id);
    }
    if (!known_.peers && !salvage.members.empty()) {
      known_.peers.emplace();
      for (const cluster::Member& member : salvage.members) {
        if (!IsSelf(member))
          known_.peers->others[member.id] = {.urls = member.peer_urls, .votes = member.votes()};
      }
    }
    return recovery::JudgeOwnLog(repair_, salvage.log);
  }

  /// Where other members may be.
  std::set<Urls> Addresses() const {
    std::set<Urls> addresses;
    if (known_.peers) {
      for (const auto& [id, peer] : known_.peers->others) addresses.insert(peer.urls);
      if (!known_.peers->has_voter()) return {};
    }
    for (const auto& [name, urls] : others_) addresses.insert(urls);
    return addresses;
  }

  bool IsSelf(const cluster::Member& member) const {
    if (known_.id != MemberId(0)) return member.id == known_.id;
    return SameUrls(options_, member.peer_urls, options_.advertise_peer_urls).ok();
  }

  std::vector<PeerAnswer> Ask(const std::vector<Urls>& addresses) const {
    auto reports = CallEach<health::Report>(options_, addresses, &member::PeerCalls::Report)->All();
    auto lists = CallEach<member::PeerMembers>(options_, addresses, &member::PeerCalls::Members)->All();
    std::vector<PeerAnswer> answers;
    answers.reserve(addresses.size());
    for (size_t i = 0; i < addresses.size(); ++i)
      answers.push_back({std::move(reports[i]), std::move(lists[i])});
    return answers;
  }

  /// The member list of the peer with the highest applied index.
  absl::StatusOr<std::vector<cluster::Member>> FindMembers() {
    const std::set<Urls> known = Addresses();
    if (known.empty() && !known_.peers)
      return absl::FailedPreconditionError(
          "the member list is lost (if the cluster has other members, list them in --initial-cluster)");
    if (known.empty() || options_.calls == nullptr) return recovery::OnlyVoterError();
    answers_ = CollectAnswers(
        known_, known, [this](const cluster::Member& member) { return IsSelf(member); },
        [this](const std::vector<Urls>& addresses) { return Ask(addresses); });
    const PeerAnswer* const newest = FindNewest(known_, answers_);
    if (newest == nullptr) {
      if (std::vector<cluster::Member> members = RememberedMembers(known_); !members.empty()) return members;
      return absl::UnavailableError("no member with intact data is reachable");
    }
    const health::Report report = newest->report.value_or(health::Report());
    const std::vector<cluster::Member>& members = newest->members->members;
    const auto self = std::ranges::find_if(members, [this](const auto& member) { return IsSelf(member); });
    if (self == members.end()) {
      // A lagging peer may not have applied this member's addition yet.
      const bool is_current = report.leader != MemberId(0) && report.applied_index >= report.committed_index;
      return absl::Status(is_current ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kUnavailable,
                          "this member is not in the member list of the other members");
    }
    known_.cluster = newest->members->cluster_id;
    known_.id = self->id;
    known_.history = identity::Adopt(known_.history, report.history.value_or(identity::HistoryId()));
    return members;
  }

  absl::StatusOr<health::ClusterHealth> PollMembers() {
    KVORUM_ASSIGN_OR_RETURN(std::vector<cluster::Member> members, FindMembers());
    std::vector<Urls> addresses;
    addresses.reserve(members.size());
    for (const cluster::Member& member : members) addresses.push_back(member.peer_urls);
    std::vector<absl::StatusOr<health::Report>> reports =
        CallEach<health::Report>(options_, addresses, &member::PeerCalls::Report)->All();
    for (size_t i = 0; i < members.size(); ++i) {
      // An open connection would keep leading to the wrong process, even after the name has moved back.
      if (reports[i].ok() && (reports[i]->id != members[i].id || !reports[i]->IsOfHistory(known_.history)))
        options_.calls->Disconnect(addresses[i]);
      if (members[i].id != known_.id) continue;
      // The member has moved to another machine, and this is the old directory.
      if (IsDuplicate(known_, reports[i]))
        return absl::AlreadyExistsError(
            fmt::format("member {:x} is already running at {}. Check which machine has the newer data, and "
                        "move the other's data directory away",
                        known_.id.value(), addresses[i].front()));
      reports[i] = absl::UnavailableError("this member");
    }
    return HealthOf(known_, std::move(members), reports);
  }

  recovery::DiskSpace MeasureDiskSpace() const {
    return {.free_bytes = options_.free_bytes(),
            .free_log_bytes = options_.free_log_bytes(),
            .needed_log_bytes = wal::MaxLogBytes(options_.keep_segments)};
  }

  /// Makes the source of the resync read all its keys. Only the success of the hashing matters.
  bool IsSourceVerified(const health::ClusterHealth& health) const {
    const health::MemberHealth* const source = recovery::FindSource(health);
    if (source == nullptr) return false;
    const auto answers = std::make_shared<Answers<mvcc::HashResult>>(1, options_);
    options_.calls->HashKv(source->peer_urls, known_.cluster, 0, options_.wal.clock->Now() + kVerifyTimeout,
                           answers->Taker(0, answers));
    return answers->All().front().ok();
  }

  absl::Status SetOldFilesAside() {
    KVORUM_RETURN_IF_ERROR(SetAside(env_, layout_, recovery::JudgeOldFiles(repair_)));
    if (!repair_.erases) return absl::OkStatus();
    KVORUM_LOG(*options_.wal.logger, kWarn,
               "deleting the old data files, because the disk has no room to keep them during the repair");
    KVORUM_RETURN_IF_ERROR(RemoveAside(env_, layout_));
    // The empty directories are evidence of the repair if the identity file becomes corrupt.
    return SetAside(env_, layout_, OldFiles::kKept);
  }

  absl::Status GiveUp(const absl::Status& why) {
    const std::string reason = repair_.last.reason;
    std::string advice =
        "if another member runs this release, transfer leadership to that member and restart this one; "
        "otherwise replace this member: run `kvorumctl member remove`, empty the data directory, and run "
        "`kvorumctl member add`";
    if (options_.is_shadow) advice = AdviceOnLostShadow(options_, known_.id);
    if (why == recovery::OnlyVoterError()) {
      advice =
          "copy the intact data with `kvorumutl salvage`, or restore the member with `kvorumutl restore` "
          "from an archive, or with `kvorumutl snapshot restore` "
          "from a snapshot";
      if (const uint64_t applied = options_.verify_database(database_path()).value_or(0); applied > 0) {
        advice +=
            fmt::format(" or from {}, which lacks all changes after log entry {}", database_path(), applied);
      }
      if (repair_.evidence == Evidence::kUnreadable)
        advice = "restart the member when the disk works again, or " + advice;
      if (known_.peers && !known_.peers->others.empty())
        advice += "; or start a learner with --force-new-cluster";
      // The next start checks the files again, and an operator may have restored them by then.
      KVORUM_RETURN_IF_ERROR(WithdrawFinding());
    }
    return absl::FailedPreconditionError(
        fmt::format("{}; the member cannot repair itself, because {}; {}", reason, why, advice));
  }

  const Options& options_;
  Env& env_;
  const Layout layout_;
  IdentityFile& file_;
  IdentityRecord known_;  // includes what this attempt has learned
  const ClusterMap others_;
  std::vector<PeerAnswer> answers_;
  Repair repair_ = known_.repair;
};

}  // namespace

absl::Status RecordCorruption(const Options& options, IdentityFile& record, Repair::Cause cause,
                              const absl::Status& corruption) {
  KVORUM_LOG(*options.wal.logger, kError, "this member's data is corrupt, missing or stale",
             {"error", corruption});
  KVORUM_RETURN_IF_ERROR(options.wal.env->CreateDirectories(ParentDirectory(record.path())));
  return record.Update([&](IdentityRecord& changed) {
    changed.repair =
        recovery::WithFinding(changed.repair, {.cause = cause,
                                               .evidence = EvidenceOf(corruption),
                                               .is_mismatch = HasTag(corruption, StatusTag::kMismatch),
                                               .time = options.wal.clock->WallNow(),
                                               .reason = std::string(corruption.message())});
  });
}

absl::Status AdvanceRepair(const Options& options, IdentityFile& record, ClusterMap others, bool has_waited) {
  return Repairer(options, &record, std::move(others)).Run(has_waited);
}

absl::Status AwaitRemovalOfMismatchedFiles(Env& env, const Layout& layout) {
  KVORUM_ASSIGN_OR_RETURN(const bool has_files, HasMismatchedFiles(env, layout));
  if (!has_files) return absl::OkStatus();
  return WaitingError(
      "for an operator, because the files of an earlier hash mismatch or forced start are still there. Move "
      "the directories "
      "damaged/mismatch out of the directories backend, snap and wal");
}

absl::Status WaitingError(std::string_view reason) {
  return Tagged(StatusTag::kWaiting, absl::UnavailableError(fmt::format("waiting {}", reason)));
}

bool IsWaiting(const absl::Status& status) { return HasTag(status, StatusTag::kWaiting); }

}  // namespace kvorum::bootstrap
