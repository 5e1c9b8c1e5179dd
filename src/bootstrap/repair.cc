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
#include "bootstrap/salvage.h"
#include "bootstrap/set_aside.h"
#include "bootstrap/survey.h"
#include "fmt/format.h"
#include "member/errors.h"
#include "replication/errors.h"

namespace kvorum::bootstrap {
namespace {

using Stage = RepairNote::Stage;
using Evidence = RepairNote::Evidence;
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
  Repairer(const Options& options, RepairNote note)
      : options_(options),
        env_(*options.wal.env),
        layout_(LayoutOf(options.data_dir, options.wal_dir)),
        peers_(ReadPeerNote(env_, layout_.member_dir)),
        note_(std::move(note)) {}

  absl::Status Run(bool has_waited) {
    KVORUM_ASSIGN_OR_RETURN(const auto lock, TakeLock(env_, layout_));
    if (note_.stage == Stage::kFound) {
      KVORUM_ASSIGN_OR_RETURN(const bool holds, CheckAgain(has_waited));
      if (!holds) return DropNote();
      KVORUM_RETURN_IF_ERROR(Decide(has_waited));
    }
    if (note_.stage == Stage::kDecided) KVORUM_RETURN_IF_ERROR(MakeRoom());
    note_.stage = Stage::kRefilling;
    return WriteNote(env_, layout_.member_dir, note_);
  }

 private:
  std::string database_path() const { return fmt::format("{}/{}", layout_.backend_dir, backend::kDataFile); }

  /// Whether the note still holds.
  absl::StatusOr<bool> CheckAgain(bool has_waited) {
    const bool is_reported = note_.evidence == Evidence::kReported;
    if (note_.interrupts || note_.evidence == Evidence::kForgotten || (is_reported && has_waited))
      return true;
    const absl::StatusOr<uint64_t> applied = options_.verify_database(database_path());
    // A start judges whether there should be a database yet, and a log.
    const bool has_database = Classify(applied.status()) != FileState::kAbsent;
    absl::Status read =
        has_database && !applied.ok() ? applied.status() : VerifyLog(options_, applied.value_or(0));
    if (Classify(read) == FileState::kAbsent && note_.evidence == Evidence::kUnreadable) return false;
    switch (Classify(read)) {
      case FileState::kSound:
        if (!is_reported)
          KVORUM_LOG(*options_.wal.logger, kWarn, "the files are sound now, and need no repair",
                     {"was", note_.repair.reason});
        return is_reported;
      case FileState::kUnreadable:
        if (has_waited) return true;
        return WaitingError(absl::StrCat("for a file that cannot be read: ", read.message()));
      case FileState::kAbsent:
      case FileState::kDamaged:
        note_.evidence = Evidence::kInFiles;
        if (is_reported) KVORUM_RETURN_IF_ERROR(WriteNote(env_, layout_.member_dir, note_));
        return true;
      case FileState::kForeign:
      case FileState::kUnknown:
        break;
    }
    return read;
  }

  absl::Status DropNote() {
    note_.stage = note_.repair.count > 0 ? Stage::kDone : Stage::kNone;
    return WriteNote(env_, layout_.member_dir, note_);
  }

  absl::Status Decide(bool has_waited) {
    const std::optional<OwnLog> own = Recollect();
    absl::StatusOr<health::ClusterHealth> health = Survey();
    const absl::StatusOr<Verdict> verdict =
        health.ok() ? JudgeSurvey(*health, own, has_waited) : health.status();
    if (absl::IsUnavailable(verdict.status())) return Wait(own, verdict.status().message());
    if (!verdict.ok()) return GiveUp(verdict.status());
    // A disk that damages all it gets should not keep the leader sending.
    if (note_.interrupts && !has_waited) return Wait(own, "the last one has not succeeded");

    if (note_.is_guess) note_.interrupts = false;  // its files may be sound
    if (!verdict->keeps_files) {
      if (!note_.interrupts) KVORUM_RETURN_IF_ERROR(RemoveAside(env_, layout_));
      note_.erases = !HasRoomForBoth(*health);
      if (note_.erases && !IsCopyProved(*health))
        return Wait(own,
                    "the disk has no room for the old and the new files, and no member has proved that it "
                    "has a sound copy");
    }

    KVORUM_RETURN_IF_ERROR(RememberPeers(*health));
    note_.term = std::max(note_.term, verdict->bounds.term);
    note_.floor = verdict->bounds.floor;
    ++note_.repair.count;
    if (verdict->keeps_files) {
      KVORUM_LOG(
          *options_.wal.logger, kWarn,
          "a majority of the members was set back; going on with this member's data, which is the newest");
      return absl::OkStatus();
    }
    KVORUM_LOG(*options_.wal.logger, kWarn, "repairing this member with the data of the others",
               {"reason", note_.repair.reason},
               {"old-files", fmt::format("{}/*/{}", layout_.member_dir, kDamagedDirectory)},
               {"term", note_.term.value()}, {"votes-again-from-index", note_.floor.index.value()});
    note_.stage = Stage::kDecided;
    return WriteNote(env_, layout_.member_dir, note_);
  }

