#include "consensus/replication/inbox.h"

#include "base/testing/manual_executor.h"
#include "gtest/gtest.h"

namespace kvorum::replication {
namespace {

class InboxTest : public ::testing::Test {
 protected:
  int RunTurns() {
    turns_ = 0;
    while (executor_.RunOne()) {
    }
    return turns_;
  }

  kvorum::testing::ManualClock clock_;
  kvorum::testing::ManualExecutor executor_{&clock_};
  int turns_ = 0;
  size_t applied_ = 0;
  size_t messages_ = 0;
  Inbox inbox_{&executor_, /*max_message_bytes=*/1000, [this] {
                 ++turns_;
                 Inbox::Batch* const batch = inbox_.Take();
                 if (batch == nullptr) return;
                 applied_ += batch->applied.size();
                 messages_ += batch->messages.size();
                 batch->Clear();
               }};
};

TEST_F(InboxTest, ABurstTakesOneTurn) {
  for (int i = 0; i < 3; ++i) inbox_.AddMessage({});
  EXPECT_EQ(RunTurns(), 1);
  EXPECT_EQ(messages_, 3u);
}

TEST_F(InboxTest, TurnsThatWereNotPostedLeaveOnePostedAtMost) {
  for (int i = 0; i < 3; ++i) {
    inbox_.Wake();
    inbox_.Take()->Clear();
  }
  EXPECT_EQ(RunTurns(), 1);
}

TEST_F(InboxTest, AReportThatNobodyNeedsWaitsForTheNextTurn) {
  inbox_.SetWakeups({.on_applied = false, .on_appended = false});
  inbox_.AddApplied({});
  inbox_.AddAppended({});
  EXPECT_EQ(RunTurns(), 0);
  inbox_.Wake();
  EXPECT_EQ(RunTurns(), 1);
  EXPECT_EQ(applied_, 1u);
}

TEST_F(InboxTest, AskingForAReportThatHasComeWakesTheLoop) {
  inbox_.SetWakeups({.on_applied = false});
  inbox_.AddApplied({});
  inbox_.SetWakeups({.on_applied = true});
  EXPECT_EQ(RunTurns(), 1);
}

TEST_F(InboxTest, AFloodOfMessagesIsDropped) {
  for (int i = 0; i < 10'000; ++i) inbox_.AddMessage({});
  RunTurns();
  EXPECT_EQ(messages_, 4096u);
}

TEST_F(InboxTest, TakesOneMessageOfAnySizeAndAllWithoutEntries) {
  for (const size_t bytes : {10, 5000, 10, 0}) {
    inbox_.AddMessage({.entries = {{.data = Bytes::Copy(std::string(bytes, 'x'))}}});
  }
  RunTurns();
  EXPECT_EQ(messages_, 3u);
}

TEST_F(InboxTest, ClosingRunsTheCallsThatWaitAndTakesNoMore) {
  int calls = 0;
  EXPECT_TRUE(inbox_.Call([&calls] { ++calls; }));
  inbox_.Close();
  EXPECT_FALSE(inbox_.Call([&calls] { ++calls; }));
  RunTurns();
  EXPECT_EQ(calls, 1);
}

}  // namespace
}  // namespace kvorum::replication
