#include "cmd/kvorumctl/loads.h"

#include "cmd/kvorumctl/load_findings.h"
#include "cmd/kvorumctl/load_output.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

MemberProbe Member(const std::string& name,
                   absl::StatusOr<kvorumpb::ClientsResponse> report = kvorumpb::ClientsResponse()) {
  MemberProbe probe;
  probe.member.set_name(name);
  probe.endpoint = "http://" + name;
  probe.clients = std::move(report);
  return probe;
}

kvorumpb::Load& AddClient(MemberProbe& probe, const std::string& name, double busy,
                          const std::string& prefix = "") {
  kvorumpb::Load& client = *probe.clients->add_clients();
  client.set_name(name);
  client.set_busy(busy);
  client.set_prefix(prefix);
  return client;
}

std::vector<std::string> Names(const std::vector<kvorumpb::Load>& loads) {
  std::vector<std::string> names;
  names.reserve(loads.size());
  for (const kvorumpb::Load& load : loads) names.push_back(load.name());
  return names;
}

auto IsFinding(Severity severity, const std::string& text) {
  return AllOf(::testing::Field(&Problem::severity, severity),
               ::testing::Field(&Problem::what, HasSubstr(text)));
}

std::vector<Problem> Examined(const std::vector<MemberProbe>& probes, std::vector<Problem> problems = {}) {
  ExamineLoads(probes, problems);
  return problems;
}

TEST(KvorumctlLoads, AddUpOverMembers) {
  std::vector<MemberProbe> probes = {Member("a"), Member("b")};
  AddClient(probes[0], "user local", 0.6);
  AddClient(probes[0], "user spread", 0.25, "minor/").set_connections(1);
  AddClient(probes[1], "user spread", 0.5, "major/").set_connections(2);
  const Loads loads = MergeLoads(probes);
  const std::vector<kvorumpb::Load> heaviest = Heaviest(loads.clients, {Measure::kBusy}, 5);
  ASSERT_THAT(Names(heaviest), ElementsAre("user spread", "user local"));
  EXPECT_EQ(heaviest[0].busy(), 0.75);
  EXPECT_EQ(heaviest[0].connections(), 3);
  EXPECT_EQ(heaviest[0].prefix(), "major/");
  EXPECT_EQ(loads.missing, "");
}

TEST(KvorumctlLoads, SayWhichMembersAreMissing) {
  const absl::Status unknown = absl::UnimplementedError("unknown method");
  std::vector<MemberProbe> probes = {Member("a", unknown), Member("b", unknown), Member("c", unknown),
                                     Member("d", absl::UnknownError(""))};
  probes[3].error = "connection refused";
  const std::string missing = "a, b, c (etcd and proxies do not report clients); d (unreachable)";
  EXPECT_EQ(LoadsText(MergeLoads(probes), 5), "No list of clients from " + missing + "\n");
  AddClient(probes.emplace_back(Member("e")), "user ann", 1);
  EXPECT_THAT(LoadsText(MergeLoads(probes), 5),
              AllOf(HasSubstr("user ann"), HasSubstr("do not include " + missing)));
}

