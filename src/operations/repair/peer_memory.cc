#include "operations/repair/peer_memory.h"

#include <algorithm>
#include <utility>

#include "node/health/cluster_settings.h"

namespace kvorum::repair {

using recovery::Peers;

PeerMemory::PeerMemory(const Parts& parts, bootstrap::IdentityFile* record,
                       std::chrono::nanoseconds save_interval)
    : member_(*parts.member),
      record_(*record),
      save_interval_(save_interval),
      writer_(*parts.background),
      logger_(*parts.logger),
      backend_(*parts.backend),
      known_{.peers = record->Get().peers,
             .requires_tls = record->Get().requires_tls,
             .history = record->Get().history,
             .revision_ages = record->Get().revision_ages},
      saved_(known_) {
  member_.health().OnReport([this](MemberId id, const health::Report& report) { OnReport(id, report); });
  UpdateMember();
}

void PeerMemory::OnReport(MemberId id, const health::Report& report) {
  if (!report.log) return;
  const absl::MutexLock lock(&mutex_);
  reported_[id] = {.index = report.log->acked_index, .repairs = report.repair.count};
}

void PeerMemory::AddAckedIndexes(Peers& peers) {
  const absl::MutexLock lock(&mutex_);
  for (const auto& [id, acked] : std::exchange(reported_, {})) {
    const auto found = peers.others.find(id);
    if (found == peers.others.end()) continue;
    Peers::Peer& peer = found->second;
    if (acked.repairs > peer.repairs) peer.acked_index = 0;
    peer.repairs = std::max(peer.repairs, acked.repairs);
    peer.acked_index = std::max(peer.acked_index, acked.index);
  }
}

uint64_t PeerMemory::OnlyVoterSince(const Peers& peers) const {
  return peers.removed_members == member_.cluster().removed().size() ? peers.only_voter_since : 0;
}

void PeerMemory::UpdateMember() {
  if (!known_.peers) return;
  replication::AckedIndexes::Map acked;
  for (const auto& [id, peer] : known_.peers->others)
    acked[raft::NodeId(id.value())] = raft::Index(peer.acked_index);
  member_.SetAckedIndexes(std::move(acked));
  member_.SetOnlyVoterSince(raft::Index(OnlyVoterSince(*known_.peers)));
}

void PeerMemory::Update() {
  const health::ClusterHealth health = member_.health().Current();
  // A member that is replaying the Raft log sees old memberships.
  if (!member_.status().ready) return;
  // Two restores of one snapshot have the same history ID until a leader commits another. What a peer
  // reported before this member first served may therefore describe the Raft log of an earlier attempt.
  if (!known_.peers && !member_.history_id().source.empty()) {
    const absl::MutexLock lock(&mutex_);
    reported_.clear();
  }
  Peers before = known_.peers.value_or(Peers());
  Peers peers{.compresses = backend_.compression().is_enabled(),
              .has_v2_keys = before.has_v2_keys || member_.v2_store().HasUserKeys()};
  for (const health::MemberHealth& member : health.members) {
    if (member.id == member_.id()) {
      peers.own_urls = member.peer_urls;
      continue;
    }
    Peers::Peer& peer = peers.others[member.id] = before.others[member.id];
    peer.urls = member.peer_urls;
    peer.votes = member.votes();
    if (member.report && member.report->log && !member.report->log->is_waiting)
      peer.has_force_flag = member.report->profile.has_force_flag;
  }
  AddAckedIndexes(peers);
  if (peers.has_voter()) {
    peers.applied_index = health.local.report.applied_index;
  } else {
    peers.removed_members = member_.cluster().removed().size();
    peers.only_voter_since = OnlyVoterSince(before);
    if (peers.only_voter_since == 0) peers.only_voter_since = member_.condition().log.last_index;
  }
  known_ = {.peers = std::move(peers),
            .requires_tls =
                health::SettingInForce(health, settings::kPeerEncryption).value_or(known_.requires_tls) != 0,
            .history = member_.history_id(),
            .revision_ages = health.local.report.revision_ages};
  UpdateMember();
  if (!is_writing_.load() && (DiffersFromSaved() || writer_.clock().Now() >= next_save_)) Flush();
}

bool PeerMemory::DiffersFromSaved() const {
  const auto coarse = [](Known known) {
    if (known.peers) {
      known.peers->applied_index = 0;
      for (auto& [id, peer] : known.peers->others) peer.acked_index = std::min<uint64_t>(peer.acked_index, 1);
    }
    known.revision_ages.clear();
    return known;
  };
  const absl::MutexLock lock(&mutex_);
  return coarse(known_) != coarse(saved_);
}

void PeerMemory::Flush() {
  const absl::MutexLock lock(&mutex_);
  saved_ = known_;
  next_save_ = writer_.clock().Now() + save_interval_;
  is_writing_.store(true);
  writer_.Post([this] {
    Save();
    is_writing_.store(false);
  });
}

void PeerMemory::Save() {
  const absl::Status saved = record_.Update([this](recovery::IdentityRecord& record) {
    const absl::MutexLock lock(&mutex_);
    record.peers = saved_.peers;
    record.requires_tls = saved_.requires_tls;
    record.history = saved_.history;
    record.revision_ages = saved_.revision_ages;
  });
  if (!saved.ok()) KVORUM_LOG(logger_, kWarn, "failed to save the list of peers", {"error", saved});
}

}  // namespace kvorum::repair
