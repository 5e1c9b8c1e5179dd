#include "sim/explorer/repair_search.h"

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "fmt/format.h"
#include "node/member/errors.h"
#include "node/recovery/bounds.h"
#include "operations/bootstrap/repair_facts.h"
#include "sim/explorer/model.h"
#include "sim/explorer/raft_model.h"

namespace kvorum::explorer {
namespace {

using bootstrap::PeerAnswer;
using bootstrap::Urls;

constexpr ClusterId kCluster(1);
/// The Raft index at which the cluster was bootstrapped.
constexpr uint64_t kFirstIndex = 1;

/// How m1 finds the other members.
enum class Contacts : uint8_t { kIdentityFile, kAllNamed, kOneNamed };

/// One attempt of m1 to repair itself.
struct Attempt {
  RaftState state;
  MemberSet responders;
  Contacts contacts = Contacts::kIdentityFile;
  bool has_waited = true;  ///< if so, a deposed leader has stepped down

  std::string Describe() const {
    constexpr std::string_view kContacts[] = {"keeps its identity file", "is given all addresses",
                                              "is given the address of m2"};
    return fmt::format("m1 loses its WAL, {}, and {}reaches {}", kContacts[static_cast<size_t>(contacts)],
                       has_waited ? "" : "at once ", NamesOf(responders));
  }
};

struct Decision {
  absl::StatusOr<uint8_t> min_log_end;  ///< as a position in RaftState::log
  Membership membership{};              ///< from the newest list
};

Urls UrlsOf(size_t i) { return {Model::UrlOf(static_cast<int>(i) + 1)}; }

std::vector<cluster::Member> ListOf(const Membership& membership) {
  std::vector<cluster::Member> list;
  for (size_t i = 0; i < membership.members.size(); ++i) {
    if (!membership.members[i]) continue;
    list.push_back({.id = MemberId(i + 1),
                    .peer_urls = UrlsOf(i),
                    .role = membership.voters[i] ? cluster::Role::kVoter : cluster::Role::kLearner});
  }
  return list;
}

class RepairSearch {
 public:
  explicit RepairSearch(const RepairScenario& scenario) : scenario_(scenario), model_(scenario) {
    for (size_t i = 0; i < scenario.releases.size(); ++i) {
      runs_etcd_[i] = scenario.releases[i] == 'e';
    }
  }

  Finding Run() {
    for (const RaftState& first : model_.FirstStates()) Add(first, states_.size());
    for (size_t at = 0; at < states_.size() && finding_.violation.empty(); ++at) {
      const RaftState state = states_[at].state;
      model_.ForEachStep(state, [&](const RaftState& next, auto) { Add(next, at); });
      CheckAttempts(at);
    }
    finding_.states = states_.size();
    return finding_;
  }

 private:
  struct Visited {
    RaftState state;
    size_t before = 0;  ///< the state itself for a first state
  };

  void Add(const RaftState& state, size_t before) {
    if (seen_.insert(state).second) states_.push_back({state, before});
  }

  void ForEachAttempt(RaftState state, absl::FunctionRef<void(const Attempt&)> visit) const {
    if (scenario_.has_stale_member) state.members[1] = {};
    MemberSet running;  // a removed member exits
    for (size_t i = 1; i < model_.size(); ++i)
      running[i] = model_.MembershipAfter(state, state.members[i].applied).members[i];
    for (unsigned bits = 0; bits < 1U << model_.size(); ++bits) {
      const MemberSet responders(bits);
      if (responders.none() || (responders & ~running).any()) continue;
      const bool has_deposed =
          responders[state.leaders[0]] && state.members[state.leaders[0]].term < state.term;
      for (const Contacts contacts : {Contacts::kIdentityFile, Contacts::kAllNamed, Contacts::kOneNamed}) {
        if (contacts != Contacts::kIdentityFile && scenario_.has_stale_member) continue;
        if (contacts == Contacts::kOneNamed && !responders[1]) continue;
        visit({state, responders, contacts, /*has_waited=*/true});
        if (has_deposed) visit({state, responders, contacts, /*has_waited=*/false});
      }
    }
  }

