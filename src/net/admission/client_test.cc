#include "net/admission/client.h"

#include <gtest/gtest.h>

#include <vector>

#include "base/random.h"
#include "base/testing/manual_executor.h"

namespace kvorum::admission {
namespace {

constexpr int64_t kLimitBytes = 80 << 20;

class AdmissionTest : public ::testing::Test {
 protected:
  std::shared_ptr<Client> Connect(std::string_view certificate) {
    return admission_->NewClient("10.0.0.1:4711", certificate);
  }
  /// The clients take memory in random order and steps, until none is given any more.
  static void Fill(const std::vector<std::shared_ptr<Client>>& clients, Random& random) {
    std::vector<size_t> held(clients.size());
    for (size_t refused = 0; refused < 20 * clients.size();) {
      const size_t chosen = random.Below(clients.size());
      const size_t bytes = 1 + random.Below(64 << 10);
      if (!clients[chosen]->Fits(bytes)) {
        ++refused;
        continue;
      }
      clients[chosen]->SetHeld(held[chosen] += bytes);
    }
  }

  testing::ManualClock clock_;
  const std::shared_ptr<Admission> admission_ =
      std::make_shared<Admission>(Options{.memory_bytes = kLimitBytes, .clock = &clock_});
};

TEST_F(AdmissionTest, GreedyClientsStayWithinTheLimitAndLeaveRoom) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    std::vector<std::shared_ptr<Client>> greedy(1 + random.Below(60));
    const uint64_t accounts = 1 + random.Below(5);
    for (auto& client : greedy) client = Connect("greedy" + std::to_string(random.Below(accounts)));
    Fill(greedy, random);
    EXPECT_GT(admission_->held_bytes(), kLimitBytes / 2) << seed;
    EXPECT_LT(admission_->held_bytes(), kLimitBytes) << seed;
    EXPECT_TRUE(Connect("other")->Fits(1 << 20)) << seed;
    EXPECT_TRUE(Connect("greedy0")->Fits(Client::kFreeBytes)) << seed;
    for (const auto& client : greedy) client->Close();
    EXPECT_EQ(admission_->held_bytes(), 0);
  }
}

TEST_F(AdmissionTest, ASingleRequestMayExceedTheLimitButNotASecondOne) {
  const auto first = Connect("");
  ASSERT_TRUE(first->Fits(3 * kLimitBytes));
  first->SetHeld(3 * kLimitBytes);
  EXPECT_TRUE(first->overdrawn());
  EXPECT_FALSE(first->Fits(kLimitBytes / 2));
  EXPECT_FALSE(Connect("other")->Fits(kLimitBytes / 4));
  EXPECT_TRUE(Connect("other")->Fits(2 << 20));
}

TEST_F(AdmissionTest, AccountsAreUsersThenCertificatesThenAddresses) {
  const auto by_address = admission_->NewClient("[::1]:4711", "");
  const auto by_certificate = Connect("apiserver");
  const auto proxy = Connect("proxy");
  proxy->SetHeld(1 << 20);
  EXPECT_EQ(&proxy->As("alice"), proxy.get());
  EXPECT_NE(proxy->As("bob").owner().account, proxy->As("alice").owner().account);
  std::vector<std::string> names;
  const Admission::Report report = admission_->Read();
  for (const auto& [name, account] : report.accounts) names.push_back(name);
  EXPECT_EQ(names,
            (std::vector<std::string>{"address ::1", "certificate apiserver", "user alice", "user bob"}));
  EXPECT_EQ(report.accounts.at("user alice")->held_bytes, 1 << 20);
}

TEST_F(AdmissionTest, TheNumberOfAccountsIsBounded) {
  std::vector<std::shared_ptr<Client>> clients(Admission::kMaxAccounts + 100);
  for (size_t i = 0; i < clients.size(); ++i) clients[i] = Connect(std::to_string(i));
  EXPECT_EQ(admission_->Read().accounts.size(), Admission::kMaxAccounts + 1);
  clients.clear();
  EXPECT_TRUE(admission_->Read().accounts.empty());
}

TEST_F(AdmissionTest, AGaugeCountsTheRequestsThatWait) {
  metrics::Registry registry;
  testing::ManualExecutor executor(&clock_);
  Admission admission({.write_window = 1, .clock = &clock_, .metrics = &registry});
  const Turnstile::Ticket first = admission.writes().Charge(1, clock_.Now());
  const Turnstile::Place second = admission.writes().Wait({}, 1, executor, [](Turnstile::Ticket) {});
  EXPECT_NE(registry.Text().find("\nkvorum_requests_waiting 1\n"), std::string::npos);
}

TEST_F(AdmissionTest, SamplingLosesNoUsage) {
  const auto client = Connect("apiserver");
  for (int i = 0; i < 1001; ++i) {
    client->Count({.requests = 1, .cost = 3}, clock_.Now(), [] { return "/registry/pods/a"; });
  }
  client->Close();
  const Admission::Report report = admission_->Read();
  EXPECT_EQ(report.clients.rows.at(0).recent.requests, 1001);
  EXPECT_EQ(report.prefixes.rows.at(0).name, "/registry/pods/");
  EXPECT_EQ(report.prefixes.rows.at(0).recent.cost, 3003);
}

}  // namespace
}  // namespace kvorum::admission
