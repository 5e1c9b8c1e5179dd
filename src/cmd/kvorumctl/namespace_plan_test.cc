#include "cmd/kvorumctl/namespace_plan.h"

#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

class NamespacePlanTest : public ::testing::Test {
 protected:
  static std::string Object(std::string_view uid, std::string_view metadata = "",
                            std::string_view spec = "") {
    return fmt::format(R"({{"metadata":{{"uid":"{}"{}}},"spec":{{{}}}}})", uid, metadata, spec);
  }
  static std::unique_ptr<KeyValue> Pair(const std::string& key, const std::string& value, int64_t created) {
    return std::make_unique<KeyValue>(
        KeyValue{.key = "/registry/" + key, .value = value, .create_revision = created});
  }
  void Deleted(const std::string& key, const std::string& value, int64_t created) {
    keys_.push_back({.now = nullptr, .then = Pair(key, value, created)});
  }
  /// The keys to write without the root, or the error.
  std::vector<std::string> Arranged() {
    if (const absl::Status status = plan_.Arrange(keys_); !status.ok())
      return {std::string(status.message())};
    std::vector<std::string> names;
    names.reserve(keys_.size());
    for (const client::KeyVersions& versions : keys_)
      names.push_back(versions.key().substr(KubernetesKeys::kDefaultRoot.size()));
    return names;
  }
  static auto IsRefusal(const std::string& text) {
    return ::testing::ElementsAre(::testing::HasSubstr(text));
  }

  std::vector<client::KeyVersions> keys_;
  KeySelection selection_;
  std::vector<std::string> notes_;
  NamespacePlan plan_{
      {.layout = KubernetesKeys(),
       .name = "shop",
       .selection = &selection_,
       .on_left_out = [this](const std::string& key,
                             std::string_view why) { notes_.push_back(fmt::format("~ {}: {}", key, why)); },
       .on_unchecked = [this](const std::string& key, std::string_view) { notes_.push_back("? " + key); }}};
};

TEST_F(NamespacePlanTest, WritesTheNamespaceAndThenOwnersBeforeTheirDependents) {
  Deleted("configmaps/shop/adopted", Object("c", R"(,"ownerReferences":[{"uid":"r"},{"uid":"gone"}])"), 3);
  Deleted("deployments/shop/web", Object("d", R"(,"ownerReferences":[{"uid":"c"}])"), 5);
  Deleted("namespaces/shop", Object("n"), 9);
  Deleted("replicasets/shop/web", Object("r", R"(,"ownerReferences":[{"uid":"d"}])"), 5);
  Deleted("secrets/shop/early", "encrypted", 2);
  Deleted("secrets/shop/late", "encrypted", 7);
  EXPECT_THAT(Arranged(),
              ::testing::ElementsAre("namespaces/shop", "secrets/shop/early", "deployments/shop/web",
                                     "replicasets/shop/web", "configmaps/shop/adopted", "secrets/shop/late"));
}

TEST_F(NamespacePlanTest, NamesWhatStaysOutOrCannotBeChecked) {
  ASSERT_TRUE(selection_.AddPattern("/registry/pods/shop/wanted").ok());
  plan_.AddCurrentService(
      "other", Object("o", "", R"("clusterIPs":["10.0.0.1","fd00::1"],"ports":[{"nodePort":30001}])"), true);
  plan_.AddCurrentService("headless", Object("h", "", R"("clusterIP":"None")"), true);
  plan_.AddCurrentDefinition("widgets.example.com");
  Deleted("namespaces/shop", Object("n"), 2);
  for (const char* key :
       {"pods/shop/a", "pods/shop/wanted", "example.com/widgets/shop/a", "example.com/gadgets/shop/a"})
    Deleted(key, Object(key), 3);
  Deleted("services/specs/shop/address", Object("a", "", R"("clusterIPs":["fd00::1"])"), 4);
  Deleted("services/specs/shop/port", Object("p", "", R"("healthCheckNodePort":30001)"), 5);
  Deleted("services/specs/shop/headless", Object("l", "", R"("clusterIP":"None")"), 6);
  Deleted("services/specs/shop/encrypted", "k8s:enc:", 7);
  EXPECT_THAT(Arranged(),
              ::testing::ElementsAre("namespaces/shop", "pods/shop/wanted", "example.com/widgets/shop/a",
                                     "example.com/gadgets/shop/a", "services/specs/shop/headless",
                                     "services/specs/shop/encrypted"));
  EXPECT_THAT(notes_, ::testing::ElementsAre(::testing::HasSubstr("no controller"),
                                             "? /registry/example.com/gadgets/shop/a",
                                             ::testing::HasSubstr("address fd00::1 now belongs to other"),
                                             ::testing::HasSubstr("node port 30001 now belongs to other"),
                                             "? /registry/services/specs/shop/encrypted"));
}

TEST_F(NamespacePlanTest, AcceptsOnlyANamespaceThatIsGoneOrPartlyRestored) {
  const std::string terminating = Object("n", R"(,"deletionTimestamp":"2026-05-01T10:30:00Z")");
  EXPECT_THAT(Arranged(), IsRefusal("did not exist"));
  Deleted("namespaces/shop", terminating, 2);
  EXPECT_THAT(Arranged(), IsRefusal("already being deleted"));
  keys_[0].then->value = Object("n");
  keys_.push_back(
      {.now = Pair("secrets/shop/changed", "new", 21), .then = Pair("secrets/shop/changed", "old", 3)});
  keys_.push_back({.now = Pair("secrets/shop/new", "new", 22), .then = nullptr});
  Deleted("secrets/shop/missing", "old", 4);
  EXPECT_THAT(Arranged(), IsRefusal("not fully gone"));
  keys_[0].now = Pair("namespaces/shop", Object("n"), 2);
  EXPECT_THAT(Arranged(), IsRefusal("still exists"));
  keys_[0].now = Pair("namespaces/shop", terminating, 2);
  EXPECT_THAT(Arranged(), IsRefusal("still being deleted"));
  keys_[0].now = Pair("namespaces/shop", Object("another"), 20);
  EXPECT_THAT(Arranged(), IsRefusal("created again"));
  keys_[0].now = Pair("namespaces/shop", Object("n"), 20);
  EXPECT_THAT(Arranged(), ::testing::ElementsAre("secrets/shop/missing"));
}

}  // namespace
}  // namespace kvorum::ctl