  void CheckAttempts(size_t at) {
    bool has_undetectable_loss = false;
    ForEachAttempt(states_[at].state, [&](const Attempt& attempt) {
      if (!finding_.violation.empty()) return;
      const Decision& decision = Decide(attempt);
      if (!decision.min_log_end.ok()) {
        if (!IsWorking(attempt)) return;
        finding_.violation = fmt::format("LIVENESS: m1 is not repaired in a working cluster: {}",
                                         decision.min_log_end.status());
      } else {
        if (*decision.min_log_end >= std::min(attempt.state.members[0].stored, attempt.state.committed))
          return;
        if (!IsDetectable(attempt, decision)) {
          has_undetectable_loss = true;
          return;
        }
        finding_.violation = fmt::format("SAFETY: m1 would vote for a member without the committed entry {}",
                                         *decision.min_log_end + 1);
      }
      TracePathTo(at);
      finding_.trace.push_back(attempt.Describe());
    });
    finding_.undetectable += has_undetectable_loss ? 1 : 0;
  }

  /// Whether the leader and a quorum respond, and have applied all changes. The write may be in flight.
  bool IsWorking(const Attempt& attempt) const {
    const RaftState& state = attempt.state;
    const Membership membership = model_.MembershipAfter(state, state.size());
    const MemberSet reporting = attempt.responders & ~runs_etcd_;
    for (size_t i = 0; i < model_.size(); ++i) {
      const RaftState::Member& member = state.members[i];
      if ((i == 0 || attempt.responders[i]) &&
          (member.term < state.term || member.applied < state.LastChange(state.size())))
        return false;
    }
    return !scenario_.has_stale_member && membership.members[0] && membership.voters[state.leader()] &&
           reporting[state.leader()] && membership.IsQuorum(reporting);
  }

  /// Whether the loss of the first entry after the bound is outside the limits that recovery/bounds.h lists.
  bool IsDetectable(const Attempt& attempt, const Decision& decision) const {
    const RaftState& state = attempt.state;
    const uint8_t kept = *decision.min_log_end;
    MemberSet voters = model_.MembershipAfter(state, kept).voters;
    if (scenario_.has_stale_member) {
      // Only the identity file can show what a stale member has forgotten.
      voters = model_.MembershipAfter(state, state.members[0].applied).voters;
      if ((voters >> 1) == (decision.membership.voters >> 1)) return false;
    }
    for (size_t i = 1; i < model_.size(); ++i) {
      const bool is_asked = attempt.responders[i] && !runs_etcd_[i] && decision.membership.members[i];
      if ((voters[i] && state.members[i].stored > kept) || (is_asked && state.members[i].applied > kept))
        return true;
    }
    return false;
  }

  /// Caches the decisions by what m1 can see.
  const Decision& Decide(Attempt attempt) {
    RaftState& state = attempt.state;
    const uint8_t remembered = attempt.contacts == Contacts::kIdentityFile ? state.members[0].applied : 0;
    uint8_t visible = remembered;
    for (size_t i = 0; i < model_.size(); ++i) {
      if (!attempt.responders[i]) state.members[i] = {};
      visible = std::max(visible, state.members[i].stored);
    }
    state.members[0].applied = remembered;
    std::fill(state.log.begin() + visible, state.log.end(), RaftState::Entry());
    if (attempt.has_waited && state.term > 0) state.leaders[0] = 0;
    state.committed = state.term = 0;
    // Naming a leader that does not report its log only makes the repair wait. 0 stands for no leader here.
    for (uint8_t& leader : state.leaders) {
      if (!attempt.responders[leader] || runs_etcd_[leader]) leader = 0;
    }
    const auto [found, is_new] =
        decisions_.try_emplace({state, attempt.responders.to_ulong(), attempt.contacts, attempt.has_waited});
    if (is_new) found->second = Repair(attempt);
    return found->second;
  }

