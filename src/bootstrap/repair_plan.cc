#include "bootstrap/repair_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "member/errors.h"

namespace kvorum::bootstrap {

bool NeedsSecondLook(const Repair& repair, bool has_waited) {
  return !repair.interrupts && repair.evidence != Repair::Evidence::kForgotten &&
         !(repair.evidence == Repair::Evidence::kReported && has_waited);
}

SecondLook JudgeSecondLook(const Repair& repair, FileState state, bool has_waited) {
  using enum SecondLook;
  switch (state) {
    case FileState::kSound:
      return repair.evidence == Repair::Evidence::kReported ? kRepair : kNoRepair;
    case FileState::kUnreadable:
      return has_waited ? kRepair : kWait;
    case FileState::kAbsent:
      // The start decides whether there should be a database and a log yet.
      return repair.evidence == Repair::Evidence::kUnreadable ? kNoRepair : kRepair;
    case FileState::kDamaged:
      return kRepair;
    case FileState::kForeign:
    case FileState::kUnknown:
      break;
  }
  return kFail;
}

std::optional<OwnLog> JudgeOwnLog(const Repair& repair, const Salvage& salvage) {
  if (!salvage.log) return std::nullopt;
  OwnLog own{.bounds = {.term = salvage.log->first, .min_log_end = salvage.log->second}};
  if (repair.interrupts) own.bounds.min_log_end = std::max(own.bounds.min_log_end, repair.min_log_end);
  if (repair.cause == Repair::Cause::kDatabase) own.state = OwnLog::State::kCurrent;
  if (repair.evidence == Repair::Evidence::kForgotten && !repair.interrupts) own.state = OwnLog::State::kOld;
  return own;
}

const PeerAnswer* FindNewest(const Record& record, const std::vector<PeerAnswer>& answers) {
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

std::vector<cluster::Member> RememberedMembers(const Record& record) {
  if (!record.peers || record.id == MemberId(0)) return {};
  std::vector<cluster::Member> members = {{.id = record.id}};
  for (const auto& [id, peer] : record.peers->others) {
    members.push_back({.id = id,
                       .peer_urls = peer.urls,
                       .role = peer.votes ? cluster::Role::kVoter : cluster::Role::kLearner});
  }
  return members;
}

health::ClusterHealth HealthOf(const Record& record, std::vector<cluster::Member> members,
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

bool IsTwin(const Record& record, const absl::StatusOr<health::Report>& report) {
  return report.ok() && report->id == record.id && report->cluster == record.cluster &&
         report->IsOfHistory(record.history) && report->log && !report->log->is_waiting;
}

Peers PeersIn(const Record& record, const health::ClusterHealth& health) {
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

bool HasRoomForBoth(const Room& room, const health::ClusterHealth& health) {
  uint64_t for_database = 0;
  for (const health::MemberHealth& one : health.members) {
    if (one.report) for_database = std::max<uint64_t>(for_database, one.report->database_copy_bytes());
  }
  return room.free_log_bytes
             ? *room.free_log_bytes >= room.needed_log_bytes && room.free_bytes >= for_database
             : room.free_bytes >= for_database + room.needed_log_bytes;
}

const health::MemberHealth* FindSource(const health::ClusterHealth& health) {
  const health::MemberHealth* source = nullptr;
  std::tuple<bool, uint64_t> best;
  bool is_disputed = false;
  for (const health::MemberHealth& one : health.members) {
    if (!one.votes() || !one.report || !one.report->log || one.report->log->is_waiting ||
        one.report->log->is_refilling)
      continue;
    const std::tuple<bool, uint64_t> rank(one.report->leader == one.id, one.report->applied_index);
    if (source != nullptr && rank <= best) continue;
    source = &one;
    best = rank;
    is_disputed = one.report->integrity.is_disputed;
  }
  return is_disputed ? nullptr : source;
}

}  // namespace kvorum::bootstrap
