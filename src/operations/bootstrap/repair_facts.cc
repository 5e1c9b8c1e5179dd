#include "operations/bootstrap/repair_facts.h"

#include <utility>

#include "node/member/errors.h"

namespace kvorum::bootstrap {
namespace {

bool HasUsableList(const IdentityRecord& record, const PeerAnswer& answer) {
  if (!answer.members.ok() ||
      (record.cluster != ClusterId(0) && answer.members->cluster_id != record.cluster))
    return false;
  const health::Report report = answer.report.value_or(health::Report());
  return report.IsOfHistory(record.history) && !(report.log && report.log->is_refilling);
}

}  // namespace

const PeerAnswer* FindNewest(const IdentityRecord& record, const std::vector<PeerAnswer>& answers) {
  const PeerAnswer* newest = nullptr;
  uint64_t applied_index = 0;
  for (const PeerAnswer& answer : answers) {
    if (!HasUsableList(record, answer)) continue;
    const health::Report report = answer.report.value_or(health::Report());
    if (newest != nullptr && report.applied_index <= applied_index) continue;
    newest = &answer;
    applied_index = report.applied_index;
  }
  return newest;
}

std::vector<PeerAnswer> CollectAnswers(
    const IdentityRecord& record, std::set<Urls> known,
    absl::FunctionRef<bool(const cluster::Member&)> is_self,
    absl::FunctionRef<std::vector<PeerAnswer>(const std::vector<Urls>&)> ask) {
  std::vector<PeerAnswer> answers;
  for (std::vector<Urls> next(known.begin(), known.end()); !next.empty();) {
    for (PeerAnswer& answer : ask(next)) answers.push_back(std::move(answer));
    next.clear();
    const PeerAnswer* const newest = FindNewest(record, answers);
    if (newest == nullptr) break;
    for (const cluster::Member& member : newest->members->members) {
      if (known.insert(member.peer_urls).second && !is_self(member)) next.push_back(member.peer_urls);
    }
  }
  return answers;
}

recovery::VoterLists VoterListsOf(const IdentityRecord& record, const std::vector<PeerAnswer>& answers) {
  recovery::VoterLists lists{.remembered = record.peers.value_or(Peers())};
  for (const PeerAnswer& answer : answers) {
    const health::Report report = answer.report.value_or(health::Report());
    if (!HasUsableList(record, answer) || !report.log || report.log->is_waiting) continue;
    lists.reported.push_back(
        {.source = report.id,
         .applied = raft::Index(report.applied_index),
         .log_end = {.term = raft::Term(report.log->last_term), .index = raft::Index(report.log->last_index)},
         .members = answer.members->members});
  }
  return lists;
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
    health::MemberHealth& member = health.members.emplace_back(health::MemberHealth{std::move(members[i])});
    const absl::StatusOr<health::Report>& report = reports[i];
    if (report.ok() && report->cluster == record.cluster && report->id == member.id &&
        report->IsOfHistory(record.history))
      member.report = *report;
    member.answers =
        member.report || (report.ok() ? !report->log : report.status() == member::NoReportError());
  }
  return health;
}

bool IsDuplicate(const IdentityRecord& record, const absl::StatusOr<health::Report>& report) {
  return report.ok() && report->id == record.id && report->cluster == record.cluster &&
         report->IsOfHistory(record.history) && report->log && !report->log->is_waiting;
}

Peers PeersIn(const IdentityRecord& record, const health::ClusterHealth& health) {
  Peers before = record.peers.value_or(Peers());
  Peers peers{.own_urls = before.own_urls, .compresses = before.compresses};
  for (const health::MemberHealth& member : health.members) {
    if (member.id == record.id) continue;
    Peers::Peer& peer = peers.others[member.id] = before.others[member.id];
    peer.urls = member.peer_urls;
    peer.votes = member.votes();
  }
  return peers;
}

}  // namespace kvorum::bootstrap
