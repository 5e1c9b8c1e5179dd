#include "node/health/etcd_quota.h"

#include <span>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/health/cluster_settings.h"
#include "node/health/testing/cluster_from_letters.h"
#include "rapidcheck/gtest.h"

namespace kvorum::health {
namespace {

using ::testing::HasSubstr;

constexpr int64_t kGiB = int64_t{1} << 30;
constexpr int64_t kDefaultQuota = 2 * kGiB;

struct Mixed {
  std::string letters = "VVV";  ///< the observer, and then the etcd members
  std::optional<int64_t> own_flag{};
  std::optional<int64_t> etcd_quota{};
  int64_t in_use = 0;

  ClusterHealth Build() const {
    ClusterHealth health = testing::ClusterFromLetters(letters);
    Report& own = health.local.report;
    own.quota_bytes = own.profile.quota_bytes = own_flag.value_or(kDefaultQuota);
    if (!own_flag) own.profile.absent_flags = {std::string(settings::kQuota)};
    own.database_bytes_in_use = in_use;
    health.members[0].report = own;
    for (MemberHealth& member : std::span(health.members).subspan(1)) {
      member.is_kvorum = false;
      member.report.reset();
      member.client_urls = {"http://etcd:2379"};
      member.versions = Versions{.server = "3.5.0"};
      member.etcd = {.quota_bytes = etcd_quota, .error = etcd_quota ? "" : "connection refused"};
    }
    return health;
  }
  QuotaBesideEtcd Decide() const { return DecideQuotaBesideEtcd(Build()).value_or(QuotaBesideEtcd()); }
};

TEST(EtcdQuotaTest, ReadsEtcdsMetrics) {
  const EtcdFacts facts = ReadEtcdFacts("etcd_server_quota_backend_bytes 8.589934592e+09\n");
  EXPECT_EQ(facts.quota_bytes, 8 * kGiB);
  EXPECT_EQ(facts.database_bytes, std::nullopt);
  EXPECT_EQ(ReadEtcdFacts("etcd_server_quota_backend_bytes -5\n").quota_bytes, settings::kUnlimited);
  EXPECT_EQ(ReadEtcdFacts("etcd_server_quota_backend_bytes NaN\n").quota_bytes, std::nullopt);
}

TEST(EtcdQuotaTest, ATakenQuotaOutlastsTheLastEtcdMember) {
  const Mixed mixed{.etcd_quota = 8 * kGiB};
  ClusterHealth health = mixed.Build();
  health.settings.Set(settings::kQuota, mixed.Decide().to_record.value_or(settings::Value()));
  EXPECT_FALSE(DecideQuotaBesideEtcd(health).value_or(QuotaBesideEtcd()).to_record);
  health.members.resize(1);
  EXPECT_FALSE(DecideQuotaBesideEtcd(health));
  EXPECT_EQ(SettingInForce(health, settings::kQuota), 8 * kGiB);
}

TEST(EtcdQuotaTest, OnlyAnEtcdVoterCounts) {
  EXPECT_FALSE(DecideQuotaBesideEtcd(Mixed{.letters = "VL", .etcd_quota = 8 * kGiB}.Build()));
  ClusterHealth health = testing::ClusterFromLetters("VVu");
  health.members[2].name = "initial";
  EXPECT_FALSE(DecideQuotaBesideEtcd(health)) << "an initial member that has never started is not etcd";
}

TEST(EtcdQuotaTest, TheCopyOfAnEarlierReleaseIsNotRewritten) {
  EXPECT_EQ((settings::Value{.number = 1, .is_from_etcd = true}), settings::Value{.number = 1});
}

TEST(EtcdQuotaTest, KeepsTheOperatorsChoice) {
  EXPECT_EQ((Mixed{.own_flag = 4 * kGiB, .etcd_quota = 8 * kGiB}.Decide().bytes), 4 * kGiB);
  ClusterHealth health = Mixed{.etcd_quota = 8 * kGiB}.Build();
  health.settings.Set(settings::kQuota, {.number = kGiB, .is_by_command = true, .flag = kDefaultQuota});
  EXPECT_EQ(DecideQuotaBesideEtcd(health).value_or(QuotaBesideEtcd()).bytes, kGiB);
}

TEST(EtcdQuotaTest, StopsWithTheCauseUnlessTheQuorumNeedsTheMember) {
  EXPECT_THAT((Mixed{.in_use = 3 * kGiB}.Decide().reason_to_stop), HasSubstr("connection refused"));
  EXPECT_EQ((Mixed{.letters = "VV", .in_use = 3 * kGiB}.Decide().reason_to_stop), "");
  EXPECT_THAT((Mixed{.etcd_quota = 32 * kGiB, .in_use = 17 * kGiB}.Decide().reason_to_stop),
              HasSubstr("32GiB"));
  ClusterHealth unasked = Mixed{.in_use = 3 * kGiB}.Build();
  unasked.members[2].etcd.reset();
  EXPECT_EQ(DecideQuotaBesideEtcd(unasked).value_or(QuotaBesideEtcd()).reason_to_stop, "");
}

RC_GTEST_PROP(EtcdQuotaTest, NoAlarmComesFromALearnerOrFromAQuotaThatNobodyChose, ()) {
  const auto quota = [] {
    return *rc::gen::element<std::optional<int64_t>>(std::nullopt, kGiB, kDefaultQuota, 8 * kGiB, 32 * kGiB,
                                                     settings::kUnlimited);
  };
  const Mixed mixed{.letters = *rc::gen::element<std::string>("VV", "VVV", "VVd", "LV", "LVVV", "LVVd"),
                    .own_flag = quota(),
                    .etcd_quota = quota(),
                    .in_use = *rc::gen::inRange<int64_t>(0, 40) * kGiB};
  const QuotaBesideEtcd decided = mixed.Decide();
  if (decided.is_enforced) {
    RC_ASSERT(mixed.letters[0] == 'V');
    const bool is_chosen = mixed.own_flag ? decided.bytes == mixed.own_flag
                                          : mixed.etcd_quota > 0 && decided.bytes >= mixed.etcd_quota;
    RC_ASSERT(is_chosen);
  }
  if (!decided.reason_to_stop.empty()) {
    RC_ASSERT(mixed.in_use > decided.bytes);
    RC_ASSERT(decided.bytes != mixed.etcd_quota.value_or(0));
    RC_ASSERT(mixed.letters[0] == 'L' || mixed.letters == "VVV");
  }
}

}  // namespace
}  // namespace kvorum::health
