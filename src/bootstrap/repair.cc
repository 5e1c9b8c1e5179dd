#include "bootstrap/repair.h"

#include <algorithm>
#include <memory>
#include <set>

#include "backend/backend_format.h"
#include "base/damaged_files.h"
#include "base/file_state.h"
#include "base/status.h"
#include "bootstrap/answers.h"
#include "bootstrap/config_check.h"
#include "bootstrap/recovery.h"
#include "bootstrap/salvage.h"
#include "bootstrap/set_aside.h"
#include "fmt/format.h"
#include "member/errors.h"
#include "replication/errors.h"
#include "wal/disk_space.h"

namespace kvorum::bootstrap {
namespace {

using Stage = Repair::Stage;
using Evidence = Repair::Evidence;
using Urls = std::vector<std::string>;

/// For reading a whole database.
constexpr std::chrono::minutes kProofPatience(10);

Evidence EvidenceOf(const absl::Status& damage) {
  if (replication::IsForgotten(damage)) return Evidence::kForgotten;
  if (Classify(damage) == FileState::kUnreadable) return Evidence::kUnreadable;
  return HasTag(damage, StatusTag::kBadChecksum) ? Evidence::kInFiles : Evidence::kReported;
}

/// One attempt to get a repair from Stage::kFound to Stage::kRefilling.
class Repairer {
 public:
  Repairer(const Options& options, RecordFile* file, ClusterMap others)
      : options_(options),
        env_(*options.wal.env),
        layout_(LayoutOf(options.data_dir, options.wal_dir)),
        file_(*file),
        before_(file->Get()),
        others_(std::move(others)) {}

  absl::Status Run(bool has_waited) {
    if (repair_.stage == Stage::kFound) {
      KVORUM_ASSIGN_OR_RETURN(const bool holds, CheckAgain(has_waited));
      if (!holds) return Drop();
      KVORUM_RETURN_IF_ERROR(Decide(has_waited));
    }
    if (repair_.stage == Stage::kDecided) KVORUM_RETURN_IF_ERROR(MakeRoom());
    repair_.stage = Stage::kRefilling;
    return Save();
  }

 private:
  absl::Status Save() {
    return file_.Update([this](Record& record) { record.repair = repair_; });
  }

  std::string database_path() const { return fmt::format("{}/{}", layout_.backend_dir, backend::kDataFile); }

  /// Whether the finding still holds.
  absl::StatusOr<bool> CheckAgain(bool has_waited) {
    const bool is_reported = repair_.evidence == Evidence::kReported;
    if (repair_.interrupts || repair_.evidence == Evidence::kForgotten || (is_reported && has_waited))
      return true;
    const absl::StatusOr<uint64_t> applied = options_.verify_database(database_path());
    // A start judges whether there should be a database yet, and a log.
    const bool has_database = Classify(applied.status()) != FileState::kAbsent;
    absl::Status read =
        has_database && !applied.ok() ? applied.status() : VerifyLog(options_, before_, applied.value_or(0));
    if (Classify(read) == FileState::kAbsent && repair_.evidence == Evidence::kUnreadable) return false;
    switch (Classify(read)) {
      case FileState::kSound:
        if (!is_reported)
          KVORUM_LOG(*options_.wal.logger, kWarn,
                     "the data files are intact on a second check; no repair is needed",
                     {"was", repair_.last.reason});
        return is_reported;
      case FileState::kUnreadable:
        if (has_waited) return true;
        return WaitingError(absl::StrCat("for a file to become readable: ", read.message()));
      case FileState::kAbsent:
      case FileState::kDamaged:
        repair_.evidence = Evidence::kInFiles;
        if (is_reported) KVORUM_RETURN_IF_ERROR(Save());
        return true;
      case FileState::kForeign:
      case FileState::kUnknown:
        break;
    }
    return read;
  }

  absl::Status Drop() {
    repair_.stage = Stage::kDone;
    repair_.is_guess = false;
    if (repair_.last.count == 0) repair_ = {};
    return Save();
  }

