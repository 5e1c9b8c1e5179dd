#include "reads/range_read.h"

#include "base/testing/manual_executor.h"
#include "gtest/gtest.h"
#include "member/testing/fake_member.h"

namespace kvorum::member {
namespace {

/// Stands for the caller's thread and for the one for long reads.
class ManualThreads final : public IoExecutor {
 public:
  void Post(Task task) override { inner_.Post(std::move(task)); }
  TimerId PostAt(MonotonicTime deadline, Task task) override {
    return inner_.PostAt(deadline, std::move(task));
  }
  void CancelTimer(TimerId timer) override { inner_.CancelTimer(timer); }
  const Clock& clock() const override { return clock_; }
  void Read(DirectRead*, Task done) override { Post(std::move(done)); }
  void Run() { inner_.RunFor(&clock_, std::chrono::seconds(0)); }

 private:
  kvorum::testing::ManualClock clock_;
  kvorum::testing::ManualExecutor inner_{&clock_};
};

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
  ManualThreads threads_;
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
