#include "node/recovery/learner_hashes.h"

#include <vector>

#include "gtest/gtest.h"

namespace kvorum::recovery {
namespace {

using enum HashVerdict::Kind;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

TEST(RecoveryLearnerHashes, OnlyEvidenceCountsAsADifference) {
  const KvHash own{.hash = 7, .revision = 100, .store = {100, 50}};
  const absl::Status compacted = absl::OutOfRangeError("compacted");
  const struct {
    const char* name;
    absl::StatusOr<KvHash> voter;
    std::optional<Revisions> confirmed;
    HashVerdict::Kind expected;
  } rows[] = {
      {"the same", KvHash{7, 100, {110, 50}}, Revisions{120, 50}, kEqual},
      {"the same, without a leader", KvHash{7, 100, {110, 50}}, std::nullopt, kEqual},
      {"another hash", KvHash{8, 100, {100, 50}}, std::nullopt, kDifferent},
      {"a lost write", KvHash{7, 100, {101, 50}}, Revisions{100, 50}, kDifferent},
      {"a compaction in between", KvHash{8, 100, {110, 90}}, Revisions{110, 90}, kSkipped},
      {"a lagging voter", KvHash{8, 100, {100, 10}}, Revisions{100, 50}, kSkipped},
      {"a compaction only here", KvHash{8, 100, {101, 10}}, Revisions{101, 50}, kDifferent},
      {"a lost compaction", KvHash{8, 100, {110, 90}}, Revisions{110, 50}, kDifferent},
      {"another revision", KvHash{8, 101, {101, 50}}, Revisions{101, 50}, kSkipped},
      {"compacted on both", compacted, Revisions{130, 120}, kSkipped},
      {"compacted only on the voter", compacted, Revisions{130, 50}, kDifferent},
      {"compacted, without a leader", compacted, std::nullopt, kSkipped},
      {"no response", absl::UnavailableError("refused"), Revisions{100, 50}, kSkipped},
  };
  for (const auto& row : rows)
    EXPECT_EQ(JudgeVoterHash(own, row.voter, row.confirmed).kind, row.expected) << row.name;
}

TEST(RecoveryLearnerHashes, AMemberThatIsAheadOfTheVoterIsNeverEqual) {
  const KvHash own{.hash = 7, .revision = 100, .store = {120, 50}};
  EXPECT_EQ(JudgeVoterHash(own, KvHash{7, 100, {100, 50}}, own.store).kind, kSkipped);
  EXPECT_EQ(JudgeVoterHash(own, KvHash{8, 100, {100, 50}}, own.store).kind, kDifferent);
}

TEST(RecoveryLearnerHashes, AMismatchInACompactedStoreWithoutLiveKeysProvesNothing) {
  const KvHash own{.hash = 7, .revision = 100, .store = {100, 50}, .has_live_keys = false};
  EXPECT_EQ(JudgeVoterHash(own, KvHash{8, 100, {100, 50}}, own.store).kind, kSkipped);
  EXPECT_EQ(JudgeVoterHash(own, KvHash{7, 100, {100, 50}}, own.store).kind, kEqual);
  EXPECT_EQ(JudgeVoterHash(own, KvHash{8, 100, {101, 50}}, own.store).kind, kDifferent);
}

/// Voters 1 to 3 run etcd, 1 leads, and the learner 4 observes.
health::ClusterHealth LearnerBesideEtcd() {
  health::ClusterHealth health;
  for (uint64_t id = 1; id <= 4; ++id) {
    health::MemberHealth& member = health.members.emplace_back();
    member.id = MemberId(id);
    member.answers = true;
    member.versions = {.server = "3.5.0", .kvorum = id == 4 ? "1.1.0" : ""};
  }
  health.members.back().role = cluster::Role::kLearner;
  health.local.id = MemberId(4);
  health.local.report.leader = MemberId(1);
  return health;
}

TEST(RecoveryLearnerHashes, FollowersTakeTurnsAndTheLeaderIsTheLastResort) {
  health::ClusterHealth health = LearnerBesideEtcd();
  std::vector<uint64_t> asked = {0};
  while (asked.size() < 5) asked.push_back(ChooseVoter(health, MemberId(asked.back()))->id.value());
  EXPECT_EQ(asked, (std::vector<uint64_t>{0, 2, 3, 2, 3}));
  health.members[1].answers = health.members[2].answers = false;
  EXPECT_EQ(ChooseVoter(health, MemberId(3))->id, MemberId(1));
  health.members[0].answers = false;
  EXPECT_EQ(ChooseVoter(health, MemberId(1)), nullptr);
}

TEST(RecoveryLearnerHashes, OnlyShadowsAndLearnersBesideEtcdCompare) {
  health::ClusterHealth health = LearnerBesideEtcd();
  EXPECT_TRUE(ComparesWithVoters(health));
  health.members.back().role = cluster::Role::kVoter;
  EXPECT_FALSE(ComparesWithVoters(health));
  health.local.report.integrity.differs_from_voter = true;
  EXPECT_TRUE(ComparesWithVoters(health));
  for (health::MemberHealth& member : health.members) member.versions = {.kvorum = "1.1.0"};
  EXPECT_FALSE(ComparesWithVoters(health));
  health.local.report.profile.is_shadow = true;
  EXPECT_TRUE(ComparesWithVoters(health));
}

TEST(RecoveryLearnerHashes, ASlowHashLengthensThePause) {
  EXPECT_EQ(PauseAfter(milliseconds(10), minutes(5)), minutes(5));
  EXPECT_EQ(PauseAfter(seconds(6), minutes(5)), minutes(10));
  EXPECT_EQ(DefaultInterval(milliseconds(10)), minutes(5));
  EXPECT_EQ(DefaultInterval(milliseconds(3600)), std::chrono::hours(10));
  EXPECT_EQ(DefaultInterval(seconds(60)), std::chrono::hours(24));
}

}  // namespace
}  // namespace kvorum::recovery
