#include "node/health/cluster_health.h"

#include <algorithm>
#include <set>

#include "base/planted_bug.h"
#include "fmt/format.h"

namespace kvorum::health {

std::string_view Stall::Describe(Part part) {
  switch (part) {
    case Part::kLog:
      return "a disk write is stuck";
    case Part::kDatabase:
      return "a database commit is stuck";
    case Part::kApply:
      return "applying the Raft log is stuck";
    case Part::kRaft:
      return "the Raft thread is stuck";
    case Part::kNone:
      break;
  }
  return "";
}

const Profile& MemberHealth::profile() const {
  static const auto* const unknown = new Profile();
  return report ? report->profile : last_profile ? *last_profile : *unknown;
}

bool MemberHealth::IsPartitionedFrom(const MemberHealth& other) const {
  if (IsPlanted(PlantedBug::kApartIgnored)) return false;
  const auto misses = [](const MemberHealth& member, MemberId target) {
    return member.report && std::ranges::contains(member.report->unreached, target);
  };
  const auto cannot_report = [](const MemberHealth& member) {
    return member.is_healthy() && !(member.report && member.profile().is_reported);
  };
  if (misses(*this, other.id)) return misses(other, id) || cannot_report(other);
  return misses(other, id) && cannot_report(*this);
}

std::string MemberHealth::label() const { return name.empty() ? fmt::format("{:x}", id.value()) : name; }

const MemberHealth* ClusterHealth::Find(MemberId id) const {
  const auto found = std::ranges::find(members, id, &MemberHealth::id);
  return found == members.end() ? nullptr : &*found;
}

size_t ClusterHealth::CountVoters(Predicate which) const {
  return std::ranges::count_if(
      members, [which](const MemberHealth& member) { return member.votes() && which(member); });
}

size_t ClusterHealth::voters() const {
  return CountVoters([](const MemberHealth&) { return true; });
}

const MemberHealth* ClusterHealth::leader() const {
  const Report* newest = nullptr;
  for (const MemberHealth& member : members) {
    if (member.report && member.report->leader != MemberId(0) &&
        (newest == nullptr || member.report->term > newest->term))
      newest = &*member.report;
  }
  const MemberHealth* const named = newest == nullptr ? nullptr : Find(newest->leader);
  // A leader that has stepped down knows this before the other members do.
  const bool denies = named != nullptr && named->report && named->report->term >= newest->term &&
                      named->report->leader != named->id;
  return denies ? nullptr : named;
}

bool ClusterHealth::IsHealthy(const MemberHealth& member) const {
  return member.is_healthy() &&
         (member.progress || !member.report || member.report->leader != MemberId(0) || leader() == nullptr);
}

ClusterHealth::Service ClusterHealth::service() const {
  const MemberHealth* const current_leader = leader();
  const auto takes_entries = [this](const MemberHealth& member) {
    return member.progress ? member.progress->confirms : IsHealthy(member);
  };
  if (IsQuorum(takes_entries)) return current_leader != nullptr ? Service::kAvailable : Service::kNoLeader;
  const auto is_unseen = [](const MemberHealth& member) {
    return !member.answers && !member.is_waiting && !(member.progress && member.progress->is_heard);
  };
  const auto may_work_unseen = [&](const MemberHealth& member) {
    return is_unseen(member) ||
           (current_leader != nullptr && is_unseen(*current_leader) && IsHealthy(member));
  };
  return IsQuorum(may_work_unseen) ? Service::kUnknown : Service::kDown;
}

bool ClusterHealth::KeepsQuorumWithout(const MemberHealth& member) const {
  return !member.votes() || CouldElectWithout(member, quorum());
}

bool ClusterHealth::MayStop(const MemberHealth& member) const {
  return KeepsQuorumWithout(member) && FindExpiredPeer() == nullptr;
}

const MemberHealth* ClusterHealth::FindExpiredPeer() const {
  const auto found = std::ranges::find_if(members, [](const MemberHealth& member) {
    if (!member.report || !member.report->vitals) return false;
    const Vitals& vitals = *member.report->vitals;
    if (std::ranges::contains(vitals.rejected_tls_files, "peer-ca")) return true;  // no longer trusted
    const auto has_expired = [&vitals](const std::string& kind) {
      return vitals.certificates.contains(kind) && vitals.certificates.at(kind).seconds_left <= 0;
    };
    return vitals.certificates.contains("peer-ca") &&
           (has_expired("peer") || (has_expired("peer-ca") && !vitals.is_peer_issuer_valid));
  });
  return found == members.end() || members.size() == 1 ? nullptr : &*found;
}

int ClusterHealth::FailureTolerance() const {
  const auto spare_of = [this](const MemberHealth* centre, const MemberHealth* without) {
    const auto counts = [&](const MemberHealth& member) {
      return IsHealthy(member) && &member != without &&
             (centre == nullptr || !member.IsPartitionedFrom(*centre));
    };
    return static_cast<int>(CountVoters(counts)) - static_cast<int>(quorum());
  };
  int spare = spare_of(nullptr, nullptr);
  // The leader may fail first, and its successor can count only on the voters that it can reach.
  if (const MemberHealth* const current_leader = leader(); current_leader != nullptr && spare > 0) {
    int after = -1;
    for (const MemberHealth& successor : members) {
      if (&successor != current_leader && successor.votes() && IsHealthy(successor))
        after = std::max(after, spare_of(&successor, current_leader));
    }
    spare = std::min(spare, after + 1);
  }
  // A member whose apply thread is stuck is unhealthy, but still acknowledges entries.
  return spare < 0 && service() == Service::kAvailable ? 0 : spare;
}

bool ClusterHealth::CouldElectWithout(const MemberHealth& member, size_t votes) const {
  const auto stays = [&member](const MemberHealth& other) {
    const bool serves = !other.report || (!other.report->is_starting && other.report->leader != MemberId(0));
    return other.votes() && other.id != member.id && other.answers && other.is_healthy() && serves;
  };
  const auto could_lead = [&](const MemberHealth& successor) {
    return stays(successor) && CountVoters([&](const MemberHealth& peer) {
                                 return stays(peer) && !peer.IsPartitionedFrom(successor);
                               }) >= votes;
  };
  return std::ranges::any_of(members, could_lead);
}

size_t ClusterHealth::VotersFor(uint32_t wanted, size_t members) {
  return wanted == Profile::kAsManyAsFit ? std::clamp<size_t>((std::max<size_t>(members, 1) - 1) | 1, 3, 7)
                                         : wanted;
}

std::vector<std::string> ClusterHealth::ZonesAtRisk() const {
  std::set<std::string> zones;
  for (const MemberHealth& member : members) {
    if (member.votes() && !member.profile().zone.empty()) zones.insert(member.profile().zone);
  }
  std::vector<std::string> at_risk;
  for (const std::string& zone : zones) {
    const auto is_left = [&](const MemberHealth& member) {
      return member.profile().zone != zone && IsHealthy(member);
    };
    if (zones.size() > 1 && !IsQuorum(is_left)) at_risk.push_back(zone);
  }
  return at_risk;
}

uint64_t ClusterHealth::EntriesBehind(const MemberHealth& member) const {
  uint64_t committed = member.report->applied_index;
  for (const MemberHealth& other : members) {
    if (other.report) committed = std::max(committed, other.report->committed_index);
  }
  return committed - member.report->applied_index;
}

}  // namespace kvorum::health