TEST(KvorumctlLoads, ShowRefusedClientsAndHoldersOfMemory) {
  MemberProbe probe = Member("a");
  AddClient(probe, "busiest", 0.9).set_refused_per_second(1);
  AddClient(probe, "second", 0.5).set_memory_bytes(50'000);
  AddClient(probe, "refused", 0.001).set_refused_per_second(2);
  AddClient(probe, "holder", 0).set_memory_bytes(50'000'000);
  AddClient(probe, "idle", 0).set_memory_bytes(50'000);
  const Loads loads = MergeLoads({&probe, 1});
  EXPECT_THAT(LoadsText(loads, 1), AllOf(HasSubstr("busiest"), HasSubstr("refused"), HasSubstr("holder"),
                                         Not(HasSubstr("second"))));
  EXPECT_THAT(Names(Heaviest(loads.clients, {Measure::kBusy, Measure::kRefused, Measure::kMemory}, 9)),
              ElementsAre("busiest", "second", "refused", "holder"));
}

TEST(KvorumctlLoads, EscapeNames) {
  MemberProbe probe = Member("a");
  AddClient(probe, "user \x1b[2J\n", 1, "\xff/").set_refused_per_second(1);
  const Loads loads = MergeLoads({&probe, 1});
  EXPECT_THAT(LoadsText(loads, 5), HasSubstr(R"(user \x1b[2J\n (\xff/))"));
  EXPECT_THAT(LoadsJson(loads, 5).text(), HasSubstr(R"("prefix_base64":"/y8=")"));
  EXPECT_THAT(Examined({probe}), ElementsAre(IsFinding(Severity::kWarning, R"(user \x1b[2J\n)")));
}

TEST(KvorumctlLoads, NeverRoundARateToZero) {
  EXPECT_EQ(RateText(0), "0");
  EXPECT_EQ(RateText(0.01), "0.1");
  EXPECT_EQ(RateText(1234.4), "1234");
}

TEST(KvorumctlLoadFindings, WarnOnlyOfRefusals) {
  std::vector<MemberProbe> probes = {Member("a")};
  probes[0].metrics.emplace("kvorum_requests_refused_total 7\n");  // long ago
  kvorumpb::Load& heavy = AddClient(probes[0], "user heavy", 1.5, "jobs/");
  kvorumpb::Load& light = AddClient(probes[0], "user light", 0.1, "web/");
  EXPECT_THAT(Examined(probes), IsEmpty());
  light.set_delayed_per_second(20);
  EXPECT_THAT(
      Examined(probes),
      ElementsAre(IsFinding(Severity::kNote, "Heaviest: user heavy (150% busy, 0 B of memory, prefix")));
  light.set_refused_per_second(2);
  heavy.set_memory_bytes(30'000'000);
  EXPECT_THAT(Examined(probes),
              ElementsAre(IsFinding(Severity::kWarning,
                                    "Refused: user light (2.0 per second, prefix web/). Heaviest: user heavy "
                                    "(150% busy, 30 MB of memory, prefix jobs/)")));
  probes[0].clients = absl::PermissionDeniedError("etcdserver: permission denied");
  EXPECT_THAT(Examined(probes), ElementsAre(IsFinding(Severity::kNote, "(requests: 7)")));
}

TEST(KvorumctlLoadFindings, TakeNoRefusalByAQuotaForOverload) {
  std::vector<MemberProbe> probes = {Member("a")};
  AddClient(probes[0], "user full", 0.1).set_refused_per_second(2);
  probes[0].metrics.emplace("kvorum_requests_refused_total 0\n");
  EXPECT_THAT(Examined(probes), IsEmpty());
  probes[0].metrics.emplace("kvorum_requests_refused_total 7\n");  // long ago
  const Problem full{Code::kPrefixFull, Severity::kWarning, MemberId(0), "a prefix is full", ""};
  EXPECT_THAT(Examined(probes, {full}), ElementsAre(IsFinding(Severity::kWarning, "a prefix is full")));
}

TEST(KvorumctlLoadFindings, NameTheWritersWhenTheQuotaFills) {
  std::vector<MemberProbe> probes = {Member("a"), Member("b")};
  AddClient(probes[0], "user busy", 1).set_total_written_bytes(500'000);
  for (MemberProbe& probe : probes)
    AddClient(probe, "user gone", 0, "logs/").set_total_written_bytes(400'000);
  EXPECT_THAT(Examined(probes), IsEmpty());
  const auto names_writers =
      ElementsAre(::testing::_, IsFinding(Severity::kNote, "user gone (800 kB), user busy (500 kB)"));
  for (const Code code : {Code::kNoSpaceAlarm, Code::kDatabaseFull})
    EXPECT_THAT(Examined(probes, {{.code = code, .severity = Severity::kWarning}}), names_writers);
}

}  // namespace
}  // namespace kvorum::ctl
