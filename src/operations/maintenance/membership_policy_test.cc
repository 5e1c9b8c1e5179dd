#include "operations/maintenance/membership_policy.h"

#include "base/random.h"
#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::maintenance {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

/// A ClusterFromLetters, with more letters:
///
///     D  a voter that has been dead for long     l  a learner that has just come     R  a replica
struct AutopilotCluster {
  AutopilotCluster(std::string_view letters, uint32_t voters, std::string_view zones = "") {
    std::string plain(letters);
    for (char& letter : plain) letter = letter == 'D' ? 'd' : letter == 'l' || letter == 'R' ? 'L' : letter;
    health = health::testing::ClusterFromLetters(plain);
    health.abilities_in_use = cluster::KnownAbilities();
    health.settings.Set(settings::kVoters, {.number = voters});
    for (size_t i = 0; i < letters.size(); ++i) {
      health::MemberHealth& member = health.members[i];
      member.peer_urls = {"http://" + member.name};
      if (member.report) {
        member.report->profile = {.peer_urls = member.peer_urls,
                                  .zone = zones.empty() ? "" : std::string(1, zones[i]),
                                  .is_replica = letters[i] == 'R',
                                  .voters = voters,
                                  .are_voters_given = voters != 3};
        tracks[member.id].steady = letters[i] == 'l' ? 1s : 60s;
      } else {
        tracks[member.id].unreachable = tracks[member.id].unhealthy = letters[i] == 'D' ? 600s : 60s;
      }
    }
  }
  Situation situation() const {
    return {.health = health, .tracks = tracks, .applicants = applicants, .options = options};
  }
  std::string Next() const {
    const Decision decision = DecideMembership(situation());
    return decision.step ? Describe(*decision.step) : decision.waits_for;
  }

  health::ClusterHealth health;
  Tracks tracks;
  std::vector<cluster::Member> applicants;
  Options options;
};

TEST(MembershipPolicy, Cases) {
  const struct {
    std::string letters;
    uint32_t voters;
    std::string zones;
    std::string next;
  } cases[] = {
      {"VVV", 3, "", ""},
      {"VVVLR", 3, "", ""},
      {"VVdL", 3, "", "waiting for m3 to recover: autopilot replaces it in 240 s if a standby is ready"},
      {"VVD", 3, "", "waiting for another machine: m3 has been unreachable for 600 s"},
      {"VVDR", 3, "", "waiting for another machine: m3 has been unreachable for 600 s"},
      {"VVDl", 3, "", "waiting for m4 to catch up: m3 has been unreachable for 600 s"},
      {"VVDL", 3, "", "demoting m3: it has been unreachable for 600 s"},
      {"VVL", 3, "", "promoting m3: the number of voters is 2 and should be 3"},
      {"VVdLL", 5, "", "waiting for m3 to recover: autopilot replaces it in 240 s if a standby is ready"},
      {"VVVDL", 5, "", "promoting m5: the number of voters is 4 and should be 5"},
      {"VVDV", 3, "", "demoting m3: it has been unreachable for 600 s"},
      {"VVdV", 3, "", "demoting m3: the number of voters is 4 and should be 3, and this voter is unhealthy"},
      {"VVVVd", 3, "", "demoting m5: the number of voters is 5 and should be 3, and this voter is unhealthy"},
      {"VVLL", 3, "abac", "promoting m4: the number of voters is 2 and should be 3"},
      {"VVVL", health::Profile::kAsManyAsFit, "", ""},
      {"VVVLL", health::Profile::kAsManyAsFit, "", "promoting m4: the number of voters is 3 and should be 5"},
      {"VVVDD", health::Profile::kAsManyAsFit, "", "demoting m4: it has been unreachable for 600 s"},
      {"VL", 3, "", "waiting for another machine: the cluster has 1 of 3 voters"},
      {"VLL", 3, "", "promoting m2: the number of voters is 1 and should be 3"},
      {"VL", 2, "", "promoting m2: the number of voters is 1 and should be 2"},
      {"VVVL", 3, "aabc", "promoting m4: spreads the voters over more zones"},
      {"VVVV", 3, "aabc", "demoting m2: the number of voters is 4 and should be 3"},
      {"VVVL", 3, "aabb", ""},
  };
  for (const auto& row : cases)
    EXPECT_EQ(AutopilotCluster(row.letters, row.voters, row.zones).Next(), row.next) << row.letters;
}

