#include "consensus/replication/memory_log.h"

#include "gtest/gtest.h"

namespace kvorum::replication {
namespace {

using raft::Index;

class MemoryLogTest : public ::testing::Test {
 protected:
  void Append(uint64_t last, size_t bytes) {
    const Bytes data = Bytes::Copy(std::string(bytes, 'x'));
    for (uint64_t i = log_->storage().LastIndex().value() + 1; i <= last; ++i) {
      log_->Append({{.term = raft::Term(1), .index = Index(i), .data = data}});
      if (i % 100 == 0) Compact(i);
    }
  }
  void Compact(uint64_t applied) {
    log_->Compact({.index = Index(applied), .term = raft::Term(1), .conf_state = {}, .data = {}}, demand_);
  }
  uint64_t first() const { return log_->storage().FirstIndex().value(); }

  std::unique_ptr<MemoryLog> NewLog(uint64_t catch_up_entries, MemoryBudget budget = {}) {
    return std::make_unique<MemoryLog>(std::make_unique<raft::MemoryStorage>(), catch_up_entries, budget);
  }

  std::unique_ptr<MemoryLog> log_ = NewLog(50);
  MemoryLog::Demand demand_;
};

TEST_F(MemoryLogTest, KeepsTheCatchUpEntries) {
  Append(1000, 10);
  EXPECT_EQ(first(), 951u);
}

TEST_F(MemoryLogTest, KeepsWhatAFollowerNeeds) {
  demand_.after = Index(119);
  Append(1000, 10);
  EXPECT_EQ(first(), 120u);
  demand_.after = Index(989);
  Append(1100, 10);
  EXPECT_EQ(first(), 990u);
  demand_.after.reset();
  Append(1200, 10);
  EXPECT_EQ(first(), 1151u);
}

TEST_F(MemoryLogTest, LeavesWhatExceedsItsBytesToTheWalUpToALimit) {
  demand_ = {.after = Index(1), .max_bytes = 1200 << 20};
  Append(1000, 1 << 20);
  EXPECT_EQ(first(), 986u);
  EXPECT_TRUE(log_->IsInWal(Index(1)));
  EXPECT_EQ(log_->terms().At(Index(1)), raft::Term(1));
  EXPECT_GT(log_->BytesAfter(Index(1)), 900u << 20);
  Append(1400, 1 << 20);
  EXPECT_FALSE(log_->IsInWal(Index(1)));
  EXPECT_TRUE(log_->IsInWal(Index(200)));
  demand_ = {};
  Append(1500, 1 << 20);
  EXPECT_FALSE(log_->IsInWal(Index(1449)));
  EXPECT_TRUE(log_->IsInWal(Index(1450)));
}

TEST_F(MemoryLogTest, DoesNotCountReplacedEntries) {
  Append(10, 1000);
  const std::vector<raft::Entry> other{{.term = raft::Term(2), .index = Index(6), .data = Bytes::Copy("x")}};
  log_->Append(other);
  EXPECT_EQ(log_->BytesAfter(Index(5)), MemoryBytes(other));
  EXPECT_EQ(log_->terms().At(Index(5)), raft::Term(1));
  EXPECT_EQ(log_->terms().At(Index(6)), raft::Term(2));
}

TEST_F(MemoryLogTest, BeginsBehindWhatWasInstalled) {
  Append(200, 10);
  log_->Install({.data = {}, .metadata = {.conf_state = {}, .index = Index(5000), .term = raft::Term(2)}});
  EXPECT_EQ(first(), 5001u);
  Compact(150);  // older than the snapshot
  EXPECT_EQ(first(), 5001u);
}

}  // namespace
}  // namespace kvorum::replication