  PeerAnswer AnswerOf(const Attempt& attempt, const Urls& urls) const {
    const auto i = static_cast<size_t>(urls.front().back() - '1');
    if (!attempt.responders[i]) return {absl::UnavailableError(""), absl::UnavailableError("")};
    const RaftState& state = attempt.state;
    const RaftState::Member& own = state.members[i];
    member::PeerMembers list{kCluster, ListOf(model_.MembershipAfter(state, own.applied))};
    if (runs_etcd_[i]) return {member::NoReportError(), std::move(list)};
    const uint8_t leader = state.leaders[own.term];
    const health::LogReach log{.last_term = 1,
                               .last_index = kFirstIndex + own.stored,
                               .membership_index = kFirstIndex + state.LastChange(own.stored)};
    return {health::Report{.leader = leader == 0 ? MemberId() : MemberId(leader + 1U),
                           .term = own.term + 1U,
                           .applied_index = kFirstIndex + own.applied,
                           .log = log,
                           .cluster = kCluster,
                           .id = MemberId(i + 1)},
            std::move(list)};
  }

  /// Models Repairer::Decide in bootstrap/repair.cc.
  Decision Repair(const Attempt& attempt) const {
    recovery::IdentityRecord record{.id = MemberId(1), .cluster = kCluster};
    std::set<Urls> known = {UrlsOf(1)};
    for (size_t i = 2; i < model_.size() && attempt.contacts == Contacts::kAllNamed; ++i)
      known.insert(UrlsOf(i));
    if (attempt.contacts == Contacts::kIdentityFile) {
      const uint8_t applied = attempt.state.members[0].applied;
      recovery::Peers& peers = record.peers.emplace(recovery::Peers{.applied_index = kFirstIndex + applied});
      known.clear();
      for (const cluster::Member& member : ListOf(model_.MembershipAfter(attempt.state, applied))) {
        if (member.id == record.id) continue;
        peers.others[member.id] = {.urls = member.peer_urls, .votes = member.votes()};
        known.insert(member.peer_urls);
      }
      if (!peers.has_voter()) return {recovery::OnlyVoterError()};
    }
    const auto is_self = [&record](const cluster::Member& member) { return member.id == record.id; };
    const auto ask = [&](const std::vector<Urls>& addresses) {
      std::vector<PeerAnswer> answers;
      answers.reserve(addresses.size());
      for (const Urls& urls : addresses) answers.push_back(AnswerOf(attempt, urls));
      return answers;
    };
    const std::vector<PeerAnswer> answers = bootstrap::CollectAnswers(record, known, is_self, ask);
    const PeerAnswer* const newest = bootstrap::FindNewest(record, answers);
    if (newest == nullptr || std::ranges::none_of(newest->members->members, is_self))
      return {absl::UnavailableError("no member list names m1")};
    Membership membership;
    std::vector<absl::StatusOr<health::Report>> reports;
    for (const cluster::Member& member : newest->members->members) {
      membership.members[member.id.value() - 1] = true;
      membership.voters[member.id.value() - 1] = member.votes();
      reports.push_back(AnswerOf(attempt, member.peer_urls).report);
    }
    const recovery::VoterLists lists = bootstrap::VoterListsOf(record, answers);
    const absl::StatusOr<recovery::Verdict> verdict =
        recovery::JudgeRecovery(bootstrap::HealthOf(record, newest->members->members, reports), std::nullopt,
                                attempt.has_waited, &lists);
    if (!verdict.ok()) return {verdict.status()};
    return {static_cast<uint8_t>(verdict->bounds.min_log_end.index.value() - kFirstIndex), membership};
  }

  void TracePathTo(size_t at) {
    const Visited& visited = states_[at];
    if (visited.before == at) return;
    TracePathTo(visited.before);
    std::string description;
    model_.ForEachStep(states_[visited.before].state, [&](const RaftState& next, auto describe) {
      if (next == visited.state) description = describe();
    });
    finding_.trace.push_back(std::move(description));
  }

  const RepairScenario scenario_;
  const RaftModel model_;
  MemberSet runs_etcd_;
  std::deque<Visited> states_;
  absl::flat_hash_set<RaftState> seen_;
  absl::flat_hash_map<std::tuple<RaftState, uint64_t, Contacts, bool>, Decision> decisions_;
  Finding finding_;
};

}  // namespace

Finding Explore(const RepairScenario& scenario) { return RepairSearch(scenario).Run(); }

}  // namespace kvorum::explorer
