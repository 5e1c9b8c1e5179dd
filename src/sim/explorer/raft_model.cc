#include "sim/explorer/raft_model.h"

#include "base/check.h"
#include "fmt/format.h"

namespace kvorum::explorer {
namespace {

using Kind = RaftState::Kind;

std::string Describe(RaftState::Entry entry) {
  constexpr std::string_view kChanges[] = {"", "promotion", "demotion", "removal"};
  if (entry.kind == Kind::kWrite) return "a write";
  return fmt::format("the {} of m{}", kChanges[static_cast<size_t>(entry.kind)], entry.target + 1);
}

}  // namespace

uint8_t RaftState::LastChange(uint8_t count) const {
  while (count > 0 && log[count - 1].kind == Kind::kWrite) --count;
  return count;
}

RaftModel::RaftModel(const RepairScenario& scenario)
    : size_(scenario.roles.size()), max_changes_(scenario.max_changes), has_election_(scenario.has_election) {
  KVORUM_CHECK(size_ <= RaftState::kMaxMembers && max_changes_ < RaftState::kMaxEntries);
  for (size_t i = 0; i < size_; ++i) {
    first_.members[i] = true;
    first_.voters[i] = scenario.roles[i] == 'V';
  }
}

std::vector<RaftState> RaftModel::FirstStates() const {
  std::vector<RaftState> states;
  for (size_t i = 0; i < size_; ++i) {
    if (first_.voters[i]) states.emplace_back().leaders[0] = static_cast<uint8_t>(i);
  }
  return states;
}

Membership RaftModel::MembershipAfter(const RaftState& state, uint8_t count) const {
  Membership membership = first_;
  for (size_t i = 0; i < count; ++i) {
    const RaftState::Entry entry = state.log[i];
    if (entry.kind == Kind::kWrite) continue;
    membership.members[entry.target] = entry.kind != Kind::kRemove;
    membership.voters[entry.target] = entry.kind == Kind::kPromote;
  }
  return membership;
}

void RaftModel::ForEachStep(const RaftState& state, Visit visit) const {
  if (AppliedBy(state, state.leader()).voters[state.leader()]) {
    Propose(state, visit);
    Replicate(state, visit);
  }
  for (size_t i = 0; i < size_; ++i) {
    if (has_election_ && state.term == 0 && i != state.leader()) Elect(state, static_cast<uint8_t>(i), visit);
    RaftState next = state;
    const uint8_t applied = ++next.members[i].applied;
    if (applied <= state.members[i].stored && applied <= state.committed)
      visit(next, [&] { return fmt::format("m{} applies entry {}", i + 1, applied); });
  }
}

void RaftModel::Propose(const RaftState& state, Visit visit) const {
  const auto propose = [&](Kind kind, size_t target) {
    const RaftState::Entry entry{kind, static_cast<uint8_t>(target)};
    RaftState next = state;
    next.log[next.members[state.leader()].stored++] = entry;
    visit(next, [&] {
      return fmt::format("m{} proposes {} as entry {}", state.leader() + 1, Describe(entry), next.size());
    });
  };
  size_t changes = 0;
  for (size_t i = 0; i < state.size(); ++i) changes += state.log[i].kind == Kind::kWrite ? 0 : 1;
  if (changes == state.size()) propose(Kind::kWrite, 0);
  if (changes == max_changes_ || state.LastChange(state.size()) > state.members[state.leader()].applied)
    return;
  const Membership membership = AppliedBy(state, state.leader());
  for (size_t i = 0; i < size_; ++i) {
    if (membership.members[i] && !membership.voters[i]) propose(Kind::kPromote, i);
    if (!membership.voters[i] || membership.voters.count() == 1) continue;
    propose(Kind::kDemote, i);
    propose(Kind::kRemove, i);
  }
}

void RaftModel::Replicate(const RaftState& state, Visit visit) const {
  const Membership membership = AppliedBy(state, state.leader());
  MemberSet acknowledged;
  for (size_t i = 0; i < size_; ++i) {
    const RaftState::Member& member = state.members[i];
    acknowledged[i] = member.term == state.term && member.stored > state.committed;
    if (!membership.members[i] || member.stored == state.size()) continue;
    RaftState next = state;
    next.members[i].term = state.term;
    ++next.members[i].stored;
    visit(next, [&] { return fmt::format("m{} stores entry {}", i + 1, next.members[i].stored); });
  }
  if (!membership.IsQuorum(acknowledged)) return;
  RaftState next = state;
  ++next.committed;
  visit(next, [&] {
    return fmt::format("m{} commits entry {} with {}", state.leader() + 1, next.committed,
                       NamesOf(acknowledged & membership.voters));
  });
}

void RaftModel::Elect(const RaftState& state, uint8_t candidate, Visit visit) const {
  const RaftState::Member& own = state.members[candidate];
  const Membership membership = AppliedBy(state, candidate);
  // A member does not campaign before it has applied the changes that it knows to be committed.
  const uint8_t last_change = state.LastChange(own.stored);
  if (own.stored < state.size() || !membership.voters[candidate] ||
      (last_change > 0 && state.LastChange(last_change - 1) > own.applied))
    return;
  for (unsigned bits = 0; bits < 1U << size_; ++bits) {
    const MemberSet votes(bits);
    if (!votes[candidate] || (votes & ~membership.voters).any() || !membership.IsQuorum(votes)) continue;
    RaftState next = state;
    next.term = 1;
    next.leaders[1] = candidate;
    for (size_t i = 0; i < size_; ++i) next.members[i].term = votes[i] ? 1 : 0;
    visit(next, [&] { return fmt::format("m{} is elected by {}", candidate + 1, NamesOf(votes)); });
  }
}

std::string NamesOf(MemberSet set) {
  std::string names;
  for (size_t i = 0; i < set.size(); ++i) {
    if (set[i]) names += fmt::format("{}m{}", names.empty() ? "" : " ", i + 1);
  }
  return names.empty() ? "nobody" : names;
}

}  // namespace kvorum::explorer
