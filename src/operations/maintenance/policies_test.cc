#include "operations/maintenance/policies.h"

#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::maintenance {
namespace {

using health::ClusterHealth;
using health::testing::ClusterFromLetters;
using std::chrono::seconds;

/// A member with an empty release does not answer.
ClusterHealth OfReleases(const std::string& version, const std::vector<std::string>& releases,
                         const std::string& downgrade_to = "") {
  ClusterHealth health = ClusterFromLetters(std::string(releases.size(), 'V'));
  health.version = version;
  health.downgrade = {.target_version = downgrade_to, .enabled = !downgrade_to.empty()};
  for (size_t i = 0; i < releases.size(); ++i) {
    health.members[i].versions->server = releases[i];
    health.members[i].answers = !releases[i].empty();
  }
  return health;
}

std::string VersionDecision(const ClusterHealth& health) {
  const auto change = DecideVersion(health, seconds(7));
  if (!change.ok()) return "error";
  if (!*change) return "";
  return (*change)->to.Text() + ((*change)->form == member::MembershipForm::kLegacy ? " legacy" : "");
}

/// One entry for each member: its history ID, "old" for a release without IDs, "down", or "new" for a member
/// that has never started.
std::string HistoryDecision(const std::vector<std::string>& members, std::string_view replicated) {
  ClusterHealth health = ClusterFromLetters(std::string(members.size(), 'V'));
  for (size_t i = 0; i < members.size(); ++i) {
    health::MemberHealth& member = health.members[i];
    if (members[i] != "new") member.client_urls = {"http://" + member.name};
    member.answers = members[i] != "new" && members[i] != "down";
    member.report->history = identity::ParseHistoryId(members[i]);
  }
  health.local.report.history = identity::ParseHistoryId(members.front());
  const auto change =
      DecideHistory(health, identity::ParseHistoryId(replicated).value_or(identity::HistoryId()), 0xf);
  return change ? identity::Encode(*change) : "";
}

TEST(Policies, History) {
  EXPECT_EQ(HistoryDecision({"0/0/", "0/0/", "new"}, ""), "f/0/");
  EXPECT_EQ(HistoryDecision({"0/a/revision 5", "0/a/revision 5", "new"}, "0/a/revision 5"), "f/a/revision 5");
  EXPECT_EQ(HistoryDecision({"0/0/", "0/0/revision 5"}, ""), "f/0/revision 5");
  EXPECT_EQ(HistoryDecision({"b/a/"}, "a/0/"), "b/a/");
  EXPECT_EQ(HistoryDecision({"a/0/", "a/0/", "old", "down"}, "a/0/"), "");
  // These members may have an ID on their disks.
  EXPECT_EQ(HistoryDecision({"0/0/", "0/0/", "down"}, ""), "");
  EXPECT_EQ(HistoryDecision({"0/0/", "0/0/", "old"}, ""), "");
  // A member has skipped the entry while it ran etcd or an older release.
  EXPECT_EQ(HistoryDecision({"a/0/", "0/0/", "down"}, "a/0/"), "a/0/");
  EXPECT_EQ(HistoryDecision({"0/0/", "a/0/", "down"}, ""), "a/0/");
}

TEST(Policies, Version) {
  struct Row {
    std::string version;
    std::vector<std::string> releases;
    std::string downgrade_to;
    std::string decision;
    bool ends_downgrade = false;
  };
  const Row rows[] = {
      {"", {"3.7.1", "3.7.3"}, "", "3.7.0"},
      {"", {"3.7.1", "3.4.23"}, "", "3.4.0 legacy"},
      {"", {"3.7.1", ""}, "", "3.0.0"},
      {"", {"3.7.1", "3.5.1", ""}, "", "3.0.0 legacy"},
      {"3.0.0", {"3.7.1", "3.6.0"}, "", "3.6.0"},
      {"3.4.0", {"3.7.1", "3.5.16"}, "", "3.5.0 legacy"},
      {"3.5.0", {"3.7.1", ""}, "", ""},
      {"3.5.0", {"3.7.1", "nonsense"}, "", ""},
      {"3.7.0", {"3.7.1", "3.5.16"}, "", ""},
      {"3.7.0", {"3.7.1", "3.9.0"}, "", ""},
      {"3.7.0", {"3.7.1", "3.7.1"}, "3.6.0", "3.6.0"},
      {"3.7.0", {"3.7.1", "3.7.1"}, "3.5.0", "error"},
      {"3.6.0", {"3.7.1", "3.6.4"}, "3.6.0", ""},
      {"3.6.0", {"3.6.0", ""}, "3.6.0", ""},
      {"3.6.0", {"3.6.0", "3.6.4"}, "3.6.0", "", true},
  };
  for (const Row& row : rows) {
    SCOPED_TRACE(&row - rows);
    const ClusterHealth health = OfReleases(row.version, row.releases, row.downgrade_to);
    EXPECT_EQ(VersionDecision(health), row.decision);
    EXPECT_EQ(DecideDowngradeEnd(health).has_value(), row.ends_downgrade);
  }
}

TEST(Policies, ANewLeaderWaitsForTheReleasesOfAll) {
  ClusterHealth health = OfReleases("", {"3.7.1", ""});
  health.local.leading_for = seconds(6);
  EXPECT_EQ(VersionDecision(health), "");
}

TEST(Policies, Abilities) {
  const cluster::Abilities all = cluster::KnownAbilities();
  const cluster::Abilities none;
  struct Row {
    std::string_view cluster;
    cluster::Abilities published, answered, in_use;  // the first two of the second member
    std::optional<uint64_t> found_at;
  };
  const Row rows[] = {
      {"VV", all, all, none, 7},   {"VV", all, all, all, {}},  {"VV", none, all, none, 7},
      {"VV", all, none, none, {}}, {"Vd", all, none, none, 9}, {"Vu", none, all, none, {}},
  };
  for (const Row& row : rows) {
    ClusterHealth health = ClusterFromLetters(row.cluster);
    health.abilities_in_use = row.in_use;
    health.local.report.applied_index = health.members[0].polled_at_index = 9;
    health.members[0].versions->abilities = all;
    health.members[1].abilities = row.published;
    health.members[1].versions = {.abilities = row.answered};
    health.members[1].polled_at_index = 7;
    const auto change = DecideCapabilities(health);
    EXPECT_EQ(change ? std::optional(change->found_at) : std::nullopt, row.found_at) << &row - rows;
  }
}

TEST(Policies, Successor) {
  const std::pair<std::string_view, uint64_t> rows[] = {{"V", 0},   {"VL", 0},  {"Vdu", 0}, {"VVV", 2},
                                                        {"VnV", 3}, {"VLn", 3}, {"VdV", 3}};
  for (const auto& [cluster, successor] : rows) {
    EXPECT_EQ(DecideSuccessor(ClusterFromLetters(cluster)).value_or(MemberId(0)).value(), successor)
        << cluster;
  }
  ClusterHealth follower = ClusterFromLetters("VVV");
  follower.local.leading_for.reset();
  EXPECT_FALSE(DecideSuccessor(follower));
}

TEST(Policies, NoReliefFromAMemberThatIsCatchingUp) {
  using std::chrono::seconds;
  ClusterHealth health = ClusterFromLetters("VVV");
  health.local.report.stall = {.part = health::Stall::Part::kDatabase, .time = seconds(9)};
  health.members[1].report = {.log = health::LogReach(), .is_starting = true};
  health.members[2].report = {.log = health::LogReach(), .stall = {.recent_max = seconds(1)}};
  EXPECT_EQ(DecideStalledLeaderSuccessor(health, seconds(1)), MemberId(3));
}

TEST(Policies, Relief) {
  using std::chrono::milliseconds;
  using Part = health::Stall::Part;
  constexpr int kNoReport = -1;  // a member of etcd
  const struct {
    std::string_view picture;
    Part part;
    int own;
    std::vector<int> others;  // their longest stalls
    uint64_t successor;
  } cases[] = {
      {"VVV", Part::kLog, 750, {0, 0}, 0},
      {"VVV", Part::kLog, 1000, {250, 0}, 3},
      {"VVV", Part::kDatabase, 1000, {500, 750}, 0},
      {"VVV", Part::kApply, 5000, {1000, 1500}, 2},
      {"VVV", Part::kLog, 1000, {kNoReport, kNoReport}, 0},
      {"VVV", Part::kLog, 4000, {kNoReport, kNoReport}, 2},
      {"VVd", Part::kLog, 9000, {0}, 0},
      {"VVd", Part::kApply, 1000, {0}, 2},
      {"VL", Part::kApply, 9000, {0}, 0},
  };
  for (const auto& row : cases) {
    health::ClusterHealth health = health::testing::ClusterFromLetters(row.picture);
    health.local.report.stall = {.part = row.part, .time = milliseconds(row.own)};
    for (size_t i = 0; i < row.others.size(); ++i) {
      health.members[i + 1].report = {.log = health::LogReach(),
                                      .stall = {.recent_max = milliseconds(row.others[i])}};
      if (row.others[i] == kNoReport) health.members[i + 1].report.reset();
    }
    EXPECT_EQ(DecideStalledLeaderSuccessor(health, milliseconds(1000)).value_or(MemberId(0)),
              MemberId(row.successor))
        << row.picture << " " << row.own;
  }
}

}  // namespace
}  // namespace kvorum::maintenance
