#include "cmd/kvorumctl/key_selection.h"

#include <set>

#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"
#include "store/quotas/matcher.h"

namespace kvorum::ctl {
namespace {

using KeySet = std::set<std::string>;

/// Reads the keys as a rollback does: within the ranges, and only where Seek leads.
KeySet Selected(KeySelection& selection, const KeySet& keys) {
  KeySet selected;
  for (const KeyRange& range : selection.Ranges()) {
    const auto is_inside = [&range](const std::string& key) {
      return range.end() == std::string(1, '\0') || key < range.end();
    };
    for (auto at = keys.lower_bound(range.begin()); at != keys.end() && is_inside(*at);) {
      const std::optional<std::string> next = selection.Seek(*at);
      if (!next) break;
      EXPECT_GE(*next, *at);
      if (*next != *at) {
        at = keys.lower_bound(*next);
        continue;
      }
      EXPECT_TRUE(selected.insert(*at++).second) << "the ranges overlap";
    }
  }
  return selected;
}

std::string RandomPath(const std::vector<std::string>& segments) {
  const auto count = *rc::gen::inRange<size_t>(1, 5);
  return absl::StrJoin(*rc::gen::container<std::vector<std::string>>(count, rc::gen::elementOf(segments)),
                       "/");
}

/// Adds up to two valid patterns with `add`.
quotas::Matcher RandomPatterns(KeySelection& selection,
                               absl::Status (KeySelection::*add)(const std::string&)) {
  std::vector<quotas::Rule> rules;
  for (const std::string& pattern :
       KeySet{RandomPath({"", "a", "b", "*"}), RandomPath({"", "a", "ab", "*"})}) {
    if ((selection.*add)(pattern).ok()) rules.push_back({.pattern = pattern, .keys = 1});
  }
  return quotas::Matcher(std::move(rules));
}

RC_GTEST_PROP(KeySelectionProperty, PatternsCoverTheSameKeysAsInAQuota, ()) {
  KeySelection selection;
  const quotas::Matcher included = RandomPatterns(selection, &KeySelection::AddPattern);
  const quotas::Matcher excluded = RandomPatterns(selection, &KeySelection::Exclude);
  KeySet keys;
  KeySet expected;
  for (int i = 0; i < 200; ++i) {
    const std::string key = RandomPath({"", "a", "ab", "a-", "b", "*", "\xff"});
    if (key.empty()) continue;
    keys.insert(key);
    if (included.Find(key).rule != nullptr && excluded.Find(key).rule == nullptr) expected.insert(key);
  }
  RC_ASSERT(Selected(selection, keys) == expected);
}

TEST(KeySelection, APrefixIsLiteral) {
  KeySelection selection;
  selection.AddPrefix("a/*/");
  EXPECT_THAT(Selected(selection, {"a/b/c"}), ::testing::IsEmpty());
  EXPECT_THAT(selection.Unmatched(), ::testing::ElementsAre("a/*/"));
  EXPECT_THAT(Selected(selection, {"a/*/c", "a/b/c"}), ::testing::ElementsAre("a/*/c"));
  EXPECT_THAT(selection.Unmatched(), ::testing::IsEmpty());
}

TEST(KeySelection, ANamespaceFollowsTheLayoutOfTheApiServer) {
  for (const std::string name : {"applications", "specs", "shop"}) {
    const KeySet own = {"/registry/namespaces/" + name, "/registry/secrets/" + name + "/a",
                        "/registry/secrets/" + name + "/b", "/registry/services/specs/" + name + "/web",
                        "/registry/argoproj.io/applications/" + name + "/a"};
    KeySet keys = {"/other/secrets/" + name + "/a",
                   "/registry/argoproj.io/applications/default/" + name,
                   "/registry/example.com/clusterwidgets/" + name,
                   "/registry/clusterroles/" + name,
                   "/registry/health",
                   "/registry/namespaces/" + name + "-staging",
                   "/registry/secrets/" + name + "-staging/a",
                   "/registry/secrets/" + name + "/a/b",
                   "/registry/secrets/default/" + name,
                   "/registry/services/specs/default/web",
                   "compact_rev_key"};
    keys.insert(own.begin(), own.end());
    KeySelection selection;
    selection.SetNamespace(KubernetesKeys(), name);
    EXPECT_EQ(Selected(selection, keys), own);
  }
}

}  // namespace
}  // namespace kvorum::ctl
