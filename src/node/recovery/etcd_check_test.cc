#include "node/recovery/etcd_check.h"

#include <string_view>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::recovery {
namespace {

using health::EtcdCheck;
using Kind = EtcdEvidence::Kind;

/// Scrapes until there is a result. Each entry raises the revision, etcd's is `offset` higher than the local
/// one, and up to `load` entries are applied between two events. One scrape in `skewed` reads the revision at
/// another moment than the index.
EtcdEvidence Survey(Random& random, int64_t offset, uint64_t load, uint64_t skewed) {
  const auto at = [](uint64_t index) {
    return health::Position{.index = index, .revision = static_cast<int64_t>(index), .auth_revision = 1};
  };
  uint64_t index = 1000;
  const auto advance = [&] { return index += random.Below(load + 1); };
  std::vector<Scrape> scrapes;
  EtcdEvidence evidence;
  while (scrapes.size() < 8 && evidence.kind != Kind::kEqual && evidence.kind != Kind::kDifferent) {
    uint64_t of_index = advance();
    uint64_t of_revision = random.Below(skewed) == 0 ? advance() : of_index;
    if (random.Below(2) == 0) std::swap(of_index, of_revision);
    scrapes.push_back({.etcd = {of_index, at(of_revision).revision + offset, 1},
                       .own = at(of_index),
                       .own_afterwards = at(advance())});
    evidence = JudgeScrapes(scrapes, 0);
  }
  return evidence;
}

TEST(RecoveryEtcdCheck, SkewedScrapesNeverProveADifference) {
  for (uint64_t seed = 1; seed <= 5000; ++seed) {
    Random random(seed);
    ASSERT_NE(Survey(random, 0, random.Below(5), 1 + random.Below(6)).kind, Kind::kDifferent) << seed;
  }
}

TEST(RecoveryEtcdCheck, AQuietClusterGivesTheExactOffset) {
  Random random(1);
  EXPECT_EQ(Survey(random, 0, 0, 6).kind, Kind::kEqual);
  EXPECT_EQ(Survey(random, 1, 0, 6).detail, "the revision is 1 higher than here");
  EXPECT_EQ(Survey(random, -2, 0, 6).detail, "the revision is 2 lower than here");
}

TEST(RecoveryEtcdCheck, ABusyClusterRarelyLeavesAnOffsetUnnoticed) {
  int noticed = 0;
  int confirmed = 0;
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    Random random(seed);
    const Kind kind = Survey(random, 1, 50, 6).kind;
    noticed += kind == Kind::kDoubtful || kind == Kind::kDifferent ? 1 : 0;
    confirmed += Survey(random, 0, 50, 6).kind == Kind::kEqual ? 1 : 0;
  }
  EXPECT_GT(noticed, 980);
  EXPECT_GT(confirmed, 980);
}

TEST(RecoveryEtcdCheck, OneOddScrapeOrALaggingMemberProvesNothing) {
  const health::Position position{.index = 10, .revision = 7, .auth_revision = 1};
  const Scrape equal{position, position, position};
  Scrape loading = equal;
  loading.etcd.revision = 1;
  EXPECT_EQ(JudgeScrapes(std::vector{equal, equal, loading}, 0).kind, Kind::kUnknown);
  EXPECT_EQ(JudgeScrapes(std::vector{equal, equal, equal}, 11).kind, Kind::kUnknown);
}

