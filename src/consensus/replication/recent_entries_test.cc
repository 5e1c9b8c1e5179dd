#include "consensus/replication/recent_entries.h"

#include "consensus/replication/memory_log.h"
#include "gtest/gtest.h"

namespace kvorum::replication {
namespace {

using raft::Index;
using raft::Term;

/// A snapshot at index 100, and entries of equal size up to index 1000.
class RecentEntriesTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(stored_
                    .ApplySnapshot({.data = Bytes::Copy("tree"),
                                    .metadata = {.conf_state = {}, .index = Index(100), .term = Term(1)}})
                    .ok());
    for (uint64_t i = 101; i <= 1000; ++i)
      stored_.Append({{.term = Term(2), .index = Index(i), .data = data_}});
    stored_.SetHardState({.term = Term(2), .commit = Index(990)});
  }
  RecentEntries Load(uint64_t applied, uint64_t max_entries) {
    RecentEntries recent = LoadRecentEntries(stored_, Index(applied), max_entries * entry_bytes_).value();
    EXPECT_EQ(recent.log->LastIndex(), Index(1000));
    EXPECT_EQ(recent.log->GetInitialState()->hard_state, stored_.GetInitialState()->hard_state);
    return recent;
  }

  const Bytes data_ = Bytes::Copy(std::string(1000, 'x'));
  const uint64_t entry_bytes_ = MemoryBytes(std::vector<raft::Entry>{{.data = data_}});
  raft::MemoryStorage stored_;
};

TEST_F(RecentEntriesTest, KeepsAShortLogAsItIs) {
  const RecentEntries recent = Load(900, 800);
  EXPECT_EQ(recent.log->FirstIndex(), Index(101));
  EXPECT_EQ(recent.log->GetSnapshot()->data.view(), "tree");
  EXPECT_EQ(recent.applied_bytes, 800 * entry_bytes_);
}

TEST_F(RecentEntriesTest, KeepsTheNewestAppliedEntriesThatFit) {
  const RecentEntries recent = Load(900, 300);
  EXPECT_EQ(recent.log->FirstIndex(), Index(601));
  EXPECT_EQ(recent.log->GetTerm(Index(600)).value(), Term(2));
}

TEST_F(RecentEntriesTest, KeepsAllThatIsUnappliedOrUncommitted) {
  EXPECT_EQ(Load(200, 0).log->FirstIndex(), Index(201));
  EXPECT_EQ(Load(1000, 0).log->FirstIndex(), Index(991));
}

}  // namespace
}  // namespace kvorum::replication
