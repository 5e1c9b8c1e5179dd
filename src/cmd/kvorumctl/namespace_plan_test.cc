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
  NamespacePlan plan_{{.layout = KubernetesKeys(),
                       .name = "shop",
                       .selection = &selection_,
                       .on_left_out = [this](const std::string& key, std::string_view why) {
                         notes_.push_back(fmt::format("~ {}: {}", key, why));
                       }}};
};

TEST_F(NamespacePlanTest, LeavesOutOnlyWhatAControllerCreatesAgain) {
  const std::string owned = R"(,"ownerReferences":[{"uid":"controller"}])";
  ASSERT_TRUE(selection_.AddPattern("/registry/pods/shop/wanted").ok());
  Deleted("namespaces/shop", Object("n"), 2);
  Deleted("pods/shop/bare", Object("b"), 3);
  Deleted("pods/shop/owned", Object("p", owned), 3);
  Deleted("pods/shop/wanted", Object("w", owned), 3);
  Deleted("persistentvolumeclaims/shop/scratch", Object("c", R"(,"ownerReferences":[{"uid":"p"}])"), 3);
  Deleted("endpointslices/shop/own", Object("s"), 3);
  Deleted("services/specs/shop/web", Object("v", R"(,"name":"web")", R"("selector":{"app":"web"})"), 4);
  for (const std::string name : {"db", "web"})
    Deleted("services/endpoints/shop/" + name, Object(name, fmt::format(R"(,"name":"{}")", name)), 4);
  EXPECT_THAT(Arranged(), ::testing::ElementsAre("namespaces/shop", "pods/shop/bare", "pods/shop/wanted",
                                                 "endpointslices/shop/own", "services/specs/shop/web",
                                                 "services/endpoints/shop/db"));
  EXPECT_THAT(notes_, ::testing::ElementsAre(::testing::HasSubstr("owned: its controller"),
                                             ::testing::HasSubstr("web: its controller"),
                                             ::testing::HasSubstr("scratch: its owner is left out")));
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
