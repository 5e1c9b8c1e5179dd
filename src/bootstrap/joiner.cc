#include "bootstrap/joiner.h"

#include <algorithm>
#include <memory>

#include "base/status.h"
#include "bootstrap/answers.h"
#include "bootstrap/repair.h"
#include "bootstrap/salvage.h"
#include "bootstrap/set_aside.h"

namespace kvorum::bootstrap {
namespace {

using member::Greeting;
using Stage = IdentityNote::Stage;

/// An `init` that has failed must not found a cluster some day.
constexpr std::chrono::seconds kInitLife(10);
/// Answers name more machines, such as the leader.
constexpr int kWaves = 3;
constexpr size_t kMaxCallers = 64;

}  // namespace

Joiner::Joiner(Options options, const member::MemberOptions& member, Ports ports)
    : options_(std::move(options)),
      ports_(std::move(ports)),
      env_(*options_.wal.env),
      layout_(LayoutOf(options_.data_dir, options_.wal_dir)),
      constant_{.incarnation = ports_.entropy(),
                .name = member.name,
                .profile = member.profile,
                .abilities = member.abilities} {}

absl::StatusOr<Prepared> Joiner::Prepare(bool has_waited) {
  KVORUM_RETURN_IF_ERROR(FindPlace(has_waited));
  return RepairAndPrepare(options_, has_waited);
}

absl::Status Joiner::FindPlace(bool has_waited) {
  KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(layout_.member_dir));
  KVORUM_ASSIGN_OR_RETURN(const auto lock, TakeLock(env_, layout_));
  KVORUM_ASSIGN_OR_RETURN(const RepairNote repair, ReadRepairNote(env_, layout_.member_dir));
  const bool is_in_repair =
      repair.stage == RepairNote::Stage::kDecided || repair.stage == RepairNote::Stage::kRefilling;
  KVORUM_ASSIGN_OR_RETURN(const bool has_log, is_in_repair ? true : wal::Exists(env_, layout_.wal_dir));
  if (options_.force_new_cluster && !has_log)
    return absl::FailedPreconditionError("--force-new-cluster needs the data of a member");
  KVORUM_ASSIGN_OR_RETURN(const IdentityNote before, ReadIdentity(has_log));
  IdentityNote note = before;
  Round round = Greet(note);
  round.may_found = options_.initial_cluster_state != ClusterState::kExisting;
  round.has_listened = has_waited;
  round.restores = ports_.restore != nullptr;
  absl::Status verdict;
  if (note.stage == Stage::kEmpty) {
    verdict = JudgeNewcomer(round, note);
  } else if (options_.force_new_cluster) {
    verdict = JudgeForcing(round, note);
  } else {
    verdict = JudgeReturn(round, {.path = layout_.member_dir + "/identity", .has_log = has_log}, note);
  }
  if (note != before) KVORUM_RETURN_IF_ERROR(Save(note));
  KVORUM_RETURN_IF_ERROR(verdict);

  if (before.stage == Stage::kEmpty) {
    KVORUM_LOG(
        *options_.wal.logger, kInfo,
        note.promise == note.cluster ? "founding a cluster, because all named machines are empty and agree"
                                     : "joining a cluster that has admitted this machine",
        LogField::Id("cluster-id", note.cluster.value()), LogField::Id("local-member-id", note.id.value()));
  }
  options_.place = {.id = note.id,
                    .cluster = note.cluster,
                    .members = note.members,
                    .founds = note.promise == note.cluster};
  if (note.owes_restore) KVORUM_RETURN_IF_ERROR(FinishRestore(note));
  // Whom a repair may ask.
  options_.initial_cluster.clear();
  for (const Reply& reply : round.replies) {
    if (reply.greeting.ok() && reply.greeting->id != note.id)
      options_.initial_cluster[reply.url] = {reply.url};
  }
  return absl::OkStatus();
}

absl::Status Joiner::FinishRestore(IdentityNote& note) {
  if (ports_.restore == nullptr) {
    return absl::FailedPreconditionError(
        "this cluster was to begin with a backup, which is not restored yet: give --restore-from again. For "
        "an empty "
        "cluster, empty the data directories of all machines");
  }
  KVORUM_RETURN_IF_ERROR(ports_.restore(*options_.place));
  note.owes_restore = false;
  return Save(note);
}

absl::StatusOr<IdentityNote> Joiner::ReadIdentity(bool has_log) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<IdentityNote> saved,
                          ReadIdentityNote(env_, layout_.member_dir));
  IdentityNote note = saved.value_or(IdentityNote());
  const uint64_t birthmark = ports_.birthmark(layout_.member_dir);
  const PeerNote peers = ReadPeerNote(env_, layout_.member_dir).value_or(PeerNote());
  if (note.stage == Stage::kLeaving) {
    KVORUM_ASSIGN_OR_RETURN(const bool has_database, env_.Exists(layout_.backend_dir));
    if (has_log || has_database) KVORUM_RETURN_IF_ERROR(SetAside(env_, layout_, OldFiles::kKept));
    KVORUM_RETURN_IF_ERROR(RemoveNotes(env_, layout_.member_dir));
    note = {.cluster = note.cluster};
  } else if (note.stage == Stage::kEmpty && (has_log || peers.id != MemberId(0))) {
    // It has run without --join so far.
    wal::Metadata owner{.node_id = peers.id.value(), .cluster_id = peers.cluster.value()};
    if (owner.node_id == 0) owner = ReadSalvage(layout_, options_.wal).owner.value_or(owner);
    return IdentityNote{.stage = Stage::kStarted,
                        .id = MemberId(owner.node_id),
                        .cluster = ClusterId(owner.cluster_id),
                        .peer_urls = constant_.profile.peer_urls,
                        .birthmark = birthmark};
  } else if (saved && (note.stage != Stage::kEmpty || note.birthmark == birthmark)) {
    return note;
  }
  note.id = MemberId(ports_.entropy() | 1);
  note.peer_urls = constant_.profile.peer_urls;
  note.birthmark = birthmark;
  KVORUM_RETURN_IF_ERROR(Save(note));
  return note;
}

