#include "operations/bootstrap/rivals.h"

#include "fmt/format.h"
#include "gtest/gtest.h"

namespace kvorum::bootstrap {
namespace {

constexpr uint64_t kOwnCommit = 100;

struct StartCase {
  /// What responds at the remembered address of each voter, beginning with this member: R runs, L leads,
  /// F follows the last voter, S is starting, E runs etcd, H has another history, C is of another cluster,
  /// and - is unreachable.
  std::string_view found;
  int waited = 2;  ///< in election timeouts
  bool forces = true;
  bool has_moved = false;
  bool was_forced = false;
  uint64_t refused_at = 0;
  uint64_t last_write = kOwnCommit;  ///< of the running members
};

Plan PlanOf(const StartCase& start) {
  Peers peers{.own_urls = {"m1"}};
  std::vector<cluster::Member> members;
  for (uint64_t id = 1; id <= start.found.size(); ++id) {
    members.push_back({.id = MemberId(id), .peer_urls = {fmt::format("m{}", id)}});
    if (id > 1) peers.others[MemberId(id)] = {.urls = members.back().peer_urls, .votes = true};
  }
  const LocalState local{
      .record = {.stage = IdentityRecord::Stage::kMember,
                 .id = MemberId(1),
                 .cluster = ClusterId(7),
                 .history = {.value = 5, .parent = start.was_forced ? 4U : 0U},
                 .peers = peers},
      .has_log = true,
      .read_log =
          [] { return LogEnd{.index = raft::Index(kOwnCommit + 5), .commit = raft::Index(kOwnCommit)}; },
      .refused_at = start.refused_at,
      .refusal_path = "/refused-force"};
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
    if (state != 'E') peer.last_write_index = start.last_write;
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
    EXPECT_EQ(ActionOf({.found = found, .last_write = 200}), Plan::Action::kForce) << found;
    EXPECT_EQ(ActionOf({.found = found, .was_forced = true}), Plan::Action::kForce) << found;
  }
}

TEST(Rivals, AfterARecoveryAMemberIsNotForcedBesideNewerWrites) {
  const Plan plan = PlanOf({.found = "SR-", .was_forced = true, .last_write = 200});
  EXPECT_EQ(plan.action, Plan::Action::kRefuse);
  EXPECT_EQ(plan.refused_at, 200U);
  EXPECT_EQ(ActionOf({.found = "SR-", .was_forced = true, .last_write = kOwnCommit + 5}),
            Plan::Action::kForce);
  // One of two voters commits nothing alone.
  EXPECT_EQ(ActionOf({.found = "SR", .was_forced = true, .last_write = 200}), Plan::Action::kForce);
}

TEST(Rivals, AForcedStartWaitsOnlyWhileAQuorumMayAppear) {
  EXPECT_EQ(ActionOf({.found = "S--", .waited = 0}), Plan::Action::kWait);
  EXPECT_EQ(ActionOf({.found = "SL", .waited = 0}), Plan::Action::kWait);
  EXPECT_EQ(ActionOf({.found = "SRS"}), Plan::Action::kWait);
  EXPECT_EQ(ActionOf({.found = "SSS", .waited = 30, .was_forced = true}), Plan::Action::kForce);
  EXPECT_EQ(ActionOf({.found = "S-", .waited = 0, .was_forced = true}), Plan::Action::kForce);
}

TEST(Rivals, ARefusalRecordsTheNewestReportedWrite) {
  EXPECT_EQ(PlanOf({.found = "SRR", .last_write = 90}).refused_at, 90U);
  EXPECT_EQ(PlanOf({.found = "SRR", .refused_at = 120, .last_write = 110}).refused_at, 120U);
  EXPECT_EQ(PlanOf({.found = "SR-", .refused_at = 90, .last_write = 110}).refused_at, 110U);
  EXPECT_EQ(PlanOf({.found = "S--", .waited = 0, .refused_at = 90}).refused_at, 90U);
  for (const std::string_view found : {"SRE", "SRH"})
    EXPECT_EQ(PlanOf({.found = found}).refused_at, kUnknownIndex) << found;
  EXPECT_EQ(PlanOf({.found = "SR-", .waited = 0, .last_write = 110}).refused_at, 0U);
  EXPECT_EQ(PlanOf({.found = "S--", .refused_at = 90}).refused_at, 0U);
  EXPECT_EQ(PlanOf({.found = "S--", .forces = false, .refused_at = 120}).refused_at, 0U);
}

TEST(Rivals, AfterARefusalOnlyAMemberThatIsNotBehindIsForced) {
  EXPECT_EQ(ActionOf({.found = "SR-", .refused_at = kOwnCommit}), Plan::Action::kForce);
  EXPECT_EQ(ActionOf({.found = "SR-", .refused_at = kOwnCommit, .last_write = kOwnCommit + 1}),
            Plan::Action::kRefuse);
  EXPECT_EQ(ActionOf({.found = "S--", .waited = 30, .refused_at = kUnknownIndex}), Plan::Action::kRefuse);
  EXPECT_EQ(ActionOf({.found = "-LR", .has_moved = true, .refused_at = 120}), Plan::Action::kForce);
  for (const std::string_view found : {"SRR", "S--"}) {
    const Plan plan = PlanOf({.found = found, .refused_at = kOwnCommit + 3});
    EXPECT_EQ(plan.action, Plan::Action::kRefuse);
    EXPECT_NE(plan.reason.find("is up to 3 Raft log entries behind"), std::string::npos) << plan.reason;
    EXPECT_TRUE(plan.advice.ends_with("delete /refused-force")) << plan.advice;
  }
}

TEST(Rivals, ACopyStartsBesideItsOriginalOnlyIfForced) {
  EXPECT_EQ(ActionOf({.found = "RLR", .waited = 0}), Plan::Action::kForce);
  EXPECT_EQ(ActionOf({.found = "-LR", .waited = 0, .has_moved = true}), Plan::Action::kForce);
  EXPECT_EQ(ActionOf({.found = "RLR", .forces = false, .has_moved = true}), Plan::Action::kRefuse);
  EXPECT_EQ(ActionOf({.found = "-LR", .forces = false, .has_moved = true}), Plan::Action::kRestart);
}

}  // namespace
}  // namespace kvorum::bootstrap
