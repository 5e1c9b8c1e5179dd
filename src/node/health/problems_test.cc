#include "node/health/problems.h"

#include <functional>
#include <set>

#include "base/vital_metrics.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/health/report_format.h"
#include "node/health/samples.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::health {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr int64_t kQuotaBytes = 1'000'000'000;

/// A ClusterFromLetters of members with every feature on, and with nothing wrong.
ClusterHealth HealthyCluster(std::string_view letters) {
  ClusterHealth health = testing::ClusterFromLetters(letters);
  health.abilities_in_use.emplace(cluster::kAutopilot);
  for (MemberHealth& member : health.members) {
    if (!member.report) continue;
    member.versions->abilities.emplace(cluster::kPeerEncryption);
    Report& report = *member.report;
    report.id = member.id;
    report.log.emplace();
    report.quota_bytes = kQuotaBytes;
    report.profile = {.voters = 3, .maintains_space = true, .quota_bytes = kQuotaBytes, .is_reported = true};
    report.disks = {.free_bytes = 9 * kQuotaBytes, .wal_free_bytes = 200, .wal_growth_bytes = 100};
    report.vitals = {.mean_sync = 0.002,
                     .open_files = 10,
                     .max_files = 100,
                     .compresses = true,
                     .archive_lag = 12,
                     .certificates = {{"peer", {90L * 86400}}}};
  }
  health.local.report = *health.members[0].report;
  return health;
}

/// "critical member-unreachable 3".
std::vector<std::string> Listed(const ClusterHealth& health) {
  std::vector<std::string> list;
  for (const Problem& problem : FindProblems(health)) {
    EXPECT_FALSE(problem.what.empty() || problem.Advice().empty());
    list.push_back(
        fmt::format("{} {} {}", NameOf(problem.severity), NameOf(problem.code), problem.member.value()));
  }
  return list;
}

TEST(Problems, AHealthyBusyClusterHasNone) {
  ClusterHealth health = HealthyCluster("VVVL");
  for (MemberHealth& member : health.members) {
    // The reports have different ages, and autopilot is about to compact and to defragment.
    member.report->applied_index = 100'000 * member.id.value();
    member.report->committed_index = member.report->applied_index + 5000;
    member.report->database_bytes = kQuotaBytes;
    member.report->database_bytes_in_use = member.id == MemberId(2) ? kQuotaBytes / 10 : kQuotaBytes;
  }
  health.members[0].report->space.is_reclaimed = true;
  EXPECT_THAT(Listed(health), IsEmpty());
}

struct Row {
  std::string_view letters;
  std::function<void(ClusterHealth&, Report& second)> provoke;
  std::vector<std::string> expected;
};

