#include "operations/archive/moments.h"

#include <gtest/gtest.h>

#include "base/testing/fault_env.h"

namespace kvorum::archive {
namespace {

class MomentsTest : public ::testing::Test {
 protected:
  testing::FaultEnv env_;
};

TEST_F(MomentsTest, KnowsWhenRevisionsWereMade) {
  Moments moments(&env_, "moments", &NullLogger());
  moments.Add(5, 2, 100);
  moments.Add(6, 3, 100);
  moments.Add(9, 7, 102);
  EXPECT_EQ(moments.OfRevision(1), std::nullopt);
  EXPECT_EQ(moments.OfRevision(6)->unix_ms, 100'000);
  EXPECT_EQ(moments.OfRevision(7)->unix_ms, 102'000);
  EXPECT_FALSE(moments.RevisionAt(99, 200).ok());
  EXPECT_EQ(*moments.RevisionAt(101, 200), 6);
  EXPECT_EQ(*moments.RevisionAt(102, 200), INT64_MAX);  // and all that follows
}

TEST_F(MomentsTest, IsThereAfterARestartButForADamagedEnd) {
  {
    Moments moments(&env_, "moments", &NullLogger());
    for (int64_t i = 1; i <= 10; ++i)
      moments.Add(static_cast<uint64_t>(i), i, 10 * i, i % 2 == 0 ? "alice" : "bob");
    moments.Save();
    moments.Add(11, 11, 200);
    moments.Save();
  }
  std::string content = *env_.ReadFile("moments");
  const auto file = *static_cast<Env&>(env_).OpenForWriting("moments", Env::Create::kTruncate);
  content[content.size() - 1] ^= 1;
  ASSERT_TRUE(file->Append(content).ok());
  Moments moments(&env_, "moments", &NullLogger());
  EXPECT_EQ(moments.OfRevision(10)->user, "alice");
  EXPECT_EQ(moments.OfRevision(11)->unix_ms, 100'000) << "the damaged note is gone";
  moments.Add(12, 12, 300);
  moments.Save();
  Moments again(&env_, "moments", &NullLogger());
  EXPECT_EQ(again.OfRevision(12)->unix_ms, 300'000);
}

TEST_F(MomentsTest, TakesNoMoreThanItsRoom) {
  Moments moments(&env_, "moments", &NullLogger());
  const int64_t many = 3 * static_cast<int64_t>(Moments::kMaxNotes);
  for (int64_t i = 1; i <= many; ++i) moments.Add(static_cast<uint64_t>(i), i, i);
  moments.Save();
  EXPECT_LT(env_.ReadFile("moments")->size(), Moments::kMaxNotes * 32);
  EXPECT_EQ(moments.OfRevision(many)->unix_ms, many * 1000);
  const int64_t old = moments.OfRevision(many / 4)->unix_ms / 1000;
  EXPECT_LE(old, many / 4);
  EXPECT_GT(old, many / 4 - 64) << "coarser, not gone";
}

}  // namespace
}  // namespace kvorum::archive