/// One letter for each other voter: k runs Kvorum. The others run etcd, and are equal (=), have equal keys
/// (~), are unknown (?), are down (d), or have a revision that is higher by the digit.
EtcdVerdict Judge(std::string_view others, Suspicion suspicion, bool is_shadow = false) {
  health::ClusterHealth health = health::testing::ClusterFromLetters(std::string(others.size() + 1, 'V'));
  health.local.report.profile.is_shadow = is_shadow;
  EvidenceByMember evidence;
  for (size_t i = 0; i < others.size(); ++i) {
    health::MemberHealth& member = health.members[i + 1];
    const char letter = others[i];
    if (letter != 'k') member.versions = health::Versions{.server = "3.4.23"};
    member.answers = letter != 'd';
    if (letter == '=') evidence[member.id].kind = Kind::kEqual;
    if (letter == '~') evidence[member.id].kind = Kind::kEqualKeys;
    if (letter >= '1' && letter <= '9')
      evidence[member.id] = {.kind = Kind::kDifferent, .revision = {letter - '0', letter - '0'}};
  }
  return JudgeEtcd(health, evidence, suspicion);
}

TEST(RecoveryEtcdCheck, OnlyAMajorityOfAgreeingEtcdVotersOutvotes) {
  using enum Suspicion;
  const struct {
    const char* others;
    Suspicion suspicion;
    EtcdCheck expected;
    size_t hashes;
  } rows[] = {
      {"kk", kUsers, EtcdCheck::kNone, 0},       {"==", kUsers, EtcdCheck::kPassed, 0},
      {"=d", kUsers, EtcdCheck::kPassed, 0},     {"kd", kNone, EtcdCheck::kUnconfirmed, 0},
      {"=?", kNone, EtcdCheck::kUnconfirmed, 0}, {"=?", kKeys, EtcdCheck::kSuspect, 1},
      {"~~", kKeys, EtcdCheck::kUnconfirmed, 0}, {"~~", kUsers, EtcdCheck::kSuspect, 2},
      {"11", kNone, EtcdCheck::kOutvoted, 0},    {"12", kNone, EtcdCheck::kDisputed, 0},
      {"1=", kNone, EtcdCheck::kDisputed, 0},    {"1?", kNone, EtcdCheck::kDisputed, 1},
      {"1k", kNone, EtcdCheck::kDisputed, 0},    {"11k", kNone, EtcdCheck::kDisputed, 0},
      {"2111", kNone, EtcdCheck::kOutvoted, 0},
  };
  for (const auto& row : rows) {
    const EtcdVerdict verdict = Judge(row.others, row.suspicion);
    EXPECT_EQ(verdict.check, row.expected) << row.others;
    EXPECT_EQ(verdict.worth_hashing.size(), row.hashes) << row.others;
  }
  EXPECT_EQ(Judge("2111", kNone).majority, (std::vector{MemberId(3), MemberId(4), MemberId(5)}));
  EXPECT_EQ(Judge("11", kNone, /*is_shadow=*/true).check, EtcdCheck::kDisputed);
}

TEST(RecoveryEtcdCheck, OnlyTheSameKindOfEvidenceRefutesADifference) {
  EtcdEvidence by_hash{.kind = Kind::kDifferent, .hash = EtcdEvidence::Hash()};
  Update(by_hash, {.kind = Kind::kEqual});
  EXPECT_EQ(by_hash.kind, Kind::kDifferent);
  EtcdEvidence by_lead = EvidenceOfLead(1);
  for (const Kind kind : {Kind::kUnknown, Kind::kDoubtful, Kind::kEqualKeys}) Update(by_lead, {.kind = kind});
  EXPECT_EQ(by_lead.kind, Kind::kDifferent);
  Update(by_lead, {.kind = Kind::kEqual});
  Update(by_lead, {.kind = Kind::kUnknown});
  EXPECT_EQ(by_lead.kind, Kind::kEqual);
}

TEST(RecoveryEtcdCheck, EqualityExpiresWithoutNewEvidence) {
  EtcdEvidence known{.kind = Kind::kEqual};
  for (const Kind kind : {Kind::kUnknown, Kind::kEqual, Kind::kUnknown}) Update(known, {.kind = kind});
  EXPECT_EQ(known.kind, Kind::kEqual);
  Update(known, {.kind = Kind::kUnknown});
  EXPECT_EQ(known.kind, Kind::kUnknown);
}

}  // namespace
}  // namespace kvorum::recovery
