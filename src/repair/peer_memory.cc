#include "repair/peer_memory.h"

#include <algorithm>
#include <utility>

namespace kvorum::repair {
namespace {

using bootstrap::PeerNote;

/// Whether they differ in more than marks that have risen.
bool DiffersMuch(PeerNote a, PeerNote b) {
  for (PeerNote* note : {&a, &b}) {
    for (auto& [id, peer] : note->others) peer.mark = std::min<uint64_t>(peer.mark, 1);
  }
  return a != b;
}

}  // namespace

PeerMemory::PeerMemory(const Parts& parts, std::string member_dir, std::chrono::nanoseconds save_interval)
    : member_(*parts.member),
      env_(*parts.env),
      member_dir_(std::move(member_dir)),
      save_interval_(save_interval),
      writer_(*parts.background),
      logger_(*parts.logger),
      compresses_(parts.backend->compresses()),
      note_(bootstrap::ReadPeerNote(env_, member_dir_).value_or(PeerNote())) {
  if (note_.id != member_.id() || note_.cluster != member_.cluster_id()) note_ = {};
  saved_ = note_;
  TellMember();
}

void PeerMemory::TellMember() {
  replication::PeerMarks::Marks marks;
  for (const auto& [id, peer] : note_.others) marks[raft::NodeId(id.value())] = raft::Index(peer.mark);
  member_.SetMarks(std::move(marks));
}

void PeerMemory::Update() {
  const health::ClusterHealth health = member_.health().Current();
  // One that replays the log sees memberships of the past.
  if (!member_.status().ready) return;
  PeerNote note{.cluster = member_.cluster_id(),
                .id = member_.id(),
                .compresses = compresses_,
                .has_v2_keys = note_.has_v2_keys || member_.v2_store().HasUserKeys()};
  for (const health::MemberHealth& one : health.members) {
    if (one.id == member_.id()) continue;
    PeerNote::Peer& peer = note.others[one.id] = note_.others[one.id];
    peer.urls = one.peer_urls;
    peer.votes = one.votes();
    if (!one.report || !one.report->log) continue;
    if (one.report->repair.count > peer.repairs) peer.mark = 0;
    peer.repairs = std::max(peer.repairs, one.report->repair.count);
    peer.mark = std::max(peer.mark, one.report->log->mark);
  }
  note_ = std::move(note);
  TellMember();
  if (!is_writing_.load() && (DiffersMuch(note_, Saved()) || writer_.clock().Now() >= next_save_)) Flush();
}

void PeerMemory::Flush() {
  const absl::MutexLock lock(&mutex_);
  saved_ = note_;
  next_save_ = writer_.clock().Now() + save_interval_;
  is_writing_.store(true);
  writer_.Post([this] {
    Save();
    is_writing_.store(false);
  });
}

PeerNote PeerMemory::Saved() const {
  const absl::MutexLock lock(&mutex_);
  return saved_;
}

void PeerMemory::Save() {
  const absl::MutexLock lock(&file_mutex_);
  const PeerNote note = Saved();
  if (note.id == MemberId(0) || bootstrap::ReadPeerNote(env_, member_dir_) == note) return;
  if (const absl::Status status = bootstrap::WriteNote(env_, member_dir_, note); !status.ok()) {
    KVORUM_LOG(logger_, kWarn, "failed to save the list of peers", {"error", std::string(status.message())});
  }
}

}  // namespace kvorum::repair
