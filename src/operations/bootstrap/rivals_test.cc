#include "operations/bootstrap/rivals.h"

#include "fmt/format.h"
#include "gtest/gtest.h"

namespace kvorum::bootstrap {
namespace {

struct StartCase {
  /// What responds at the remembered address of each voter, beginning with this member: R runs, L leads,
  /// F follows the last voter, S is starting, H has another history, C is of another cluster,
  /// and - is unreachable.
  std::string_view found;
  int waited = 2;  ///< in election timeouts
  bool forces = true;
  bool has_moved = false;
  bool was_forced = false;
};

Plan PlanOf(const StartCase& start) {
  Peers peers{.own_urls = {"m1"}};
  std::vector<cluster::Member> members;
  for (uint64_t id = 1; id <= start.found.size(); ++id) {
    members.push_back({.id = MemberId(id), .peer_urls = {fmt::format("m{}", id)}});
    if (id > 1) peers.others[MemberId(id)] = {.urls = members.back().peer_urls, .votes = true};
  }
  const LocalState local{.record = {.stage = IdentityRecord::Stage::kMember,
                                    .id = MemberId(1),
                                    .cluster = ClusterId(7),
                                    .history = {.value = 5, .parent = start.was_forced ? 4U : 0U},
                                    .peers = peers},
                         .has_log = true,
                         .spent_flag_path = "/refused-force"};
  const Flags flags{.force_new_cluster = start.forces, .peer_urls = {start.has_moved ? "spare" : "m1"}};
  Heard heard{.has_listened = start.waited >= 2, .has_waited_long = start.waited >= 30};
  for (const auto& [id, urls] : ProbeTargets(local, flags, heard)) {
    const char state = start.found[id.value() - 1];
    if (state == '-') continue;
    Heard::Process& peer = heard.probed.emplace_back();
    peer.id = id;
    peer.cluster = ClusterId(state == 'C' ? 8 : 7);
    peer.profile.peer_urls = urls;
    peer.stage = state == 'S' ? member::Greeting::Stage::kStarting : member::Greeting::Stage::kRunning;
    if (state != 'S') peer.members = members;
    if (state == 'L') peer.leader = id;
    if (state == 'F') peer.leader = members.back().id;
    if (state == 'H') peer.history = {.value = 6};
  }
  return Decide(local, flags, heard);
}

Plan::Action ActionOf(const StartCase& start) { return PlanOf(start).action; }

TEST(Rivals, AForcedStartIsRefusedBesideAQuorum) {
  EXPECT_EQ(ActionOf({.found = "SRR", .waited = 0}), Plan::Action::kRefuse);
  EXPECT_EQ(ActionOf({.found = "SL-"}), Plan::Action::kRefuse);
  EXPECT_EQ(ActionOf({.found = "SRR", .has_moved = true}), Plan::Action::kRefuse);
  EXPECT_EQ(ActionOf({.found = "SF-"}), Plan::Action::kRefuse);
  for (const std::string_view found : {"S--", "SR-", "SCC", "SRR--", "SF--R", "SR"}) {
    EXPECT_EQ(ActionOf({.found = found}), Plan::Action::kForce) << found;
    EXPECT_EQ(ActionOf({.found = found, .was_forced = true}), Plan::Action::kForce) << found;
  }
}

TEST(Rivals, ARefusalNamesTheFileThatRenewsTheFlag) {
  const std::string advice = PlanOf({.found = "SRR"}).advice;
  EXPECT_NE(advice.find("delete /refused-force"), std::string::npos) << advice;
}

TEST(Rivals, AForcedStartWaitsOnlyWhileAQuorumMayAppear) {
  EXPECT_EQ(ActionOf({.found = "S--", .waited = 0}), Plan::Action::kWait);
  EXPECT_EQ(ActionOf({.found = "SL", .waited = 0}), Plan::Action::kWait);
  EXPECT_EQ(ActionOf({.found = "SRS"}), Plan::Action::kWait);
  EXPECT_EQ(ActionOf({.found = "SSS", .waited = 30, .was_forced = true}), Plan::Action::kForce);
  EXPECT_EQ(ActionOf({.found = "S-", .waited = 0, .was_forced = true}), Plan::Action::kForce);
}

TEST(Rivals, ACopyStartsBesideItsOriginalOnlyIfForced) {
  EXPECT_EQ(ActionOf({.found = "RLR", .waited = 0}), Plan::Action::kForce);
  EXPECT_EQ(ActionOf({.found = "-LR", .waited = 0, .has_moved = true}), Plan::Action::kForce);
  EXPECT_EQ(ActionOf({.found = "RLR", .forces = false, .has_moved = true}), Plan::Action::kRefuse);
  EXPECT_EQ(ActionOf({.found = "-LR", .forces = false, .has_moved = true}), Plan::Action::kRestart);
}

}  // namespace
}  // namespace kvorum::bootstrap