TEST(MembershipPolicy, AStandbyThatCannotReachAVoterTakesNoOptionalVote) {
  const auto next = [](std::string_view letters, uint32_t voters, std::string_view zones) {
    AutopilotCluster cluster(letters, voters, zones);
    std::vector<health::MemberHealth>& members = cluster.health.members;
    for (size_t i = 3; i < members.size(); ++i) {
      members[i].report->unreached.push_back(members[2].id);
      members[2].report->unreached.push_back(members[i].id);
    }
    return cluster.Next();
  };
  EXPECT_EQ(next("VVVL", 3, "aabc"), "");
  EXPECT_EQ(next("VVVLL", 5, ""), "waiting for m4 to reach all voters");
  EXPECT_EQ(next("VVVV", 3, "aaab"), "demoting m3: the number of voters is 4 and should be 3");
}

TEST(MembershipPolicy, TheOnlyVoterRemovesNobody) {
  for (const std::string letters : {"VL", "VVVL"}) {
    AutopilotCluster cluster(letters, 3);
    cluster.tracks[cluster.health.members.back().id] = {};
    cluster.tracks[cluster.health.members.back().id].unreachable = 100h;
    EXPECT_EQ(cluster.Next().starts_with("removing"), letters == "VVVL") << cluster.Next();
  }
}

TEST(MembershipPolicy, APauseStopsAllButAddresses) {
  AutopilotCluster cluster("VVDL", 3);
  cluster.applicants.push_back({.id = MemberId(9)});
  cluster.health.settings.Set(settings::kPaused, {.number = 1});
  EXPECT_EQ(cluster.Next(), "");
  cluster.health.members[1].report->profile.peer_urls = {"http://new"};
  EXPECT_EQ(cluster.Next(), "updating the address of m2: its peer URL changed to http://new");
}

TEST(MembershipPolicy, StepsEndAndNeverLowerTheTolerance) {
  for (uint64_t seed = 0; seed < 3000; ++seed) {
    Random random(seed);
    std::string letters = "V";
    std::string zones = "a";
    for (uint64_t more = random.Below(8); more > 0; --more) {
      letters += "VVVVdDLLlR"[random.Below(10)];
      zones += "abc"[random.Below(3)];
    }
    const auto voters = static_cast<uint32_t>(
        health::testing::ClusterFromLetters(letters).voters() -
        static_cast<size_t>(std::ranges::count(letters, 'l') + std::ranges::count(letters, 'R')));
    AutopilotCluster cluster(letters, voters + static_cast<uint32_t>(random.Below(3)), zones);
    for (health::MemberHealth& member : cluster.health.members) {
      if (member.report) member.report->profile.leader_priority = static_cast<uint32_t>(random.Below(3));
    }
    for (int steps = 0; cluster.health.FailureTolerance() >= 0; ++steps) {
      const std::optional<Step> step = DecideMembership(cluster.situation()).step;
      if (!step) break;
      ASSERT_LT(steps, 30) << letters << " " << zones;
      const int before = cluster.health.FailureTolerance();
      health::MemberHealth& member = cluster.health.members[step->member.id.value() - 1];
      if (step->kind == Step::Kind::kTransferLeadership) cluster.health.local.id = member.id;
      member.role = step->kind == Step::Kind::kDemote ? cluster::Role::kLearner : cluster::Role::kVoter;
      ASSERT_GE(cluster.health.FailureTolerance(), before) << letters << " " << Describe(*step);
      if (step->kind == Step::Kind::kPromote && cluster.health.voters() > 2) {
        ASSERT_TRUE(cluster.health.MayStop(member)) << letters << " " << Describe(*step);
      }
    }
  }
}

