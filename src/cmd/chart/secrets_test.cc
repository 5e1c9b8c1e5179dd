#include "cmd/chart/secrets.h"

#include <utility>

#include "gtest/gtest.h"

namespace kvorum::chart {
namespace {

/// A fake Kubernetes in which the secrets of CA 1 exist and one member is running.
class ChartSecretsTest : public ::testing::Test, public Kubernetes {
 protected:
  void SetUp() override {
    ASSERT_EQ(Reconcile({}), absl::OkStatus());
    running_ = {"member"};
  }

  absl::StatusOr<KubernetesSecret> ReadSecret(const std::string& name) override {
    return secrets_.contains(name) ? secrets_[name] : KubernetesSecret{.name = name};
  }
  absl::Status WriteSecret(const KubernetesSecret& secret, const boost::json::object&) override {
    (secrets_[secret.name] = secret).version = "1";
    return absl::OkStatus();
  }
  absl::Status DeleteSecret(const KubernetesSecret&) override { return absl::InternalError("unexpected"); }
  absl::StatusOr<std::vector<std::string>> RunningMembers(const std::string&) override { return running_; }
  absl::Status CheckPodTls(const std::string&, std::string_view, const std::string&, const http::PemPair&,
                           const std::string&) override {
    return handshake_;
  }

  absl::Status Reconcile(std::vector<std::string> numbers) {
    written_.clear();
    return ReconcileSecrets({.name = "k",
                             .members_domain = "k-members",
                             .has_root_password = true,
                             .server_hosts = {"k-members", "::1"},
                             .ca_numbers = std::move(numbers),
                             .days = 10,
                             .on_written = [this](const std::string& name) { written_ += name + " "; }},
                            *this);
  }
  std::string TrustedCas() { return secrets_["k-tls"].Annotation("kvorum/authorities"); }

  std::map<std::string, KubernetesSecret> secrets_;
  std::vector<std::string> running_;
  absl::Status handshake_;
  std::string written_;
};

TEST_F(ChartSecretsTest, WritesOnlyWhatIsMissingOrDue) {
  EXPECT_EQ(written_, "k-root k-authority-1 k-server k-tls ");
  EXPECT_EQ(Reconcile({}), absl::OkStatus());
  EXPECT_EQ(written_, "");
  secrets_["k-server"].annotations["kvorum/day"] = "1";
  EXPECT_EQ(Reconcile({}), absl::OkStatus());
  EXPECT_EQ(written_, "k-server ");
}

TEST_F(ChartSecretsTest, RotatesInStepsThatClientsAndMembersAccept) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Reconcile({"2"})));
  handshake_ = absl::UnavailableError("unknown CA");
  EXPECT_EQ(Reconcile({"1", "2"}), absl::OkStatus());
  EXPECT_TRUE(absl::IsUnavailable(Reconcile({"2"})));
  EXPECT_EQ(TrustedCas(), "1,2");
  handshake_ = absl::OkStatus();
  EXPECT_TRUE(absl::IsUnavailable(Reconcile({"2"})));
  EXPECT_EQ(TrustedCas(), "2,1");
  EXPECT_EQ(Reconcile({"2"}), absl::OkStatus());
  EXPECT_EQ(secrets_["k-tls"].Data("ca.crt"), secrets_["k-authority-2"].Data("server.crt"));
  EXPECT_TRUE(absl::IsFailedPrecondition(Reconcile({"2", "1"})));
}

TEST_F(ChartSecretsTest, LostSecretsDoNotCutRunningMembersOff) {
  secrets_.erase("k-authority-1");
  secrets_["k-server"].annotations["kvorum/day"] = "1";
  EXPECT_TRUE(absl::IsFailedPrecondition(Reconcile({})));
  EXPECT_EQ(written_, "");
  secrets_.clear();
  EXPECT_TRUE(absl::IsUnavailable(Reconcile({})));
  EXPECT_EQ(written_, "k-root ");
}

}  // namespace
}  // namespace kvorum::chart
