#include "health/cluster_health.h"

#include <algorithm>

#include "fmt/format.h"

namespace kvorum::health {

std::string_view Stall::Describe(Part part) {
  switch (part) {
    case Part::kLog:
      return "a disk write is stuck";
    case Part::kDatabase:
      return "a commit of the database is stuck";
    case Part::kApply:
      return "applying the log is stuck";
    case Part::kRaft:
      return "the Raft thread is stuck";
    case Part::kNone:
      break;
  }
  return "";
}

const Profile& MemberHealth::profile() const {
  static const auto* const unknown = new Profile();
  return report ? report->profile : *unknown;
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

int ClusterHealth::FailureTolerance() const {
  const size_t answering = CountVoters([](const MemberHealth& member) { return member.is_well(); });
  return static_cast<int>(answering) - static_cast<int>(quorum());
}

bool ClusterHealth::MayStop(const MemberHealth& member) const {
  return !member.votes() || IsQuorum([&member](const MemberHealth& other) {
    const bool serves = !other.report || (!other.report->is_starting && other.report->leader != MemberId(0));
    return other.id != member.id && other.is_well() && serves;
  });
}

uint64_t ClusterHealth::EntriesBehind(const MemberHealth& member) const {
  uint64_t committed = member.report->applied_index;
  for (const MemberHealth& other : members) {
    if (other.report) committed = std::max(committed, other.report->committed_index);
  }
  return committed - member.report->applied_index;
}

}  // namespace kvorum::health
