#include "node/recovery/repair.h"

#include <algorithm>
#include <tuple>

#include "base/planted_bug.h"

namespace kvorum::recovery {

Turn JudgeTurn(health::ClusterHealth health, MonotonicTime asked_at) {
  for (health::MemberHealth& member : health.members) {
    if (member.asked_at >= asked_at) continue;
    member.report.reset();
    member.answers = false;
  }
  const absl::Status possible = JudgeRecovery(health, std::nullopt, true, nullptr).status();
  if (possible == OnlyVoterError()) return {Turn::Kind::kOnlyVoter};
  if (!possible.ok()) return {.why = std::string(possible.message())};
  if (health.local.report.integrity.has_hash_mismatch)
    return {.why = "hash mismatch with another voter, and neither hash has a majority"};
  if (health.local.report.integrity.differs_from_etcd()) return {.why = "the data differs from etcd's"};

  bool is_contested = false;
  for (const health::MemberHealth& member : health.members) {
    if (member.id == health.local.id || !member.votes() || !member.report || !member.report->log) continue;
    const bool claims = member.report->integrity.claims_repair && !IsPlanted(PlantedBug::kClaimIgnored);
    if (member.report->log->is_refilling || (claims && member.id < health.local.id))
      return {.why = member.label() + " is being repaired"};
    is_contested = is_contested || claims;
  }
  const auto remains = [&](const health::MemberHealth& member) {
    return member.id != health.local.id && member.answers && member.is_healthy() &&
           !(member.report && member.report->is_starting);
  };
  // A cluster of two voters can never spare one, so waiting is useless. With --join, a third voter is
  // expected, and a member without files rejoins as a new member, which the other voter alone could not
  // admit.
  const bool stays_at_two = health.voters() == 2 && health.local.report.profile.voters == 0;
  if (health.CountVoters(remains) < (stays_at_two ? 1 : health.quorum()))
    return {.why = "the cluster would lose quorum without this member"};
  return {is_contested ? Turn::Kind::kContested : Turn::Kind::kGranted};
}

Repair WithFinding(Repair repair, const Finding& finding) {
  if (repair.stage != Repair::Stage::kDetected) {
    repair.interrupts = repair.is_under_way();
    repair.is_mismatch = !repair.interrupts && finding.is_mismatch;
  } else if (finding.evidence != Repair::Evidence::kStale) {
    return repair;
  }
  repair.stage = Repair::Stage::kDetected;
  repair.cause = finding.cause;
  repair.evidence = finding.evidence;
  repair.last.time = finding.time;
  repair.last.reason = finding.reason;
  return repair;
}

Repair WithoutFinding(Repair repair) {
  if (repair.last.count == 0) return {};
  repair.stage = Repair::Stage::kDone;
  repair.is_guess = false;
  return repair;
}

bool NeedsRecheck(const Repair& repair, bool has_waited) {
  return !repair.interrupts && repair.evidence != Repair::Evidence::kStale &&
         !(repair.evidence == Repair::Evidence::kReported && has_waited);
}

RecheckVerdict JudgeRecheck(const Repair& repair, FileState state, bool has_waited) {
  using enum RecheckVerdict;
  switch (state) {
    case FileState::kIntact:
      return repair.evidence == Repair::Evidence::kReported ? kRepair : kNoRepair;
    case FileState::kUnreadable:
      return has_waited ? kRepair : kWait;
    case FileState::kAbsent:
      // The start decides whether there should be a database and a log yet.
      return repair.evidence == Repair::Evidence::kUnreadable ? kNoRepair : kRepair;
    case FileState::kCorrupt:
      return kRepair;
    case FileState::kForeign:
    case FileState::kUnknown:
      break;
  }
  return kFail;
}

std::optional<OwnLog> JudgeOwnLog(const Repair& repair, std::optional<Bounds> log) {
  if (!log) return std::nullopt;
  OwnLog own{.bounds = *log};
  if (repair.interrupts) own.bounds.min_log_end = std::max(own.bounds.min_log_end, repair.min_log_end);
  if (repair.cause == Repair::Cause::kDatabase) own.state = OwnLog::State::kCurrent;
  if (repair.evidence == Repair::Evidence::kStale && !repair.interrupts) own.state = OwnLog::State::kStale;
  return own;
}

Repair WithVerdict(Repair repair, const Verdict& verdict) {
  repair.stage = verdict.keeps_files ? Repair::Stage::kResyncing : Repair::Stage::kDecided;
  repair.term = std::max(repair.term, verdict.bounds.term);
  repair.min_log_end = verdict.bounds.min_log_end;
  ++repair.last.count;
  return repair;
}

OldFiles JudgeOldFiles(const Repair& repair) {
  if (repair.interrupts) return OldFiles::kRemoved;
  return repair.is_mismatch ? OldFiles::kMismatched : OldFiles::kKept;
}

bool HasSpaceForBoth(const DiskSpace& space, const health::ClusterHealth& health) {
  uint64_t for_database = 0;
  for (const health::MemberHealth& member : health.members) {
    if (member.report) for_database = std::max<uint64_t>(for_database, member.report->database_copy_bytes());
  }
  return space.free_log_bytes
             ? *space.free_log_bytes >= space.needed_log_bytes && space.free_bytes >= for_database
             : space.free_bytes >= for_database + space.needed_log_bytes;
}

const health::MemberHealth* FindSource(const health::ClusterHealth& health) {
  const health::MemberHealth* source = nullptr;
  std::tuple<bool, uint64_t> best;
  bool has_hash_mismatch = false;
  for (const health::MemberHealth& member : health.members) {
    if (!member.votes() || !HasIntactData(member)) continue;
    const std::tuple<bool, uint64_t> rank(member.report->leader == member.id, member.report->applied_index);
    if (source != nullptr && rank <= best) continue;
    source = &member;
    best = rank;
    has_hash_mismatch =
        member.report->integrity.has_hash_mismatch || member.report->integrity.differs_from_etcd();
  }
  return has_hash_mismatch ? nullptr : source;
}

Erasure JudgeErasure(const Repair& repair) {
  if (!repair.erases) return Erasure::kNotNeeded;
  return repair.is_mismatch ? Erasure::kNeedsOperator : Erasure::kNeedsVerifiedSource;
}

}  // namespace kvorum::recovery
