#include "store/auth/simple_tokens.h"

#include "gtest/gtest.h"

namespace kvorum::auth {
namespace {

using std::chrono::seconds;

class HandClock final : public Clock {
 public:
  MonotonicTime Now() const override { return now; }
  WallTime WallNow() const override { return {}; }
  MonotonicTime now{};
};

TEST(AuthSimpleTokens, LiveAsLongAsTheyAreUsed) {
  HandClock clock;
  SimpleTokens tokens(&clock, seconds(10));
  tokens.Assign("x.1", "joe");
  clock.now += seconds(9);
  EXPECT_EQ(tokens.Find("x.1"), "joe");
  clock.now += seconds(9);
  EXPECT_EQ(tokens.Find("x.1"), "joe");
  clock.now += seconds(10);
  EXPECT_EQ(tokens.Find("x.1"), std::nullopt);
  EXPECT_EQ(tokens.Find("x.2"), std::nullopt);
}

TEST(AuthSimpleTokens, AreForgottenWhenTheirTimeIsOver) {
  HandClock clock;
  SimpleTokens tokens(&clock, seconds(10));
  tokens.Assign("used", "joe");
  for (int i = 0; i < 1000; ++i) {
    clock.now += seconds(1);
    tokens.Assign(std::to_string(i), "joe");
    EXPECT_TRUE(tokens.Find("used"));
  }
  EXPECT_LE(tokens.size(), 12u);
}

TEST(AuthSimpleTokens, AreAlsoFoundInTheFormOfOldReleases) {
  HandClock clock;
  SimpleTokens tokens(&clock, seconds(10));
  tokens.Assign("x.9", "joe");
  EXPECT_EQ(tokens.Find("x.10"), "joe");
  for (const char* other :
       {"x.8", "x.11", "x.010", "x.+10", "x.10x", "x.0", "x.", "x", "y.10", ".10", "10", ""})
    EXPECT_EQ(tokens.Find(other), std::nullopt) << other;
  tokens.ForgetUser("joe");
  EXPECT_EQ(tokens.Find("x.10"), std::nullopt);
}

TEST(AuthSimpleTokens, EndWithTheirUser) {
  HandClock clock;
  SimpleTokens tokens(&clock, seconds(10));
  tokens.Assign("a", "joe");
  tokens.Assign("b", "ann");
  tokens.ForgetUser("joe");
  EXPECT_FALSE(tokens.Find("a"));
  EXPECT_TRUE(tokens.Find("b"));
  tokens.Clear();
  EXPECT_EQ(tokens.size(), 0u);
}

}  // namespace
}  // namespace kvorum::auth