  absl::Status Decide(bool has_waited) {
    const std::optional<OwnLog> own = Recollect();
    absl::StatusOr<health::ClusterHealth> health = AskMembers();
    const absl::StatusOr<Verdict> verdict =
        health.ok() ? JudgeRecovery(*health, own, has_waited) : health.status();
    if (absl::IsUnavailable(verdict.status())) return Wait(own, verdict.status().message());
    if (!verdict.ok()) return GiveUp(verdict.status());
    // A disk that damages all it gets should not keep the leader sending.
    if (repair_.interrupts && !has_waited) return Wait(own, "the previous repair did not complete");

    if (std::exchange(repair_.is_guess, false)) repair_.interrupts = false;  // its files may be sound
    if (!verdict->keeps_files) {
      if (!repair_.interrupts) KVORUM_RETURN_IF_ERROR(RemoveAside(env_, layout_));
      repair_.erases = !HasRoomForBoth(*health);
      if (repair_.erases && !IsCopyProved(*health))
        return Wait(own,
                    "the disk has no room for both the old and the new files, and no other member has "
                    "verified yet that its data is intact");
    }

    repair_.stage = verdict->keeps_files ? Stage::kRefilling : Stage::kDecided;
    repair_.term = std::max(repair_.term, verdict->bounds.term);
    repair_.min_log_end = verdict->bounds.min_log_end;
    ++repair_.last.count;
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
    return file_.Update([&](Record& record) {
      record.stage = std::max(record.stage, Record::Stage::kMember);
      record.id = id_;
      record.cluster = cluster_;
      record.peers = PeersIn(*health);
      if (AllEncrypt({health->members.begin(), health->members.end()})) record.requires_tls = true;
      record.repair = repair_;
    });
  }

  absl::Status Wait(const std::optional<OwnLog>& own, absl::string_view why) const {
    const Bounds bounds = own.value_or(OwnLog()).bounds;
    const health::LogReach reach{.last_term = bounds.min_log_end.term.value(),
                                 .last_index = bounds.min_log_end.index.value(),
                                 .is_waiting = true};
    if (options_.on_waiting) {
      options_.on_waiting({.term = bounds.term.value(),
                           .log = reach,
                           .repair = repair_.last,
                           .cluster = cluster_,
                           .id = id_});
    }
    return WaitingError(absl::StrCat("for other members before starting the repair: ", why));
  }

  /// Finds out who the member and its peers are, and what its log says.
  std::optional<OwnLog> Recollect() {
    const Salvage salvage = ReadSalvage(layout_, options_.wal);
    if (id_ == MemberId(0) && salvage.owner) {
      cluster_ = ClusterId(salvage.owner->cluster_id);
      id_ = MemberId(salvage.owner->node_id);
    }
    if (!peers_ && !salvage.members.empty()) {
      peers_.emplace();
      for (const cluster::Member& member : salvage.members) {
        if (!IsSelf(member)) peers_->others[member.id] = {.urls = member.peer_urls, .votes = member.votes()};
      }
    }
    if (!salvage.log) return std::nullopt;
    OwnLog own{.bounds = {.term = salvage.log->first, .min_log_end = salvage.log->second}};
    if (repair_.interrupts) own.bounds.min_log_end = std::max(own.bounds.min_log_end, repair_.min_log_end);
    if (repair_.cause == Repair::Cause::kDatabase) own.state = OwnLog::State::kCurrent;
    if (repair_.evidence == Evidence::kForgotten && !repair_.interrupts) own.state = OwnLog::State::kOld;
    return own;
  }

  /// Where other members may be.
  std::set<Urls> Addresses() const {
    std::set<Urls> addresses;
    if (peers_) {
      for (const auto& [id, peer] : peers_->others) addresses.insert(peer.urls);
      if (!peers_->has_voter()) return {};
    }
    for (const auto& [name, urls] : others_) addresses.insert(urls);
    return addresses;
  }

  /// Asks all at once, and waits for them.
  template <typename T, typename Ask>
  std::vector<absl::StatusOr<T>> AskAll(const std::vector<Urls>& addresses, Ask ask) const {
    const auto answers = std::make_shared<Answers<T>>(addresses.size(), options_);
    const MonotonicTime deadline = options_.wal.clock->Now() + options_.ask_timeout;
    for (size_t i = 0; i < addresses.size(); ++i) {
      (options_.calls->*ask)(addresses[i], deadline, answers->Taker(i, answers));
    }
    return answers->All();
  }

  bool IsSelf(const cluster::Member& member) const {
    if (id_ != MemberId(0)) return member.id == id_;
    return SameUrls(options_, member.peer_urls, options_.advertise_peer_urls).ok();
  }

