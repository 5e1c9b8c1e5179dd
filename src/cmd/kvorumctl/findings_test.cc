#include "cmd/kvorumctl/findings.h"

#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/health/setting_advice.h"

namespace kvorum::ctl {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::vector<MemberProbe> Healthy(int members) {
  std::vector<MemberProbe> probes;
  for (int i = 1; i <= members; ++i) {
    MemberProbe probe;
    probe.member.set_name(std::string(1, static_cast<char>('a' + i - 1)));
    probe.endpoint = "http://" + probe.member.name();
    probe.member.set_id(static_cast<uint64_t>(i));
    probe.member.add_clienturls(probe.endpoint);
    probe.status.mutable_header()->set_member_id(static_cast<uint64_t>(i));
    probe.status.set_leader(1);
    probe.status.set_version("3.7.1");
    probe.status.set_raftindex(10'000);
    probe.status.set_raftappliedindex(10'000);
    probes.push_back(probe);
  }
  return probes;
}

std::vector<std::string> Texts(const std::vector<MemberProbe>& probes) {
  health::ClusterHealth health = HealthOf(probes);
  AddUnreported(health, probes);
  std::vector<std::string> texts;
  for (const Problem& problem : Examine(health, probes)) texts.push_back(problem.what);
  return texts;
}

TEST(KvorumctlFindings, SayNothingOfAHealthyCluster) { EXPECT_THAT(Texts(Healthy(3)), IsEmpty()); }

TEST(KvorumctlFindings, ComeWorstFirst) {
  std::vector<MemberProbe> probes = Healthy(3);
  probes[0].status.set_version("3.6.0");
  probes[1].status.set_raftappliedindex(1);
  probes[2].error = "connection refused";
  EXPECT_THAT(Texts(probes), ElementsAre(HasSubstr("tolerates 0 failures"),
                                         HasSubstr("c is unreachable: connection refused"),
                                         HasSubstr("b is 9999 entries behind"),
                                         HasSubstr("different versions: etcd 3.6.0 (a), etcd 3.7.1 (b)")));
  probes[1].error = "connection refused";
  EXPECT_THAT(Texts(probes)[0], HasSubstr("b is unreachable, c is unreachable. The unreachable members may"));
}

TEST(KvorumctlFindings, KnowWhatWearsOut) {
  std::vector<MemberProbe> probes = Healthy(3);
  probes[0].certificates = {{"server", {20L * 86400}}};
  probes[1].certificates = {{"server", {-3600}}};
  probes[2].status.set_dbsize(1'000'000'000);
  probes[2].status.set_dbsizeinuse(300'000'000);
  for (MemberProbe& probe : probes) probe.status.set_dbsizequota(2'000'000'000);
  EXPECT_THAT(Texts(probes),
              ElementsAre(HasSubstr("the certificate of b has expired"), HasSubstr("expires in 20 days"),
                          HasSubstr("takes 1.0 GB, but only 300 MB are in use")));
}

TEST(KvorumctlFindings, AssumeNoFlagsOfMembersThatWereOnlyProbed) {
  std::vector<MemberProbe> probes = Healthy(1);
  probes[0].status.set_dbsize(950);
  probes[0].status.set_dbsizeinuse(950);
  probes[0].status.set_dbsizequota(1000);
  EXPECT_THAT(Examine(HealthOf(probes), probes),
              Contains(Field(&Problem::remedy, HasSubstr("a flag, or a key of the configuration file"))));
}

TEST(KvorumctlFindings, NameBothFormsOfASettingForAMemberThatWasOnlyProbed) {
  EXPECT_EQ(health::SettingFor(health::Profile(), "enable-v2", "false"),
            "--enable-v2=false (or `enable-v2: false` in the configuration file)");
}

TEST(KvorumctlFindings, JudgeADiskByManyFlushes) {
  const auto texts_after = [](std::string_view flushes, std::string_view fast) {
    std::vector<MemberProbe> probes = Healthy(3);
    const std::string name = "etcd_disk_wal_fsync_duration_seconds";
    probes[0].metrics.emplace(
        fmt::format("{0}_bucket{{le=\"0.004\"}} {2}\n{0}_bucket{{le=\"0.128\"}} {1}\n"
                    "{0}_bucket{{le=\"+Inf\"}} {1}\n{0}_count {1}\n",
                    name, flushes, fast));
    return Texts(probes);
  };
  EXPECT_THAT(texts_after("20", "19"), IsEmpty()) << "a new member";
  EXPECT_THAT(texts_after("2000", "1900"), ElementsAre(HasSubstr("the disk of a is slow")));
}

TEST(KvorumctlMetrics, SumAndFindQuantiles) {
  const Metrics before(
      "# HELP a text\na_total{x=\"1\"} 2\na_total{x=\"2\"} 3.5\na_totals 100\n"
      "h_bucket{le=\"0.001\"} 99\nh_bucket{le=\"0.01\"} 100\nh_bucket{le=\"+Inf\"} 100\n");
  EXPECT_EQ(before.Sum("a_total"), 5.5);
  EXPECT_EQ(before.Sum("none"), 0);
  EXPECT_EQ(before.Quantile("h", 0.99), 0.001);
  const Metrics after("h_bucket{le=\"0.001\"} 99\nh_bucket{le=\"0.01\"} 150\nh_bucket{le=\"+Inf\"} 150\n");
  EXPECT_EQ(after.Quantile("h", 0.5, &before), 0.01) << "only what is new counts";
  EXPECT_EQ(before.Quantile("h", 0.5, &before), std::nullopt);
}

}  // namespace
}  // namespace kvorum::ctl