  absl::Status Wait(const std::optional<OwnLog>& own, absl::string_view why) const {
    const Bounds bounds = own.value_or(OwnLog()).bounds;
    const health::LogReach reach{
        .last_term = bounds.floor.term.value(), .last_index = bounds.floor.index.value(), .is_waiting = true};
    if (options_.on_waiting) {
      options_.on_waiting({.term = bounds.term.value(),
                           .log = reach,
                           .repair = note_.repair,
                           .cluster = note_.cluster,
                           .id = note_.id});
    }
    return WaitingError(absl::StrCat("for other members before the repair: ", why));
  }

  /// Finds out who the member and its peers are, and what its log says.
  std::optional<OwnLog> Recollect() {
    const Salvage salvage = ReadSalvage(layout_, options_.wal);
    if (peers_) {
      note_.cluster = peers_->cluster;
      note_.id = peers_->id;
    } else if (salvage.owner) {
      note_.cluster = ClusterId(salvage.owner->cluster_id);
      note_.id = MemberId(salvage.owner->node_id);
    }
    if (!peers_ && !salvage.members.empty()) {
      peers_.emplace();
      for (const cluster::Member& member : salvage.members) {
        if (!IsSelf(member)) peers_->others[member.id] = {.urls = member.peer_urls, .votes = member.votes()};
      }
    }
    if (!salvage.log) return std::nullopt;
    OwnLog own{.bounds = {.term = salvage.log->first, .floor = salvage.log->second}};
    if (note_.interrupts) own.bounds.floor = std::max(own.bounds.floor, note_.floor);
    if (note_.cause == RepairNote::Cause::kDatabase) own.state = OwnLog::State::kCurrent;
    if (note_.evidence == Evidence::kForgotten && !note_.interrupts) own.state = OwnLog::State::kOld;
    return own;
  }

  /// Where other members may be.
  std::set<Urls> Addresses() const {
    std::set<Urls> addresses;
    if (peers_) {
      for (const auto& [id, peer] : peers_->others) addresses.insert(peer.urls);
      if (std::ranges::none_of(peers_->others, [](const auto& other) { return other.second.votes; }))
        return {};
    }
    for (const auto& [name, urls] : options_.initial_cluster) {
      if (name != options_.name) addresses.insert(urls);
    }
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
    if (note_.id != MemberId(0)) return member.id == note_.id;
    return SameUrls(options_, member.peer_urls, options_.advertise_peer_urls).ok();
  }

