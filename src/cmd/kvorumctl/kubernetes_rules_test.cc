#include "cmd/kvorumctl/kubernetes_rules.h"

#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

/// A cluster with another --etcd-prefix than the default.
class KubernetesRulesTest : public ::testing::Test, private KubernetesRules::Store {
 protected:
  static constexpr std::string_view kRoot = "/clusters/a/";
  static constexpr std::string_view kDefinition =
      "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com";

  /// The object's UID is its name. `owner` is a name too.
  static KeyValue Pair(std::string_view key, std::string_view owner = "", std::string_view spec = "",
                       std::string_view metadata = "") {
    const std::string_view first = key.substr(0, key.find('/'));
    const std::string owners =
        owner.empty() ? "" : fmt::format(R"({{"uid":"{0}","name":"{0}","kind":"Kind"}})", owner);
    return {
        .key = fmt::format("{}{}", kRoot, key),
        .value = fmt::format(
            R"({{"apiVersion":"{0}v1","metadata":{{"uid":"{1}","name":"{1}","namespace":"{2}","ownerReferences":[{3}]{4}}},"spec":{{{5}}}}})",
            first.contains('.') ? fmt::format("{}/", first) : "", key.substr(key.rfind('/') + 1),
            key.contains("/shop/") || key.contains("/kube-system/") ? "shop" : "", owners, metadata, spec),
        .create_revision = 2,
        .mod_revision = 10};
  }
  static KeyValue Encrypted(std::string_view key, std::string_view encryption_key) {
    return {.key = fmt::format("{}{}", kRoot, key),
            .value = fmt::format("k8s:enc:aescbc:v1:{}:x", encryption_key)};
  }
  void Exists(const KeyValue& pair) { now_[pair.key] = pair; }
  void Existed(const KeyValue& pair) { earlier_[pair.key] = pair; }

  /// Returns the names that are written, in their order.
  std::vector<std::string> Restore(const std::vector<KeyValue>& pairs) {
    notes_.clear();
    keys_.clear();
    for (const KeyValue& pair : pairs)
      keys_.push_back({.now = nullptr, .then = std::make_unique<KeyValue>(pair)});
    rules_.emplace(static_cast<Store*>(this), [this](KubernetesRules::Note note, const std::string&,
                                                     std::string_view text) {
      notes_.push_back(fmt::format("{} {}", std::string_view("~?!")[std::to_underlying(note)], text));
    });
    EXPECT_TRUE(rules_->Arrange(keys_).ok());
    std::vector<std::string> names;
    names.reserve(keys_.size());
    for (const client::KeyVersions& versions : keys_)
      names.push_back(versions.key().substr(versions.key().rfind('/') + 1));
    return names;
  }

  std::vector<client::KeyVersions> keys_;
  std::optional<KubernetesRules> rules_;
  std::vector<std::string> notes_;

 private:
  absl::StatusOr<std::optional<KeyValue>> Get(const std::string& key, int64_t revision) override {
    const auto& pairs = revision == 0 ? now_ : earlier_;
    return pairs.contains(key) ? std::optional(pairs.at(key)) : std::nullopt;
  }
  absl::Status Scan(const std::string& prefix, bool /*keys_only*/,
                    absl::FunctionRef<bool(const std::string&, const std::string&)> visit) override {
    for (const auto& [key, pair] : now_) {
      if (key.starts_with(prefix) && !visit(key, pair.value)) break;
    }
    return absl::OkStatus();
  }
  absl::StatusOr<int64_t> LastChange(const std::string& /*key*/) override { return 20; }

  std::map<std::string, KeyValue> now_;
  std::map<std::string, KeyValue> earlier_;
};

TEST_F(KubernetesRulesTest, WritesTheNamespaceAndThenOwnersBeforeTheirDependents) {
  EXPECT_THAT(Restore({Pair("configmaps/shop/adopted", "web"), Pair("deployments/shop/web"),
                       Pair("namespaces/shop")}),
              ElementsAre("shop", "web", "adopted"));
  EXPECT_THAT(notes_, ElementsAre());
}