  absl::StatusOr<std::vector<cluster::Member>> RememberedMembers() const {
    if (!peers_ || id_ == MemberId(0))
      return absl::UnavailableError("no member with intact data is reachable");
    std::vector<cluster::Member> members = {{.id = id_}};
    for (const auto& [id, peer] : peers_->others) {
      members.push_back({.id = id,
                         .peer_urls = peer.urls,
                         .role = peer.votes ? cluster::Role::kVoter : cluster::Role::kLearner});
    }
    return members;
  }

  /// The members, as the one that has applied most sees them.
  absl::StatusOr<std::vector<cluster::Member>> FindMembers() {
    const std::set<Urls> known = Addresses();
    if (known.empty() && !peers_)
      return absl::FailedPreconditionError(
          "the member list is lost (if the cluster has other members, list them in --initial-cluster)");
    if (known.empty() || options_.calls == nullptr) return AloneError();
    const std::vector<Urls> addresses(known.begin(), known.end());
    const auto reports = AskAll<health::Report>(addresses, &member::PeerCalls::Report);
    auto lists = AskAll<member::PeerMembers>(addresses, &member::PeerCalls::Members);
    member::PeerMembers* newest = nullptr;
    health::Report of_newest;
    for (size_t i = 0; i < lists.size(); ++i) {
      if (!lists[i].ok() || (cluster_ != ClusterId(0) && lists[i]->cluster_id != cluster_)) continue;
      const health::Report report = reports[i].value_or(health::Report());
      if (report.log && report.log->is_refilling) continue;
      if (newest != nullptr && report.applied_index <= of_newest.applied_index) continue;
      newest = &*lists[i];
      of_newest = report;
    }
    if (newest == nullptr) return RememberedMembers();
    const auto self =
        std::ranges::find_if(newest->members, [this](const auto& member) { return IsSelf(member); });
    if (self == newest->members.end()) {
      // One that lags may not have heard of it yet.
      const bool is_current =
          of_newest.leader != MemberId(0) && of_newest.applied_index >= of_newest.committed_index;
      return absl::Status(is_current ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kUnavailable,
                          "this member is not in the member list of the other members");
    }
    cluster_ = newest->cluster_id;
    id_ = self->id;
    return std::move(newest->members);
  }

  absl::StatusOr<health::ClusterHealth> AskMembers() {
    KVORUM_ASSIGN_OR_RETURN(std::vector<cluster::Member> members, FindMembers());
    health::ClusterHealth health;
    health.local.id = id_;
    std::vector<Urls> addresses;
    for (cluster::Member& member : members) {
      addresses.push_back(member.id == id_ ? Urls() : member.peer_urls);
      health.members.push_back({std::move(member)});
    }
    const auto reports = AskAll<health::Report>(addresses, &member::PeerCalls::Report);
    for (size_t i = 0; i < addresses.size(); ++i) {
      health::MemberHealth& one = health.members[i];
      // Whoever has a member's address may be another member, or of another cluster.
      if (reports[i].ok() && reports[i]->cluster == cluster_ && reports[i]->id == one.id)
        one.report = *reports[i];
      one.answers =
          one.report || (reports[i].ok() ? !reports[i]->log : reports[i].status() == member::NoReportError());
    }
    return health;
  }

  /// Until it has a log again, the member knows the others only from the record.
  Peers PeersIn(const health::ClusterHealth& health) {
    Peers peers{.compresses = peers_ && peers_->compresses};
    for (const health::MemberHealth& one : health.members) {
      if (one.id == id_) continue;
      Peers::Peer& peer = peers.others[one.id];
      if (peers_) peer = peers_->others[one.id];
      peer.urls = one.peer_urls;
      peer.votes = one.votes();
    }
    return peers;
  }

  bool HasRoomForBoth(const health::ClusterHealth& health) const {
    if (!options_.free_bytes) return true;
    uint64_t for_database = 0;
    for (const health::MemberHealth& one : health.members) {
      if (one.report) for_database = std::max<uint64_t>(for_database, one.report->database_copy_bytes());
    }
    const uint64_t for_log = wal::MaxLogBytes(options_.keep_segments);
    const std::optional<uint64_t> free_for_log = options_.free_log_bytes();
    return free_for_log ? *free_for_log >= for_log && options_.free_bytes() >= for_database
                        : options_.free_bytes() >= for_database + for_log;
  }