  absl::StatusOr<std::vector<cluster::Member>> RememberedMembers() const {
    if (!peers_ || note_.id == MemberId(0))
      return absl::UnavailableError("no member that has its data answers");
    std::vector<cluster::Member> members = {{.id = note_.id}};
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
          "it no longer knows its members: if there are others, name them in --initial-cluster");
    if (known.empty() || options_.calls == nullptr) return AloneError();
    const std::vector<Urls> addresses(known.begin(), known.end());
    const auto reports = AskAll<health::Report>(addresses, &member::PeerCalls::Report);
    auto lists = AskAll<member::PeerMembers>(addresses, &member::PeerCalls::Members);
    member::PeerMembers* newest = nullptr;
    health::Report of_newest;
    for (size_t i = 0; i < lists.size(); ++i) {
      if (!lists[i].ok() || (note_.cluster != ClusterId(0) && lists[i]->cluster_id != note_.cluster))
        continue;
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
                          "the others do not know it as a member");
    }
    note_.cluster = newest->cluster_id;
    note_.id = self->id;
    return std::move(newest->members);
  }

  absl::StatusOr<health::ClusterHealth> Survey() {
    KVORUM_ASSIGN_OR_RETURN(std::vector<cluster::Member> members, FindMembers());
    health::ClusterHealth health;
    health.local.id = note_.id;
    std::vector<Urls> addresses;
    for (cluster::Member& member : members) {
      addresses.push_back(member.id == note_.id ? Urls() : member.peer_urls);
      health.members.push_back({std::move(member)});
    }
    const auto reports = AskAll<health::Report>(addresses, &member::PeerCalls::Report);
    for (size_t i = 0; i < addresses.size(); ++i) {
      health::MemberHealth& one = health.members[i];
      // Whoever has a member's address may be another member, or of another cluster.
      if (reports[i].ok() && reports[i]->cluster == note_.cluster && reports[i]->id == one.id)
        one.report = *reports[i];
      one.answers =
          one.report || (reports[i].ok() ? !reports[i]->log : reports[i].status() == member::NoReportError());
    }
    return health;
  }

  /// Until it has a log again, the member knows the others only from this note.
  absl::Status RememberPeers(const health::ClusterHealth& health) {
    PeerNote note{.cluster = note_.cluster, .id = note_.id, .compresses = peers_ && peers_->compresses};
    for (const health::MemberHealth& one : health.members) {
      if (one.id == note_.id) continue;
      PeerNote::Peer& peer = note.others[one.id];
      if (peers_) peer = peers_->others[one.id];
      peer.urls = one.peer_urls;
      peer.votes = one.votes();
    }
    return WriteNote(env_, layout_.member_dir, note);
  }

  bool HasRoomForBoth(const health::ClusterHealth& health) const {
    if (!options_.free_bytes) return true;
    constexpr uint64_t kForLog = health::Report::kNeededLogBytes;
    uint64_t needed = kForLog;
    for (const health::MemberHealth& one : health.members) {
      if (one.report) needed = std::max<uint64_t>(needed, one.report->needed_disk_bytes());
    }
    const std::optional<uint64_t> free_for_log = options_.free_log_bytes();
    return free_for_log ? *free_for_log >= kForLog && options_.free_bytes() >= needed - kForLog
                        : options_.free_bytes() >= needed;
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
    options_.calls->HashKv(source.peer_urls, note_.cluster, 0, options_.wal.clock->Now() + kProofPatience,
                           answers->Taker(0, answers));
    return answers->All().front().ok();
  }

  absl::Status MakeRoom() {
    KVORUM_RETURN_IF_ERROR(SetAside(env_, layout_, note_.interrupts ? OldFiles::kRemoved : OldFiles::kKept));
    if (!note_.erases) return absl::OkStatus();
    KVORUM_LOG(*options_.wal.logger, kWarn,
               "removing the damaged files, because the disk has no room for them");
    return RemoveAside(env_, layout_);
  }

  absl::Status GiveUp(const absl::Status& why) {
    const std::string reason = note_.repair.reason;
    std::string advice =
        "if another member is of this release, move the leader there and start this one again; or replace "
        "it: "
        "`kvorumctl member remove`, empty its data directory, `kvorumctl member add`";
    if (why == AloneError()) {
      advice =
          "restore it with `kvorumutl restore` from its archive, or with `kvorumutl snapshot restore` from a "
          "snapshot";
      if (const uint64_t applied = options_.verify_database(database_path()).value_or(0); applied > 0) {
        advice += fmt::format(" or from {}, which lacks all that came after log entry {}", database_path(),
                              applied);
      }
      if (note_.evidence == Evidence::kUnreadable)
        advice = "start it again when the disk works, or " + advice;
      if (peers_ && !peers_->others.empty()) advice += "; or start a learner with --force-new-cluster";
      // The next start, or whoever restores into this directory, looks for itself.
      KVORUM_RETURN_IF_ERROR(DropNote());
    }
    return absl::FailedPreconditionError(fmt::format("{}; the member cannot repair itself, because {}; {}",
                                                     reason, std::string(why.message()), advice));
  }

  const Options& options_;
  Env& env_;
  const Layout layout_;
  std::optional<PeerNote> peers_;
  RepairNote note_;
};

