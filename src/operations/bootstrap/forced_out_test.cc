#include "operations/bootstrap/forced_out.h"

#include "fmt/format.h"
#include "gtest/gtest.h"

namespace kvorum::bootstrap {
namespace {

using member::Greeting;
using Action = Plan::Action;

constexpr uint64_t kOwn = 5;
constexpr uint64_t kForced = 9;

struct StartCase {
  /// What responds at the addresses of the other voters. Of the own history: L leads, R runs without a
  /// leader, B has served beside the forced history, and S is starting. Of a forced history: F is the member
  /// itself, P the same with autopilot paused, and D a copy of another member. G was forced separately, X was
  /// restored, and - is unreachable.
  std::string_view found;
  bool has_yielded = false;
  bool has_served_beside = false;  ///< the history of F
  bool uses_join = false;
  bool has_waited_long = false;
};

Heard::Process ProcessOf(char state, const cluster::Member& at, const std::vector<cluster::Member>& members) {
  Heard::Process peer;
  peer.id = state == 'D' ? MemberId(at.id.value() + 1) : at.id;
  peer.cluster = ClusterId(7);
  peer.profile.peer_urls = at.peer_urls;
  peer.stage = state == 'S' ? Greeting::Stage::kStarting : Greeting::Stage::kRunning;
  peer.history = {.value = kOwn};
  peer.members = members;
  peer.reports_conflict = state == 'B';
  if (std::string_view("FPDGX").contains(state)) {
    peer.history = {.value = state == 'G' ? kForced + 1 : kForced,
                    .parent = kOwn,
                    .source = state == 'X' ? "revision 5" : ""};
    peer.members = {{.id = peer.id}};
    peer.leader = peer.id;
  }
  if (state == 'L') peer.leader = peer.id;
  if (state == 'P') peer.objection = "autopilot is paused";
  return peer;
}

Plan PlanOf(const StartCase& start) {
  Peers peers{.own_urls = {"m1"}};
  std::vector<cluster::Member> members = {{.id = MemberId(1), .peer_urls = {"m1"}}};
  for (uint64_t id = 2; id <= start.found.size() + 1; ++id) {
    members.push_back({.id = MemberId(id), .peer_urls = {fmt::format("m{}", id)}});
    peers.others[MemberId(id)] = {.urls = members.back().peer_urls, .votes = true};
  }
  LocalState local{.record = {.stage = IdentityRecord::Stage::kMember,
                              .id = MemberId(1),
                              .cluster = ClusterId(7),
                              .history = {.value = kOwn},
                              .peers = peers},
                   .has_log = true};
  if (start.has_yielded) local.record.YieldToForced(MemberId(2), "m2");
  if (start.has_served_beside) local.record.ServeBeside(kForced);
  Flags flags{.uses_join = start.uses_join, .peer_urls = {"m1"}};
  flags.self.profile.peer_urls = flags.peer_urls;
  Heard heard{.has_waited_long = start.has_waited_long};
  for (size_t i = 0; i < start.found.size(); ++i) {
    if (start.found[i] == '-') continue;
    const Greeting& peer = heard.probed.emplace_back(ProcessOf(start.found[i], members[i + 1], members));
    if (start.uses_join) heard.replies.push_back({.url = peer.url(), .greeting = peer});
  }
  return Decide(local, flags, heard);
}

TEST(ForcedOut, AMemberYieldsUnlessItsQuorumWorks) {
  for (const std::string_view found : {"F", "F-", "FS", "FR", "FRRR", "FBR-"}) {
    const Plan plan = PlanOf({.found = found});
    EXPECT_EQ(plan.action, Action::kRefuse) << found;
    EXPECT_EQ(plan.record.yielded_to, MemberId(2)) << found;
  }
  for (const std::string_view found : {"FL", "FB", "FBB-", "--", "D-", "X-"})
    EXPECT_EQ(PlanOf({.found = found}).action, Action::kRestart) << found;
}

TEST(ForcedOut, AMemberRemembersThatWhileTheForcedMemberIsDown) {
  for (const std::string_view found : {"--", "SS", "-R", "RF"})
    EXPECT_EQ(PlanOf({.found = found, .has_yielded = true}).action, Action::kRefuse) << found;
  for (const std::string_view found : {"-L", "FL", "R-"}) {
    const Plan plan = PlanOf({.found = found, .has_yielded = true});
    EXPECT_EQ(plan.action, Action::kRestart) << found;
    EXPECT_EQ(plan.record.yielded_to, MemberId(0)) << found;
  }
}

TEST(ForcedOut, HavingServedBesideOneForcedHistoryExcusesNoOther) {
  EXPECT_EQ(PlanOf({.found = "F-", .has_served_beside = true}).action, Action::kRestart);
  for (const std::string_view found : {"FG", "GF"}) {
    const Plan plan = PlanOf({.found = found, .has_served_beside = true});
    EXPECT_EQ(plan.action, Action::kRefuse) << found;
    EXPECT_EQ(plan.record.yielded_to, MemberId(2 + found.find('G'))) << found;
  }
  EXPECT_EQ(PlanOf({.found = "-F", .has_yielded = true, .has_served_beside = true}).action, Action::kRefuse);
}

TEST(ForcedOut, AMemberWithJoinLeavesOnlyIfItIsAdmittedAndNotNeeded) {
  const auto leaves = [](StartCase start) {
    start.uses_join = true;
    const Plan plan = PlanOf(start);
    EXPECT_EQ(plan.action, Action::kWait);
    return plan.record.stage == IdentityRecord::Stage::kLeaving;
  };
  EXPECT_TRUE(leaves({.found = "FS"}));
  EXPECT_FALSE(leaves({.found = "PS"}));
  EXPECT_FALSE(leaves({.found = "F-"}));
  EXPECT_FALSE(leaves({.found = "FR"}));
  EXPECT_TRUE(leaves({.found = "F-", .has_waited_long = true}));
  EXPECT_FALSE(leaves({.found = "-S", .has_yielded = true, .has_waited_long = true}));
}

}  // namespace
}  // namespace kvorum::bootstrap
