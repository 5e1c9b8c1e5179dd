#include "node/health/cluster_health.h"

#include "gtest/gtest.h"
#include "node/health/report_format.h"
#include "node/health/risks.h"
#include "node/health/summary.h"
#include "node/health/testing/cluster_from_letters.h"
#include "node/health/verdicts.h"

namespace kvorum::health {
namespace {

using testing::ClusterFromLetters;

TEST(ClusterHealth, CountsOnlyVoters) {
  struct Row {
    std::string_view cluster;
    size_t quorum;
    int tolerance;
    bool useless_voter;
  };
  const Row rows[] = {{"V", 1, 0, false},   {"VL", 1, 0, false},   {"VV", 2, 0, true},
                      {"VVV", 2, 1, false}, {"VVd", 2, 0, false},  {"VddL", 2, -1, false},
                      {"VVVV", 3, 1, true}, {"VVVVV", 3, 2, false}};
  for (const Row& row : rows) {
    const ClusterHealth health = ClusterFromLetters(row.cluster);
    EXPECT_EQ(health.quorum(), row.quorum) << row.cluster;
    EXPECT_EQ(health.FailureTolerance(), row.tolerance) << row.cluster;
    EXPECT_EQ(health.HasUselessVoter(), row.useless_voter) << row.cluster;
  }
}

TEST(ClusterHealth, CallsAMajorityLostOnlyIfTheSilentCannotBeOne) {
  using Service = ClusterHealth::Service;
  const auto without_leader = [](std::string_view letters) {
    ClusterHealth health = ClusterFromLetters(letters);
    for (MemberHealth& member : health.members) {
      if (member.report) member.report->leader = {};
    }
    return health;
  };
  EXPECT_EQ(ClusterFromLetters("VVd").service(), Service::kAvailable);
  EXPECT_EQ(without_leader("VVd").service(), Service::kNoLeader);
  EXPECT_EQ(without_leader("Vd").service(), Service::kDown);
  ClusterHealth alone = without_leader("Vdd");
  EXPECT_EQ(alone.service(), Service::kUnknown);
  EXPECT_TRUE(IsBetterView(ClusterFromLetters("VVd"), alone));
  alone.members[1].is_waiting = true;
  EXPECT_EQ(DescribeOutage(alone), "has lost quorum: m2 is waiting, m3 is unreachable");
}

TEST(ClusterHealth, AFollowersViewWithoutProgressIsNotSufficient) {
  ClusterHealth view = ClusterFromLetters("VVV");
  EXPECT_TRUE(IsSufficientView(view));
  view.local.id = MemberId(2);
  view.members[1].progress = {.is_heard = true, .confirms = true};
  EXPECT_TRUE(IsSufficientView(view));
  view.members[1].progress.reset();
  EXPECT_EQ(view.service(), ClusterHealth::Service::kAvailable);
  EXPECT_FALSE(IsSufficientView(view));
  EXPECT_TRUE(IsBetterView(ClusterFromLetters("VVV"), view));
  view.members[0].versions = Versions{.server = "3.7.1"};
  EXPECT_TRUE(IsSufficientView(view)) << "etcd reports no progress";
  EXPECT_FALSE(IsSufficientView(ClusterFromLetters("Vdd")));
}

TEST(ClusterHealth, BelievesRaftOverAnswers) {
  ClusterHealth health = ClusterFromLetters("VVd");
  health.members[1].progress = {.is_heard = true};
  health.members[2].progress = {.is_heard = true, .confirms = true};
  EXPECT_EQ(StateOf(health, health.members[1]), MemberState::kLagging);
  EXPECT_EQ(StateOf(health, health.members[2]), MemberState::kHealthy);
  EXPECT_FALSE(health.MayStop(health.members[1])) << "Raft's word on m3 may be two seconds old";
  EXPECT_FALSE(health.MayStop(health.members[2]));

  etcdserverpb::MemberListResponse list;
  for (const MemberHealth& member : health.members) list.add_members()->set_id(member.id.value());
  health.members[2].error = "refused";
  const ClusterHealth decoded = DecodeView(EncodeView(health), list);
  for (size_t i = 0; i < 3; ++i)
    EXPECT_EQ(StateOf(decoded, decoded.members[i]), StateOf(health, health.members[i]));
}

TEST(ClusterHealth, SummarizesTheFailureTolerance) {
  EXPECT_EQ(Summary(ClusterFromLetters("VVV")), "The cluster tolerates 1 failure.");
  EXPECT_EQ(Summary(ClusterFromLetters("VVVVV")), "The cluster tolerates 2 failures.");
  EXPECT_EQ(Summary(ClusterFromLetters("VVd")),
            "The cluster tolerates 0 failures (the next voter failure can stop writes).");
}

TEST(MemberState, KeepsTheNamesThatScriptsCompare) {
  using enum MemberState;
  const std::pair<MemberState, std::string_view> rows[] = {{kHealthy, "well"},
                                                           {kCatchingUp, "catching up"},
                                                           {kLagging, "behind"},
                                                           {kPartitioned, "cut off"},
                                                           {kStalled, "stalled"},
                                                           {kCorrupt, "damaged"},
                                                           {kResyncing, "being repaired"},
                                                           {kWaiting, "waiting"},
                                                           {kUnreachable, "silent"}};
  for (const auto& [state, name] : rows) EXPECT_EQ(NameOf(state), name);
}

TEST(ClusterHealth, NamesTheZonesThatItCannotDoWithout) {
  const auto at_risk = [](std::string_view zones) {
    ClusterHealth health = ClusterFromLetters("VVV");
    for (size_t i = 0; i < 3; ++i) health.members[i].report->profile.zone = zones[i];
    return health.ZonesAtRisk();
  };
  EXPECT_EQ(at_risk("aab"), std::vector<std::string>{"a"});
  EXPECT_TRUE(at_risk("abc").empty());
  EXPECT_TRUE(at_risk("aaa").empty());
}

TEST(Verdicts, AStandbyIsNotReadyWhileItsVoteIsNeeded) {
  const std::tuple<std::string_view, uint32_t, bool> rows[] = {{"LVVV", 3, false}, {"LVVd", 3, true},
                                                               {"LVV", 3, true},   {"LVVV", 5, false},
                                                               {"LVVVL", 5, true}, {"VVd", 3, false}};
  for (const auto& [letters, voters, is_needed] : rows) {
    ClusterHealth health = ClusterFromLetters(letters);
    health.abilities_in_use = {std::string(cluster::kAutopilot)};
    health.local.report.profile.voters = voters;
    EXPECT_EQ(MayBeNeededAsVoter(health), is_needed) << letters << voters;
  }
}

TEST(ClusterHealth, MeasuresLagAgainstTheNewestCommit) {
  ClusterHealth health = ClusterFromLetters("VVd");
  health.members[0].report = {.committed_index = 90, .applied_index = 80};
  health.members[1].report = {.committed_index = 100, .applied_index = 100};
  EXPECT_EQ(health.EntriesBehind(health.members[0]), 20u);
  EXPECT_EQ(health.EntriesBehind(health.members[1]), 0u);
}

TEST(Risks, OfEachChange) {
  using enum Risk;
  struct Row {
    std::string_view cluster;
    Risk add_voter, add_learner, remove_second, remove_last;
  };
  const Row rows[] = {
      {"V", kNone, kNone, kNone, kTooFewStarted},
      {"VL", kNone, kNone, kNone, kNone},
      {"Vu", kTooFewStarted, kTooFewConnected, kNone, kNone},
      {"VV", kNone, kNone, kNone, kNone},
      {"VVV", kNone, kNone, kNone, kNone},
      {"VVd", kTooFewConnected, kTooFewConnected, kTooFewConnected, kNone},
      {"VVn", kTooFewConnected, kTooFewConnected, kTooFewConnected, kTooFewConnected},
      {"VVu", kTooFewStarted, kTooFewConnected, kTooFewStarted, kNone},
      {"VVVVd", kNone, kNone, kNone, kNone},
      {"VVVdd", kTooFewConnected, kTooFewConnected, kTooFewConnected, kNone},
  };
  for (const Row& row : rows) {
    const ClusterHealth health = ClusterFromLetters(row.cluster);
    EXPECT_EQ(RiskOfAdding(health, cluster::Role::kVoter), row.add_voter) << row.cluster;
    EXPECT_EQ(RiskOfAdding(health, cluster::Role::kLearner), row.add_learner) << row.cluster;
    EXPECT_EQ(RiskOfRemoving(health, MemberId(2)), row.remove_second) << row.cluster;
    EXPECT_EQ(RiskOfRemoving(health, MemberId(row.cluster.size())), row.remove_last) << row.cluster;
  }
  EXPECT_EQ(RiskOfPromoting(ClusterFromLetters("VLu"), MemberId(2)), kNone);
  EXPECT_EQ(RiskOfPromoting(ClusterFromLetters("VLuu"), MemberId(2)), kTooFewStarted);
}

TEST(Verdicts, OfEachProtocol) {
  struct Row {
    void (*change)(ClusterHealth&);
    std::string_view health, readyz, grpc;
  };
  const Row rows[] = {
      {[](ClusterHealth&) {}, "", "", ""},
      {[](ClusterHealth& h) { h.local.report.leader = {}; }, "RAFT NO LEADER", "etcdserver: no leader",
       "no leader"},
      {[](ClusterHealth& h) { h.local = {.is_electing = true}; }, "RAFT NO LEADER", "etcdserver: no leader",
       ""},
      {[](ClusterHealth& h) {
         h.local.report.stall = {.part = Stall::Part::kLog, .degree = Stall::Degree::kStalled};
       },
       "STALLED: a disk write is stuck", "a disk write is stuck", "a disk write is stuck"},
      {[](ClusterHealth& h) { h.local.report.integrity.has_hash_mismatch = true; },
       "DISPUTED: hash mismatch with another voter", "", ""},
      {[](ClusterHealth& h) { h.local.serves = false; }, "", "not supported for learner", ""},
      {[](ClusterHealth& h) { h.alarms = {{.name = "NOSPACE"}}; }, "ALARM NOSPACE", "", ""},
      {[](ClusterHealth& h) { h.alarms = {{.name = "CORRUPT"}}; }, "ALARM CORRUPT",
       "alarm activated: CORRUPT", ""},
  };
  for (const Row& row : rows) {
    ClusterHealth health = ClusterFromLetters("VVV");
    row.change(health);
    EXPECT_EQ(WhyUnhealthy(health, {}, false), row.health);
    EXPECT_EQ(WhyUnhealthy(health, {"NOSPACE", "CORRUPT"}, true), "");
    EXPECT_EQ(
        std::string(WhyCorrupt(health)).append(WhyNoVoter(health)).append(WhyNoLinearizableRead(health)),
        row.readyz);
    EXPECT_EQ(WhyNotServing(health), row.grpc);
  }
}

TEST(ClusterHealth, FollowersThatCannotReachEachOtherNeedTheirLeader) {
  ClusterHealth health = ClusterFromLetters("VVV");
  health.members[1].report->unreached = {MemberId(3)};
  EXPECT_FALSE(health.MayStop(health.members[0])) << "a member without a profile does not tell";
  health.members[2].report->profile.is_reported = true;
  EXPECT_TRUE(health.MayStop(health.members[0])) << "one side's word may be old";
  health.members[2].report->unreached = {MemberId(2)};
  EXPECT_FALSE(health.MayStop(health.members[0]));
  EXPECT_TRUE(health.MayStop(health.members[1]));
  EXPECT_FALSE(health.MayRemove(health.members[0]));
  EXPECT_TRUE(health.MayRemove(health.members[1]));
  EXPECT_EQ(health.FailureTolerance(), 0);
  EXPECT_EQ(DetailOf(health, health.members[1]), "cannot reach m3");
}

}  // namespace
}  // namespace kvorum::health