TEST(LeaderPolicy, WaitsForAQuietTimeUnlessAnArbiterLeads) {
  AutopilotCluster cluster("VVV", 3);
  cluster.health.members[2].report->profile.leader_priority = 2;
  cluster.tracks[MemberId(3)].steady = 29s;
  EXPECT_FALSE(DecideLeader(cluster.situation()));
  cluster.health.local.report.profile.leader_priority = 0;
  EXPECT_EQ(DecideLeader(cluster.situation()).value_or(Step()).member.id, MemberId(3));
}

TEST(Tracker, LagIsTimeNotEntries) {
  AutopilotCluster cluster("VL", 3);
  health::MemberHealth& learner = cluster.health.members[1];
  Tracker tracker(2s, 10s);
  const auto steady = [&](int second, uint64_t behind) {
    learner.asked_at = MonotonicTime(std::chrono::seconds(second));
    learner.report->committed_index = 1'000'000 * static_cast<uint64_t>(100 + second);
    learner.report->applied_index = learner.report->committed_index - behind;
    return tracker.Update(cluster.health, learner.asked_at).at(learner.id).steady;
  };
  for (int second = 0; second < 10; ++second) EXPECT_EQ(steady(second, 0), std::chrono::seconds(second));
  EXPECT_EQ(steady(10, 1'500'000), 10s);
  EXPECT_EQ(steady(12, 5'000'000), std::nullopt);  // more than 95 % of the leader's index
  EXPECT_EQ(steady(13, 0), 0s);
}

TEST(Tracker, ACrashLoopIsOneLongFailure) {
  AutopilotCluster cluster("VV", 3);
  Tracker tracker(2s, 10s);
  const auto unhealthy = [&](int second, bool confirms) {
    cluster.health.members[1].progress = {.confirms = confirms};
    return tracker.Update(cluster.health, MonotonicTime(std::chrono::seconds(second)))
        .at(MemberId(2))
        .unhealthy;
  };
  EXPECT_EQ(unhealthy(0, false), 0s);
  EXPECT_EQ(unhealthy(5, true), std::nullopt);
  EXPECT_EQ(unhealthy(9, false), 9s);
  unhealthy(10, true);
  unhealthy(20, true);
  EXPECT_EQ(unhealthy(21, false), 0s);
}

TEST(Tracker, ACrashLoopCountsHoweverQuicklyTheMemberIsBack) {
  AutopilotCluster cluster("VV", 3);
  Tracker tracker(2s, 10s);
  const auto unhealthy = [&](int second, int started) {
    cluster.health.members[1].report->started = WallTime(std::chrono::seconds(started));
    cluster.health.members[1].asked_at = MonotonicTime(std::chrono::seconds(second));
    return tracker.Update(cluster.health, MonotonicTime(std::chrono::seconds(second)))
        .at(MemberId(2))
        .unhealthy;
  };
  for (int second = 0; second < 3; ++second) unhealthy(second, second);
  EXPECT_EQ(unhealthy(3, 2), std::nullopt);
  unhealthy(4, 4);
  EXPECT_EQ(unhealthy(5, 4), 4s);
  // The member may have started again 0.9 s after the reported start.
  EXPECT_EQ(unhealthy(15, 4), 14s);
  EXPECT_EQ(unhealthy(16, 4), std::nullopt);
}

TEST(Tracker, ALearnerThatLoadsItsDataIsNotSilent) {
  AutopilotCluster cluster("VL", 3);
  health::MemberHealth& learner = cluster.health.members[1];
  learner.report->is_starting = true;
  Tracker tracker(2s, 10s);
  EXPECT_EQ(tracker.Update(cluster.health, MonotonicTime()).at(learner.id).unreachable, std::nullopt);
  learner.answers = false;
  learner.connected_for.reset();
  EXPECT_EQ(tracker.Update(cluster.health, MonotonicTime()).at(learner.id).unreachable, 0s);
}

}  // namespace
}  // namespace kvorum::maintenance
