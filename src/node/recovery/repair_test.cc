#include "node/recovery/repair.h"

#include <tuple>

#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::recovery {
namespace {

TEST(Verdicts, OneMemberAtATimeStopsForARepair) {
  using Kind = Turn::Kind;
  const MonotonicTime now = MonotonicTime() + std::chrono::hours(1);
  const struct {
    std::string_view picture;
    std::string_view states;  // *: this member, j: with --join; claims, resyncs, starts, has an old answer
    Kind kind = Kind::kRefused;
  } cases[] = {
      {"V", "*", Kind::kOnlyVoter},
      {"VL", "*.", Kind::kOnlyVoter},
      {"VV", "*.", Kind::kGranted},
      {"VVL", "j.."},
      {"VVV", "j..", Kind::kGranted},
      {"VVV", ".*.", Kind::kGranted},
      {"VVV", ".*c", Kind::kContested},
      {"VVV", "c*."},
      {"VVV", ".*r"},
      {"VVV", ".*s"},
      {"VVV", ".*o"},
      {"VVd", ".*"},
      {"VVVd", ".*."},
      {"VVVVd", ".*..", Kind::kGranted},
      {"VVVVV", "c*..."},
      {"VVVL", ".*.r", Kind::kGranted},
  };
  for (const auto& row : cases) {
    health::ClusterHealth health = health::testing::ClusterFromLetters(row.picture);
    for (size_t i = 0; i < row.states.size(); ++i) {
      health::MemberHealth& member = health.members[i];
      const char state = row.states[i];
      if (state == '*' || state == 'j') health.local.id = member.id;
      if (state == '*' || state == 'j') health.local.report.profile.voters = state == 'j' ? 3 : 0;
      if (state != 'o') member.asked_at = now;
      member.report->log = health::LogReach{.last_term = 1, .last_index = 1, .is_refilling = state == 'r'};
      member.report->is_starting = state == 's';
      member.report->integrity.claims_repair = state == 'c';
    }
    EXPECT_EQ(JudgeTurn(health, now).kind, row.kind) << row.picture << " " << row.states;
    health.local.report.integrity.has_hash_mismatch = true;
    EXPECT_NE(JudgeTurn(health, now).kind, Kind::kGranted);
  }
}

TEST(RepairPlan, FilesThatAreIntactOnASecondLookAreKept) {
  using enum RecheckVerdict;
  EXPECT_EQ(JudgeRecheck({.evidence = Repair::Evidence::kInFiles}, FileState::kIntact, false), kNoRepair);
  EXPECT_EQ(JudgeRecheck({.evidence = Repair::Evidence::kReported}, FileState::kIntact, false), kRepair);
  EXPECT_EQ(JudgeRecheck({.evidence = Repair::Evidence::kUnreadable}, FileState::kUnreadable, false), kWait);
  EXPECT_EQ(JudgeRecheck({.evidence = Repair::Evidence::kUnreadable}, FileState::kUnreadable, true), kRepair);
  EXPECT_EQ(JudgeRecheck({.evidence = Repair::Evidence::kInFiles}, FileState::kUnknown, true), kFail);
}

TEST(RepairPlan, OnlyAnOperatorDiscardsIntactFiles) {
  using enum Repair::Stage;
  const std::tuple<Repair::Stage, Finding, OldFiles, Erasure> rows[] = {
      {kNone, {}, OldFiles::kKept, Erasure::kNeedsVerifiedSource},
      {kDone, {.is_mismatch = true}, OldFiles::kMismatched, Erasure::kNeedsOperator},
      {kDetected, {.is_mismatch = true}, OldFiles::kKept, Erasure::kNeedsVerifiedSource},
      {kResyncing, {.is_mismatch = true}, OldFiles::kRemoved, Erasure::kNeedsVerifiedSource},
  };
  for (const auto& [stage, finding, old_files, erasure] : rows) {
    const Repair repair = WithFinding({.stage = stage, .erases = true}, finding);
    EXPECT_EQ(JudgeOldFiles(repair), old_files) << static_cast<int>(stage);
    EXPECT_EQ(JudgeErasure(repair), erasure) << static_cast<int>(stage);
  }
}

}  // namespace
}  // namespace kvorum::recovery
