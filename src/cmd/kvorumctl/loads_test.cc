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

Patient Member(const std::string& name,
               absl::StatusOr<kvorumpb::ClientsResponse> report = kvorumpb::ClientsResponse()) {
  Patient patient;
  patient.member.set_name(name);
  patient.endpoint = "http://" + name;
  patient.clients = std::move(report);
  return patient;
}

kvorumpb::Load& AddClient(Patient& patient, const std::string& name, double busy,
                          const std::string& prefix = "") {
  kvorumpb::Load& client = *patient.clients->add_clients();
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

std::vector<Problem> Examined(const std::vector<Patient>& patients, std::vector<Problem> problems = {}) {
  ExamineLoads(patients, problems);
  return problems;
}

TEST(KvorumctlLoads, AddUpOverMembers) {
  std::vector<Patient> patients = {Member("a"), Member("b")};
  AddClient(patients[0], "user local", 0.6);
  AddClient(patients[0], "user spread", 0.25, "minor/").set_connections(1);
  AddClient(patients[1], "user spread", 0.5, "major/").set_connections(2);
  const Loads loads = MergeLoads(patients);
  const std::vector<kvorumpb::Load> heaviest = Heaviest(loads.clients, {Measure::kBusy}, 5);
  ASSERT_THAT(Names(heaviest), ElementsAre("user spread", "user local"));
  EXPECT_EQ(heaviest[0].busy(), 0.75);
  EXPECT_EQ(heaviest[0].connections(), 3);
  EXPECT_EQ(heaviest[0].prefix(), "major/");
  EXPECT_EQ(loads.missing, "");
}

TEST(KvorumctlLoads, SayWhichMembersAreMissing) {
  const absl::Status unknown = absl::UnimplementedError("unknown method");
  std::vector<Patient> patients = {Member("a", unknown), Member("b", unknown), Member("c", unknown),
                                   Member("d", absl::UnknownError(""))};
  patients[2].release = "0.2.0";
  patients[3].error = "connection refused";
  const std::string missing =
      "c (Kvorum 0.2.0 does not report clients); a, b (etcd and proxies do not report clients); "
      "d (unreachable)";
  EXPECT_EQ(LoadsText(MergeLoads(patients), 5), "No list of clients from " + missing + "\n");
  AddClient(patients.emplace_back(Member("e")), "user ann", 1);
  EXPECT_THAT(LoadsText(MergeLoads(patients), 5),
              AllOf(HasSubstr("user ann"), HasSubstr("do not include " + missing)));
}

TEST(KvorumctlLoads, ShowRefusedClientsAndHoldersOfMemory) {
  Patient patient = Member("a");
  AddClient(patient, "busiest", 0.9).set_refused_per_second(1);
  AddClient(patient, "second", 0.5).set_memory_bytes(50'000);
  AddClient(patient, "refused", 0.001).set_refused_per_second(2);
  AddClient(patient, "holder", 0).set_memory_bytes(50'000'000);
  AddClient(patient, "idle", 0).set_memory_bytes(50'000);
  const Loads loads = MergeLoads({&patient, 1});
  EXPECT_THAT(LoadsText(loads, 1), AllOf(HasSubstr("busiest"), HasSubstr("refused"), HasSubstr("holder"),
                                         Not(HasSubstr("second"))));
  EXPECT_THAT(Names(Heaviest(loads.clients, {Measure::kBusy, Measure::kRefused, Measure::kMemory}, 9)),
              ElementsAre("busiest", "second", "refused", "holder"));
}

TEST(KvorumctlLoads, EscapeNames) {
  Patient patient = Member("a");
  AddClient(patient, "user \x1b[2J\n", 1, "\xff/").set_refused_per_second(1);
  const Loads loads = MergeLoads({&patient, 1});
  EXPECT_THAT(LoadsText(loads, 5), HasSubstr(R"(user \x1b[2J\n (\xff/))"));
  EXPECT_THAT(LoadsJson(loads, 5).text(), HasSubstr(R"("prefix_base64":"/y8=")"));
  EXPECT_THAT(Examined({patient}), ElementsAre(IsFinding(Severity::kWarning, R"(user \x1b[2J\n)")));
}

TEST(KvorumctlLoads, NeverRoundARateToZero) {
  EXPECT_EQ(RateText(0), "0");
  EXPECT_EQ(RateText(0.01), "0.1");
  EXPECT_EQ(RateText(1234.4), "1234");
}

TEST(KvorumctlLoadFindings, WarnOnlyOfRefusals) {
  std::vector<Patient> patients = {Member("a")};
  patients[0].metrics.emplace("kvorum_requests_refused_total 7\n");  // long ago
  kvorumpb::Load& heavy = AddClient(patients[0], "user heavy", 1.5, "jobs/");
  kvorumpb::Load& light = AddClient(patients[0], "user light", 0.1, "web/");
  EXPECT_THAT(Examined(patients), IsEmpty());
  light.set_delayed_per_second(20);
  EXPECT_THAT(
      Examined(patients),
      ElementsAre(IsFinding(Severity::kNote, "Heaviest: user heavy (150% busy, 0 B of memory, prefix")));
  light.set_refused_per_second(2);
  heavy.set_memory_bytes(30'000'000);
  EXPECT_THAT(Examined(patients),
              ElementsAre(IsFinding(Severity::kWarning,
                                    "Refused: user light (2.0 per second, prefix web/). Heaviest: user heavy "
                                    "(150% busy, 30 MB of memory, prefix jobs/)")));
  patients[0].clients = absl::PermissionDeniedError("etcdserver: permission denied");
  EXPECT_THAT(Examined(patients), ElementsAre(IsFinding(Severity::kNote, "(requests: 7)")));
}

TEST(KvorumctlLoadFindings, NameTheWritersWhenTheQuotaFills) {
  std::vector<Patient> patients = {Member("a"), Member("b")};
  AddClient(patients[0], "user busy", 1).set_total_written_bytes(500'000);
  for (Patient& patient : patients)
    AddClient(patient, "user gone", 0, "logs/").set_total_written_bytes(400'000);
  EXPECT_THAT(Examined(patients), IsEmpty());
  const auto names_writers = ElementsAre(
      ::testing::_, IsFinding(Severity::kNote, "user gone (800 kB, prefix logs/), user busy (500 kB)"));
  for (const Code code : {Code::kNoSpaceAlarm, Code::kDatabaseFull})
    EXPECT_THAT(Examined(patients, {{.code = code, .severity = Severity::kWarning}}), names_writers);
}

}  // namespace
}  // namespace kvorum::ctl