/// The operator's word counts, and the floor belongs to the cluster that is left behind.
absl::Status AbandonRepair(Env& env, const Layout& layout, const RepairNote& note) {
  if (note.stage == Stage::kNone) return absl::OkStatus();
  if (note.stage == Stage::kDone || (note.stage == Stage::kFound && !note.interrupts)) {
    KVORUM_ASSIGN_OR_RETURN(const auto lock, TakeLock(env, layout));
    return WriteNote(env, layout.member_dir, RepairNote());
  }
  if (note.is_guess) {
    return absl::FailedPreconditionError(
        fmt::format("--force-new-cluster: {}, so this member may have been in the middle of a repair; use "
                    "another member, or "
                    "remove that file to go on with the data that it has",
                    note.repair.reason));
  }
  return absl::FailedPreconditionError(fmt::format(
      "--force-new-cluster: this member was being repaired, and has only a part of the data; use another "
      "member, or put the files in {0}/*/{1} back and remove {0}/repair",
      layout.member_dir, kDamagedDirectory));
}

absl::Status RepairIfNoted(const Options& options, bool has_waited) {
  const Layout layout = LayoutOf(options.data_dir, options.wal_dir);
  KVORUM_ASSIGN_OR_RETURN(RepairNote note, ReadRepairNote(*options.wal.env, layout.member_dir));
  if (options.force_new_cluster) return AbandonRepair(*options.wal.env, layout, note);
  if (note.stage != Stage::kFound && note.stage != Stage::kDecided) return absl::OkStatus();
  return Repairer(options, std::move(note)).Run(has_waited);
}

}  // namespace

absl::Status NoteDamage(const Options& options, RepairNote::Cause cause, const absl::Status& damage) {
  Env& env = *options.wal.env;
  const std::string directory = LayoutOf(options.data_dir, options.wal_dir).member_dir;
  KVORUM_LOG(*options.wal.logger, kError, "this member's data is damaged or lost",
             {"error", std::string(damage.message())});
  KVORUM_RETURN_IF_ERROR(env.CreateDirectories(directory));
  KVORUM_ASSIGN_OR_RETURN(RepairNote note, ReadRepairNote(env, directory));
  if (note.stage == Stage::kFound && !replication::IsForgotten(damage)) return absl::OkStatus();
  if (note.stage != Stage::kFound) note.interrupts = note.stage == Stage::kRefilling;
  note.stage = Stage::kFound;
  note.cause = cause;
  note.evidence = EvidenceOf(damage);
  note.repair.time = options.wal.clock->WallNow();
  note.repair.reason = std::string(damage.message());
  return WriteNote(env, directory, note);
}

absl::StatusOr<Prepared> RepairAndPrepare(const Options& options, bool has_waited) {
  KVORUM_RETURN_IF_ERROR(RepairIfNoted(options, has_waited));
  absl::StatusOr<Prepared> prepared = Prepare(options);
  const absl::Status& status = prepared.status();
  if (options.force_new_cluster || !CallsForRepair(status)) return prepared;
  KVORUM_RETURN_IF_ERROR(NoteDamage(options, RepairNote::Cause::kLog, status));
  KVORUM_RETURN_IF_ERROR(RepairIfNoted(options, has_waited));
  return Prepare(options);
}

absl::Status WaitingError(std::string_view what) {
  return Tagged(StatusTag::kWaiting, absl::UnavailableError(fmt::format("waiting {}", what)));
}

bool IsWaiting(const absl::Status& status) { return HasTag(status, StatusTag::kWaiting); }

absl::Status NoteRepaired(const Options& options) {
  const std::string directory = LayoutOf(options.data_dir, options.wal_dir).member_dir;
  KVORUM_ASSIGN_OR_RETURN(RepairNote note, ReadRepairNote(*options.wal.env, directory));
  if (note.stage != Stage::kRefilling) return absl::OkStatus();
  KVORUM_LOG(*options.wal.logger, kInfo, "this member is repaired", {"reason", note.repair.reason});
  note.stage = Stage::kDone;
  return WriteNote(*options.wal.env, directory, note);
}

}  // namespace kvorum::bootstrap