absl::Status Joiner::Save(const IdentityNote& note) {
  if (note.stage == Stage::kLeaving) KVORUM_RETURN_IF_ERROR(RemoveAside(env_, layout_));
  KVORUM_RETURN_IF_ERROR(WriteNote(env_, layout_.member_dir, note));
  Publish(note, false);
  return absl::OkStatus();
}

Greeting Joiner::Publish(const IdentityNote& note, bool is_known_elsewhere) {
  Greeting own = constant_;
  own.id = note.id;
  own.cluster = note.cluster;
  own.stage = note.stage == Stage::kEmpty ? Greeting::Stage::kEmpty : Greeting::Stage::kStarting;
  own.promise = note.promise;
  if (is_known_elsewhere || note.peer_urls != own.profile.peer_urls)
    own.claim = note.birthmark == ports_.birthmark(layout_.member_dir) ? Greeting::Claim::kMoved
                                                                       : Greeting::Claim::kCopy;
  const absl::MutexLock lock(&mutex_);
  if (options_.wal.clock->Now() < init_until_) own.founding_list = ports_.addresses();
  greeting_ = own;
  return own;
}

Round Joiner::Greet(const IdentityNote& note) {
  Round round{.own = Publish(note, false), .find_archived = ports_.find_archived};
  std::vector<std::string> urls = ports_.addresses();
  round.founding_list = ports_.is_fixed ? urls : round.own.founding_list;
  const auto add = [&urls](const std::vector<std::string>& more) {
    urls.insert(urls.end(), more.begin(), more.end());
  };
  add(note.peer_urls);
  {
    const absl::MutexLock lock(&mutex_);
    add({callers_.begin(), callers_.end()});
  }
  const PeerNote peers = ReadPeerNote(env_, layout_.member_dir).value_or(PeerNote());
  for (const auto& [id, peer] : peers.others) add(peer.urls);

  std::set<std::string> asked;
  bool is_known_elsewhere = false;
  for (int wave = 0; wave < kWaves; ++wave) {
    std::vector<std::string> now;
    for (std::string& url : std::exchange(urls, {})) {
      if (asked.insert(url).second) now.push_back(std::move(url));
    }
    const auto answers = std::make_shared<Answers<Greeting>>(now.size(), options_);
    const MonotonicTime deadline = options_.wal.clock->Now() + options_.ask_timeout;
    for (size_t i = 0; i < now.size(); ++i)
      options_.calls->Greet(now[i], round.own, deadline, answers->Taker(i, answers));
    std::vector<absl::StatusOr<Greeting>> greetings = answers->All();
    for (size_t i = 0; i < now.size(); ++i) {
      const Reply& reply =
          round.replies.emplace_back(Reply{.url = now[i], .greeting = std::move(greetings[i])});
      if (!reply.greeting.ok()) continue;
      if (round.founding_list.empty()) add(round.founding_list = reply.greeting->founding_list);
      for (const cluster::Member& member : reply.greeting->members) {
        const bool is_self = member.id == note.id && reply.greeting->cluster == note.cluster;
        if (is_self || member.id == reply.greeting->leader) add(member.peer_urls);
        is_known_elsewhere =
            is_known_elsewhere || (is_self && member.peer_urls != round.own.profile.peer_urls);
      }
    }
  }
  round.own = Publish(note, is_known_elsewhere);
  return round;
}

std::optional<Greeting> Joiner::greeting() const {
  const absl::MutexLock lock(&mutex_);
  return greeting_;
}

std::optional<Greeting> Joiner::Answer(const Greeting& other) {
  const absl::MutexLock lock(&mutex_);
  if (other.stage != Greeting::Stage::kEmpty && !other.profile.peer_urls.empty()) {
    if (callers_.size() >= kMaxCallers) callers_.erase(callers_.begin());
    callers_.insert(other.profile.peer_urls.front());
  }
  return greeting_;
}

void Joiner::Init() {
  const absl::MutexLock lock(&mutex_);
  init_until_ = options_.wal.clock->Now() + kInitLife;
}

absl::Status Joiner::NoteStarted(MemberId id, ClusterId cluster) const {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<IdentityNote> saved,
                          ReadIdentityNote(env_, layout_.member_dir));
  IdentityNote note = saved && saved->id == id ? *saved : IdentityNote{.id = id};
  note.stage = Stage::kStarted;
  note.cluster = cluster;
  note.peer_urls = constant_.profile.peer_urls;
  note.birthmark = ports_.birthmark(layout_.member_dir);
  return note == saved ? absl::OkStatus() : WriteNote(env_, layout_.member_dir, note);
}

absl::Status Joiner::NoteRemoved() const {
  KVORUM_ASSIGN_OR_RETURN(std::optional<IdentityNote> note, ReadIdentityNote(env_, layout_.member_dir));
  if (!note) return absl::OkStatus();
  note->stage = Stage::kRemoved;
  return WriteNote(env_, layout_.member_dir, *note);
}

}  // namespace kvorum::bootstrap