  /// Has the member that would send the data read all its keys. Its hash is of no interest, only that there
  /// is one.
  bool IsCopyProved(const health::ClusterHealth& health) const {
    const auto rank = [](const health::MemberHealth& one) {
      const bool has_data = one.votes() && one.report && one.report->log && !one.report->log->is_waiting &&
                            !one.report->log->is_refilling;
      return has_data ? std::tuple(true, one.report->leader == one.id, one.report->applied_index)
                      : std::tuple(false, false, uint64_t{0});
    };
    const health::MemberHealth& source = *std::ranges::max_element(health.members, {}, rank);
    if (!std::get<0>(rank(source)) || source.report->integrity.is_disputed) return false;
    const auto answers = std::make_shared<Answers<mvcc::HashResult>>(1, options_);
    options_.calls->HashKv(source.peer_urls, cluster_, 0, options_.wal.clock->Now() + kProofPatience,
                           answers->Taker(0, answers));
    return answers->All().front().ok();
  }

  absl::Status MakeRoom() {
    KVORUM_RETURN_IF_ERROR(
        SetAside(env_, layout_, repair_.interrupts ? OldFiles::kRemoved : OldFiles::kKept));
    if (!repair_.erases) return absl::OkStatus();
    KVORUM_LOG(*options_.wal.logger, kWarn,
               "deleting the old data files, because the disk has no room to keep them during the repair");
    KVORUM_RETURN_IF_ERROR(RemoveAside(env_, layout_));
    // The empty folders tell of the repair if the record is damaged.
    return SetAside(env_, layout_, OldFiles::kKept);
  }

  absl::Status GiveUp(const absl::Status& why) {
    const std::string reason = repair_.last.reason;
    std::string advice =
        "if another member runs this release, transfer leadership to that member and restart this one; "
        "otherwise replace this member: run `kvorumctl member remove`, empty the data directory, and run "
        "`kvorumctl member add`";
    if (why == AloneError()) {
      advice =
          "restore the member with `kvorumutl restore` from an archive, or with `kvorumutl snapshot restore` "
          "from a snapshot";
      if (const uint64_t applied = options_.verify_database(database_path()).value_or(0); applied > 0) {
        advice +=
            fmt::format(" or from {}, which lacks all changes after log entry {}", database_path(), applied);
      }
      if (repair_.evidence == Evidence::kUnreadable)
        advice = "restart the member when the disk works again, or " + advice;
      if (peers_ && !peers_->others.empty()) advice += "; or start a learner with --force-new-cluster";
      // The next start, or whoever restores into this directory, looks for itself.
      KVORUM_RETURN_IF_ERROR(Drop());
    }
    return absl::FailedPreconditionError(fmt::format("{}; the member cannot repair itself, because {}; {}",
                                                     reason, std::string(why.message()), advice));
  }

  const Options& options_;
  Env& env_;
  const Layout layout_;
  RecordFile& file_;
  const Record before_;
  const ClusterMap others_;
  // What it finds out on the way.
  MemberId id_ = before_.id;
  ClusterId cluster_ = before_.cluster;
  std::optional<Peers> peers_ = before_.peers;
  Repair repair_ = before_.repair;
};

}  // namespace

absl::Status NoteDamage(const Options& options, RecordFile& record, Repair::Cause cause,
                        const absl::Status& damage) {
  KVORUM_LOG(*options.wal.logger, kError, "this member's data is corrupt, missing or stale",
             {"error", std::string(damage.message())});
  KVORUM_RETURN_IF_ERROR(options.wal.env->CreateDirectories(ParentDirectory(record.path())));
  return record.Update([&](Record& changed) {
    Repair& repair = changed.repair;
    if (repair.stage == Stage::kFound && !replication::IsForgotten(damage)) return;
    if (repair.stage != Stage::kFound) repair.interrupts = repair.is_under_way();
    repair.stage = Stage::kFound;
    repair.cause = cause;
    repair.evidence = EvidenceOf(damage);
    repair.last.time = options.wal.clock->WallNow();
    repair.last.reason = std::string(damage.message());
  });
}

absl::Status AdvanceRepair(const Options& options, RecordFile& record, ClusterMap others, bool has_waited) {
  return Repairer(options, &record, std::move(others)).Run(has_waited);
}

absl::Status WaitingError(std::string_view what) {
  return Tagged(StatusTag::kWaiting, absl::UnavailableError(fmt::format("waiting {}", what)));
}

bool IsWaiting(const absl::Status& status) { return HasTag(status, StatusTag::kWaiting); }

}  // namespace kvorum::bootstrap