std::vector<Row> RowsOfCluster() {
  const auto nothing = [](auto&, auto&) {};
  return {
      {"VVd", nothing, {"critical low-tolerance 0", "critical member-unreachable 3"}},
      {"VVVVd", nothing, {"critical member-unreachable 5", "warning low-tolerance 0"}},
      {"VVdd",
       nothing,
       {"critical quorum-lost 0", "critical member-unreachable 3", "critical member-unreachable 4",
        "note few-voters 0"}},
      {"VVVL", [](auto& all, auto&) { all.members[3].answers = false; }, {"warning member-unreachable 4"}},
      {"VVVLL", nothing, {"note few-voters 0"}},
      {"VVV",
       [](auto& all, auto&) {
         for (auto& member : all.members) member.report->leader = MemberId(0);
       },
       {"critical no-leader 0"}},
      {"VVV",
       [](auto& all, auto&) {
         for (auto& member : all.members) member.report->profile.zone = member.name == "m1" ? "a" : "b";
       },
       {"note zone-at-risk 0"}},
      {"VVV",
       [](auto& all, auto&) { all.settings.Set(settings::kPaused, {.number = 1}); },
       {"warning paused 0"}},
      {"VVV", [](auto& all, auto&) { all.members[1].versions->kvorum = "9"; }, {"note mixed-versions 0"}},
      {"VVV",
       [](auto& all, auto&) { all.alarms = {{MemberId(2), "NOSPACE"}, {MemberId(0), "CORRUPT"}}; },
       {"critical nospace-alarm 2", "critical corrupt-alarm 0"}},
      {"VVV",
       [](auto& all, auto&) { all.members[0].report->profile.quota_bytes = 5; },
       {"warning flag-differs 1"}},
      {"VVV",
       [](auto& all, auto& m2) {
         m2.profile.quota_bytes = 0;
         all.settings.Set(settings::kRetention, {.number = 5, .is_by_command = true, .flag = 0});
       },
       {"warning flag-differs 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->compresses = false; }, {"warning flag-differs 2"}},
      {"VVV",
       [](auto& all, auto&) { all.members[1].versions->abilities.clear(); },
       {"warning plaintext-peers 0"}},
      {"VVV",
       [](auto& all, auto& m2) {
         m2.unreached = {MemberId(3)};
         all.members[2].report->unreached = {MemberId(2)};
       },
       {"critical low-tolerance 0", "warning members-apart 2"}},
  };
}

std::vector<Row> RowsOfMember() {
  const auto stall = [](Stall::Degree degree) {
    return [degree](auto&, auto& m2) { m2.stall = {Stall::Part::kLog, degree}; };
  };
  return {
      {"VLVV",
       [](auto& all, auto&) { all.members[1].progress = {.is_heard = true}; },
       {"warning member-lagging 2"}},
      {"VVV", [](auto&, auto& m2) { m2.committed_index = 50'000; }, {"warning member-lagging 2"}},
      {"VVV", [](auto&, auto& m2) { m2.is_starting = true; }, {"warning member-starting 2"}},
      {"VLVV", [](auto&, auto& m2) { m2.awaits_vote = true; }, {"warning member-not-voting 2"}},
      {"VLVV", stall(Stall::Degree::kStalled), {"critical member-stalled 2"}},
      {"VLVV", stall(Stall::Degree::kHung), {"critical member-hung 2"}},
      {"VVV", [](auto&, auto& m2) { m2.integrity.is_doomed = true; }, {"critical member-corrupt 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->awaits_repair = true; }, {"critical member-corrupt 2"}},
      {"VVV", [](auto&, auto& m2) { m2.integrity.has_hash_mismatch = true; }, {"critical hash-mismatch 2"}},
      {"VVV", [](auto&, auto& m2) { m2.conflicts = {"conflict"}; }, {"critical history-conflict 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->keeps_mismatched_files = true; }, {"warning files-kept 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->keeps_imported_database = true; }, {"note import-kept 2"}},
      {"VVV", [](auto&, auto& m2) { m2.repair.count = 1; }, {"note member-repaired 2"}},
      {"VVV", [](auto&, auto& m2) { m2.database_bytes_in_use = kQuotaBytes; }, {"warning database-full 2"}},
      {"VVV",
       [](auto& all, auto& m2) {
         for (auto& member : all.members) member.report->profile.maintains_space = false;
         m2.database_bytes = kQuotaBytes;
         m2.database_bytes_in_use = 1000;
       },
       {"warning database-fragmented 2"}},
      {"VVV", [](auto&, auto& m2) { m2.disks.wal_free_bytes = 99; }, {"warning disk-full 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.disks = {.free_bytes = 99, .wal_growth_bytes = 100}; },
       {"warning disk-full 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->mean_sync = 0.5; }, {"warning disk-slow 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.vitals->latency = {.slow_requests = 9, .is_lasting = true}; },
       {"warning slow-requests 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->trends.leader_changes = 5; }, {"warning unstable 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->trends.failed_proposals = 2; }, {"warning unstable 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->trends.round_trip = 0.2; }, {"warning unstable 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.vitals->archive_cannot_delete = true; },
       {"warning archive-failing 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->open_files = 90; }, {"warning open-files 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->refused_requests = 1; }, {"warning overloaded 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.vitals->certificates["peer"] = {-1}; },
       {"critical certificate-expires 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->is_archive_failing = true; }, {"warning archive-failing 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.vitals->is_archive_failing = m2.vitals->awaits_base_backup = true; },
       {}},
      {"VVV",
       [](auto&, auto& m2) { m2.profile.ignored_settings = {"a key"}; },
       {"warning setting-ignored 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.vitals->rejected_tls_files = {"peer"}; },
       {"warning tls-files-rejected 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->archive_lag = 100; }, {"warning archive-behind 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.vitals->is_archive_cut_short = true; },
       {"warning archive-cut-short 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->archive_ahead_revision = 7; }, {"critical archive-ahead 2"}},
      {"VVV",
       [](auto& all, auto&) {
         all.settings.Set(settings::kArchive, {.number = 1});
         for (MemberHealth& member : all.members) member.report->vitals->lacks_archive = true;
       },
       {"critical archive-stopped 0"}},
      {"VVV",
       [](auto&, auto& m2) { m2.last_snapshot = {.is_unconfirmed = true}; },
       {"warning snapshot-incomplete 2"}},
      {"VVV",
       [](auto& all, auto& m2) {
         m2.last_snapshot = {.lacks_v2_keys = true};
         all.members[0].report->last_snapshot = {.time = WallTime(std::chrono::seconds(1))};
       },
       {}},
      {"VVV", [](auto&, auto& m2) { m2.integrity.etcd = EtcdCheck::kPassed; }, {}},
      {"VVV", [](auto&, auto& m2) { m2.integrity.etcd = EtcdCheck::kUnconfirmed; }, {"note unconfirmed 2"}},
      {"VVV", [](auto&, auto& m2) { m2.integrity.etcd = EtcdCheck::kSuspect; }, {"warning unconfirmed 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.integrity.etcd = EtcdCheck::kDisputed; },
       {"critical differs-from-etcd 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.integrity.etcd = EtcdCheck::kOutvoted; },
       {"critical low-tolerance 0", "critical differs-from-etcd 2"}},
      {"VVV", [](auto&, auto& m2) { m2.profile.is_shadow = true; }, {"critical shadow-promoted 2"}},
      {"VVV",
       [](auto&, auto& m2) { m2.space.uncompressed_live_bytes = 2 * kQuotaBytes; },
       {"warning live-data-large 2"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->keeps_dictionaries = true; }, {"warning dictionaries-kept 2"}},
      {"VVV",
       [](auto& all, auto& m2) {
         m2.vitals->serves_older_clients = true;
         all.members[2].versions->kvorum = "";
       },
       {"warning flag-differs 1", "note mixed-versions 0"}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->fullest_prefix_percent = 79; }, {}},
      {"VVV", [](auto&, auto& m2) { m2.vitals->fullest_prefix_percent = 80; }, {"warning prefix-full 0"}},
      {"VVV",
       [](auto& all, auto&) {
         all.members[0].report->vitals->prefix_quota_rules = 1;
         all.members[1].versions->kvorum = "";
       },
       {"warning flag-differs 2", "note mixed-versions 0"}},
  };
}

TEST(Problems, EachAppearsWhenItIsProvokedAndSurvivesTheWire) {
  std::set<Code> seen;
  for (const std::vector<Row>& rows : {RowsOfCluster(), RowsOfMember()}) {
    for (const Row& row : rows) {
      ClusterHealth health = HealthyCluster(row.letters);
      row.provoke(health, *health.members[1].report);
      EXPECT_EQ(Listed(health), row.expected);
      for (const Problem& problem : FindProblems(health)) seen.insert(problem.code);
      for (MemberHealth& member : health.members) {
        if (member.report) member.report = DecodeReport(EncodeReport(member));
      }
      EXPECT_EQ(Listed(health), row.expected);
    }
  }
  EXPECT_EQ(seen.size(), static_cast<size_t>(Code::kEmptyPassword));
}

TEST(Problems, WithOneCauseShareAGroupInTheView) {
  ClusterHealth health = HealthyCluster("VVV");
  health.alarms = {{.member = health.members[0].id, .name = "NOSPACE"}};
  health.members[0].report->vitals->keeps_dictionaries = true;
  health.members[1].report->database_bytes_in_use = kQuotaBytes;
  const kvorumpb::MembersResponse view = EncodeView(health);
  std::vector<std::string> listed;
  for (const kvorumpb::Problem& problem : view.problems())
    listed.push_back(fmt::format("{} {}", problem.code(), problem.group()));
  EXPECT_THAT(listed, ElementsAre("nospace-alarm 1", "dictionaries-kept 2", "database-full 1"));
}

TEST(Problems, NameTheRoleAndTellEqualNamesApart) {
  ClusterHealth health = HealthyCluster("VVVL");
  MemberHealth& gone = health.members[3];
  gone.name = "m2";
  gone.answers = false;
  gone.error = "connection refused";
  gone.report->profile.is_replica = true;
  EXPECT_THAT(
      FindProblems(health),
      ElementsAre(::testing::Field(&Problem::what, "the replica m2 (4) is unreachable: connection refused")));
}

TEST(Problems, ComeInTheOrderOfTheMembersNames) {
  ClusterHealth health = HealthyCluster("VVV");
  health.members[0].name = "m10";
  for (MemberHealth& member : health.members) member.report->vitals->keeps_dictionaries = true;
  EXPECT_THAT(Listed(health), ElementsAre("warning dictionaries-kept 2", "warning dictionaries-kept 3",
                                          "warning dictionaries-kept 1"));
}

TEST(Problems, AFullDatabaseNeedsCommandsUnlessTheLeaderFreesSpace) {
  ClusterHealth health = HealthyCluster("VVV");
  health.alarms = {{MemberId(2), "NOSPACE"}};
  EXPECT_THAT(FindProblems(health).front().commands, IsEmpty());
  health.settings.Set(settings::kPaused, {.number = 1});
  EXPECT_EQ(FindProblems(health).front().commands.size(), 3u);
}

TEST(Problems, ACertificatesUrgencyDependsOnItsLifetime) {
  const auto judge = [](int64_t hours_left, int64_t days) {
    const auto problem = FindCertificateProblem("server", {hours_left * 3600, days * 86400}, "m1");
    return problem ? NameOf(problem->severity) : "";
  };
  EXPECT_EQ(judge(143, 6), "");
  EXPECT_EQ(judge(30, 6), "warning");
  EXPECT_EQ(judge(10, 6), "critical");
  EXPECT_EQ(judge(143, 365), "critical");
  EXPECT_EQ(judge(143, 0), "critical");
}

Readings Syncs(uint64_t count, double seconds) {
  return {.syncs = {.bounds = {}, .cumulative = {count}, .sum = seconds}};
}

TEST(Vitals, RareSyncsAreJudgedOverALongerTimeAndThenForgotten) {
  VitalsHistory history;
  for (int second = 0; second < 4000; second += 2) {
    const int syncs = std::min(second / 60, 30);
    EXPECT_EQ(history.Add(Syncs(syncs, 1.5 * syncs), MonotonicTime(std::chrono::seconds(second))).mean_sync,
              second >= 300 && second < 3360 ? 1.5 : 0)
        << second;
  }
}

TEST(Vitals, JudgeOnlyTheRecentPast) {
  const Readings before = Syncs(100'000, 100);
  EXPECT_EQ(DeriveVitals(Syncs(100'010, 105), &before).mean_sync, 0.5);
  EXPECT_EQ(DeriveVitals(Syncs(100'001, 105), &before).mean_sync, 0) << "one slow sync";
}

TEST(Vitals, AreTheSameFromTheRegistryAndFromItsText) {
  metrics::Registry registry;
  metrics::Histogram& syncs = registry.NewHistogram(metrics::vital::kWalSyncs, "", 0.25, 2, 4);
  for (int i = 0; i < 100; ++i) syncs.Observe(i < 90 ? 0.25 : 1.5);
  registry.NewGauge(metrics::vital::kAwaitsRepair, "").Set(1);
  registry.NewCounter(metrics::vital::kOlderClientCalls, "").Add(3);
  registry.NewGaugeCallback(metrics::vital::kOpenFiles, "", [] { return 7.0; });
  registry.NewGaugeFamily(metrics::vital::kCertificateExpiry, "", {"certificate"}).With({"peer"}).Set(60);
  for (const Readings& readings : {TakeReadings(registry, {}), TakeReadings(Samples(registry.Text()), {})}) {
    const Vitals vitals = DeriveVitals(readings, nullptr);
    EXPECT_EQ(vitals.mean_sync, 0.375);
    EXPECT_EQ(vitals.p99_sync, 1);
    EXPECT_TRUE(vitals.awaits_repair && vitals.lacks_archive);
    EXPECT_EQ(vitals.older_client_calls, 3);
    EXPECT_EQ(vitals.open_files, 7);
    EXPECT_EQ(vitals.certificates.at("peer").seconds_left, 60);
  }
}

}  // namespace
}  // namespace kvorum::health
