#include "cmd/kvorumctl/key_counts.h"

#include <string>

#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"

namespace kvorum::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::Pair;

RC_GTEST_PROP(NameCountsProperty, StayBoundedAndKeepTheFrequentNames, ()) {
  constexpr size_t kNames = 20;
  NameCounts counts(kNames * (NameCounts::kBytesPerName + 4));
  NameCounts::Counts exact;
  const auto additions = *rc::gen::inRange<uint64_t>(1, 2000);
  for (uint64_t i = 0; i < additions; ++i) {
    const std::string name = fmt::format("{:04}", *rc::gen::inRange(0, *rc::gen::element(2, 30, 9999)));
    counts.Add(name);
    ++exact[name];
    RC_ASSERT(counts.counts().size() <= kNames);
  }
  for (const auto& [name, count] : exact) {
    const uint64_t counted = counts.counts().contains(name) ? counts.counts().at(name) : 0;
    RC_ASSERT(counted <= count);
    RC_ASSERT(count - counted <= 2 * additions / kNames);
  }
}

TEST(NameCounts, ForgetANameThatExceedsTheMemory) {
  NameCounts counts(1000);
  for (int i = 0; i < 5; ++i) counts.Add("hot");
  counts.Add(std::string(2000, 'k'));
  EXPECT_THAT(counts.Highest(10), ElementsAre(Pair("hot", 4)));
}

TEST(PrefixCounts, GoAsDeepAsTheKeysAreConcentrated) {
  PrefixCounts counts;
  for (int i = 0; i < 60; ++i) counts.Add(fmt::format("/cluster/registry/pods/namespace{}/pod", i));
  for (int i = 0; i < 30; ++i) counts.Add("/cluster/registry/configmaps/team/hot");
  for (const char* key : {"/cluster/registry/a/b", "/cluster/registry/c/d", "/cluster/registry/health",
                          "jobs/1/a", "jobs/2/a", "greeting"})
    counts.Add(key);
  EXPECT_THAT(counts.Highest(10),
              ElementsAre(Pair("/cluster/registry/pods/", 60), Pair("/cluster/registry/configmaps/team/", 30),
                          Pair("/cluster/registry/", 3), Pair("jobs/", 2), Pair("greeting", 1)));
  EXPECT_THAT(counts.Highest(1), ElementsAre(Pair("/cluster/registry/pods/", 60)));
}

}  // namespace
}  // namespace kvorum::ctl