TEST_F(KubernetesRulesTest, RestoresTheLastVersionThatWasNotBeingDeleted) {
  const KeyValue marked = Pair("secrets/shop/a", "", "", R"(,"deletionTimestamp":"2026-05-01T10:30:00Z")");
  Restore({marked});
  EXPECT_THAT(notes_, ElementsAre(HasSubstr("! it was being deleted")));
  Existed(Pair("secrets/shop/a"));
  Restore({marked});
  EXPECT_EQ(keys_[0].then->value, Pair("secrets/shop/a").value);
}

TEST_F(KubernetesRulesTest, RefusesAnObjectWithoutItsOwner) {
  Restore({Pair("namespaces/shop", "team")});
  EXPECT_THAT(notes_, ElementsAre(HasSubstr("! its owner, the Kind team, is gone")));
  Exists(Pair("example.com/tenants/team"));
  Restore({Pair("namespaces/shop", "team")});
  EXPECT_THAT(notes_, ElementsAre());
}

TEST_F(KubernetesRulesTest, RefusesAnObjectWithoutItsDefinitionOrVersion) {
  const KeyValue widget = Pair("example.com/widgets/shop/w");
  Restore({widget});
  EXPECT_THAT(notes_, ElementsAre(HasSubstr("! its definition widgets.example.com is gone")));
  Exists(Pair(kDefinition, "", R"("versions":[{"name":"v2"}])"));
  Restore({widget});
  EXPECT_THAT(notes_, ElementsAre(HasSubstr("no longer has the version v1")));
  Restore({widget, Pair(kDefinition, "", R"("versions":[{"name":"v1"}])")});
  EXPECT_THAT(notes_, ElementsAre());
}

TEST_F(KubernetesRulesTest, RefusesARetiredEncryptionKey) {
  Exists(Encrypted("secrets/other/a", "february"));
  Restore({Encrypted("secrets/shop/a", "february"), Encrypted("secrets/shop/b", "january")});
  EXPECT_THAT(notes_,
              ElementsAre(HasSubstr("? the owners of 1"), HasSubstr("! the key k8s:enc:aescbc:v1:january:")));
}

TEST_F(KubernetesRulesTest, AChainOfThreeNeedsARestartOfTheControllerManager) {
  const std::vector chain = {Pair("jobs/shop/a"), Pair("jobs/shop/b", "a"), Pair("jobs/shop/c", "b")};
  const auto lease = [](std::string_view holder) {
    return Pair("leases/kube-system/kube-controller-manager", "",
                fmt::format(R"("holderIdentity":"{}")", holder));
  };
  Restore(chain);
  EXPECT_THAT(notes_, ElementsAre(HasSubstr("? whether the controller manager was restarted")));
  Existed(lease("first"));
  Exists(lease("first"));
  Restore(chain);
  EXPECT_THAT(notes_, ElementsAre(HasSubstr("! restart the controller manager")));
  Exists(lease("second"));
  Restore(chain);
  EXPECT_THAT(notes_, ElementsAre());
}

TEST_F(KubernetesRulesTest, AServiceStaysOutIfItsAddressOrPortIsTaken) {
  Exists(Pair("services/specs/shop/other", "", R"("clusterIPs":["fd00::1"],"ports":[{"nodePort":30001}])"));
  Exists(Pair("services/specs/shop/none", "", R"("clusterIP":"None")"));
  EXPECT_THAT(Restore({Pair("services/specs/shop/address", "", R"("clusterIPs":["fd00::1"])"),
                       Pair("services/specs/shop/port", "", R"("healthCheckNodePort":30001)"),
                       Pair("services/specs/shop/headless", "", R"("clusterIP":"None")")}),
              ElementsAre("headless"));
  EXPECT_THAT(notes_, ElementsAre(HasSubstr("~ its address fd00::1 now belongs"),
                                  HasSubstr("~ its node port 30001")));
}

TEST_F(KubernetesRulesTest, NamesWhatWasDeletedAgain) {
  Restore({Pair("secrets/shop/gone"), Pair("secrets/shop/kept")});
  Exists(Pair("secrets/shop/kept"));
  EXPECT_THAT(rules_->FindDeletedAgain().value(), ElementsAre(HasSubstr("gone")));
}

}  // namespace
}  // namespace kvorum::ctl
