#include "bootstrap/repair_facts.h"

#include <utility>

#include "member/errors.h"

namespace kvorum::bootstrap {

const PeerAnswer* FindNewest(const IdentityRecord& record, const std::vector<PeerAnswer>& answers) {
  const PeerAnswer* newest = nullptr;
  uint64_t applied_index = 0;
  for (const PeerAnswer& one : answers) {
    if (!one.members.ok() || (record.cluster != ClusterId(0) && one.members->cluster_id != record.cluster))
      continue;
    const health::Report report = one.report.value_or(health::Report());
    if (!report.IsOfHistory(record.history) || (report.log && report.log->is_refilling)) continue;
    if (newest != nullptr && report.applied_index <= applied_index) continue;
    newest = &one;
    applied_index = report.applied_index;
  }
  return newest;
}

std::vector<cluster::Member> RememberedMembers(const IdentityRecord& record) {
  if (!record.peers || record.id == MemberId(0)) return {};
  std::vector<cluster::Member> members = {{.id = record.id}};
  for (const auto& [id, peer] : record.peers->others) {
    members.push_back({.id = id,
                       .peer_urls = peer.urls,
                       .role = peer.votes ? cluster::Role::kVoter : cluster::Role::kLearner});
  }
  return members;
}

health::ClusterHealth HealthOf(const IdentityRecord& record, std::vector<cluster::Member> members,
                               const std::vector<absl::StatusOr<health::Report>>& reports) {
  health::ClusterHealth health;
  health.local.id = record.id;
  for (size_t i = 0; i < members.size(); ++i) {
    health::MemberHealth& one = health.members.emplace_back(health::MemberHealth{std::move(members[i])});
    const absl::StatusOr<health::Report>& report = reports[i];
    if (report.ok() && report->cluster == record.cluster && report->id == one.id &&
        report->IsOfHistory(record.history))
      one.report = *report;
    one.answers = one.report || (report.ok() ? !report->log : report.status() == member::NoReportError());
  }
  return health;
}

bool IsTwin(const IdentityRecord& record, const absl::StatusOr<health::Report>& report) {
  return report.ok() && report->id == record.id && report->cluster == record.cluster &&
         report->IsOfHistory(record.history) && report->log && !report->log->is_waiting;
}

Peers PeersIn(const IdentityRecord& record, const health::ClusterHealth& health) {
  Peers before = record.peers.value_or(Peers());
  Peers peers{.own_urls = before.own_urls, .compresses = before.compresses};
  for (const health::MemberHealth& one : health.members) {
    if (one.id == record.id) continue;
    Peers::Peer& peer = peers.others[one.id] = before.others[one.id];
    peer.urls = one.peer_urls;
    peer.votes = one.votes();
  }
  return peers;
}

}  // namespace kvorum::bootstrap
