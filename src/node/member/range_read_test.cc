#include "store/reads/range_read.h"

#include "gtest/gtest.h"
#include "node/member/testing/fake_member.h"
#include "store/reads/testing/manual_threads.h"

namespace kvorum::member {
namespace {

class RangeReadTest : public ::testing::Test {
 protected:
  RangeReadTest() {
    member_.options_value.read_limits = {.inline_records = 1, .piece_records = 1};
    member_.Put({{"a", "1"}, {"b", "1"}, {"c", "1"}});
  }
  /// Reads all keys. `meanwhile` happens after the first piece.
  absl::StatusOr<reads::RangeAnswer> ReadAll(int64_t revision, absl::FunctionRef<void()> meanwhile) {
    reads::RangeRead read =
        member_.reads().Open({}).Range({.key = "a", .range_end = "z", .revision = revision}).value();
    EXPECT_FALSE(read.TryNow());
    absl::StatusOr<reads::RangeAnswer> answer;
    std::move(read).Finish({.home = &threads_, .bulk = &threads_}, cancelled_,
                           [&answer](absl::StatusOr<reads::RangeAnswer> got) { answer = std::move(got); });
    meanwhile();
    threads_.Run();
    return answer;
  }
  void Overtake() {
    member_.Put({{"d", "1"}});
    member_.Compact(3);
  }

  testing::FakeMember member_;
  reads::ManualThreads threads_;
  const std::shared_ptr<std::atomic<bool>> cancelled_ = std::make_shared<std::atomic<bool>>(false);
};

TEST_F(RangeReadTest, AllPiecesAreOfOneRevision) {
  const auto answer = ReadAll(0, [this] { member_.Put({{"d", "1"}}); });
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->revision, 2);
  EXPECT_EQ(answer->count, 3);
}

TEST_F(RangeReadTest, ACompactionMakesAReadOfTheNewestRevisionStartAgain) {
  const auto answer = ReadAll(0, [this] { Overtake(); });
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->revision, 3);
  EXPECT_EQ(answer->count, 4);
}

TEST_F(RangeReadTest, ACompactionEndsAReadOfAnOlderOne) {
  EXPECT_TRUE(mvcc::IsCompacted(ReadAll(2, [this] { Overtake(); }).status()));
}

TEST_F(RangeReadTest, ACallerWhoLeavesGetsNoPartialAnswer) {
  EXPECT_TRUE(absl::IsCancelled(ReadAll(0, [this] { cancelled_->store(true); }).status()));
}

}  // namespace
}  // namespace kvorum::member
