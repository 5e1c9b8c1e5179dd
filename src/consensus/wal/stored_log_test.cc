#include "consensus/wal/stored_log.h"

#include "consensus/wal/disk_space.h"
#include "consensus/wal/segment_window.h"
#include "consensus/wal/segments.h"
#include "consensus/wal/testing.h"

namespace kvorum::wal {
namespace {

using raft::Index;

/// Segments that are several times as long as the reader's window.
class StoredLogTest : public WalFixture {
 protected:
  static constexpr size_t kEntryBytes = 300'000;

  void SetUp() override {
    options_.segment_size_bytes = 4 * SegmentWindow::kBytes;
    Create();
  }
  std::unique_ptr<StoredLog> Read() {
    Recovered read = ReadOnly("wal", {}, options_, EntryData::kLeaveOnDisk).value();
    EXPECT_EQ(raft::PayloadSize(read.entries), 0u);
    auto log = std::make_unique<StoredLog>(&env_, std::move(read.locations));
    log->Append(std::move(read.entries));
    return log;
  }
  static std::vector<raft::Entry> All(const StoredLog& log) {
    std::vector<raft::Entry> all;
    EXPECT_TRUE(raft::ForEachEntry(log, Index(1), log.LastIndex() + 1, [&](const raft::Entry& entry) {
                  all.push_back(entry);
                  return absl::OkStatus();
                }).ok());
    return all;
  }

  const std::string first_path_ = PathOf("wal", SegmentName(0, Index(0)));
};

TEST_F(StoredLogTest, ReadsTheEntriesThatAFullReadGives) {
  SaveMany(1, 30, kEntryBytes, /*max_commit=*/12);
  const std::string longer_than_window(3 * SegmentWindow::kBytes, '\0');
  ASSERT_TRUE(Save(State(2, 1, 12), {MakeEntry(2, 13, "replaces"), MakeEntry(2, 14, std::nullopt),
                                     MakeEntry(2, 15, longer_than_window), MakeEntry(2, 16, "")})
                  .ok());
  const std::vector<raft::Entry> all = All(*Read());
  EXPECT_EQ(all.size(), 16u);
  EXPECT_TRUE(all == Reopen().entries);
}

TEST_F(StoredLogTest, ReadsNoMoreThanAskedButAtLeastOneEntry) {
  SaveMany(1, 10, kEntryBytes);
  EXPECT_EQ(Read()->Entries(Index(2), Index(11), 1)->size(), 1u);
  EXPECT_EQ(Read()->Entries(Index(2), Index(11), 3 * kEntryBytes + 1000)->size(), 3u);
}

TEST_F(StoredLogTest, PrefersEntriesThatWereAppendedLater) {
  SaveMany(1, 3, 10);
  const std::unique_ptr<StoredLog> log = Read();
  log->Append({MakeEntry(1, 3, "new"), MakeEntry(1, 4, "newer")});
  EXPECT_EQ(All(*log), (std::vector{MakeEntry(1, 1, "bbbbbbbbbb"), MakeEntry(1, 2, "cccccccccc"),
                                    MakeEntry(1, 3, "new"), MakeEntry(1, 4, "newer")}));
}

TEST_F(StoredLogTest, ReportsCorruptionWithItsPositionInTheFile) {
  SaveMany(1, 12, kEntryBytes);
  const std::unique_ptr<StoredLog> log = Read();
  const uint64_t offset = ReadOnly("wal", {}, options_)->locations.frames[7].offset;
  env_.Flip(first_path_, offset + 1000, 1);
  for (const absl::Status& status :
       {log->Entries(Index(8), Index(9), 1).status(), ReadOnly("wal", {}, options_).status()}) {
    EXPECT_TRUE(absl::IsDataLoss(status)) << status;
    EXPECT_TRUE(std::string(status.message()).ends_with("position: " + std::to_string(offset))) << status;
  }
}

TEST_F(StoredLogTest, TellsATornTailFromAHoleBeyondTheFirstWindow) {
  SaveMany(1, 12, kEntryBytes);
  const EntryLocations locations = ReadOnly("wal", {}, options_)->locations;
  wal_.reset();
  const std::string content = env_.Get(first_path_);
  const auto erase = [&](uint64_t from, uint64_t bytes) {
    from -= from % kSectorSizeBytes;
    env_.Put(first_path_, std::string(content).replace(from, bytes, bytes, '\0'));
  };
  erase(locations.frames[4].offset + 1000, 2 * SegmentWindow::kBytes);
  EXPECT_TRUE(absl::IsDataLoss(ReadOnly("wal", {}, options_).status()));

  erase(locations.frames[6].offset + 1000, 2 * SegmentWindow::kBytes);
  const std::string torn = env_.Get(first_path_);
  EXPECT_EQ(Reopen().entries.size(), 6u);
  EXPECT_TRUE(env_.Get(first_path_ + ".broken") == torn);
}

TEST_F(StoredLogTest, TheRemainingGrowthLeavesOutWhatIsThere) {
  EXPECT_EQ(MaxLogBytes(5), 512'000'000u);
  EXPECT_EQ(MaxLogBytes(1), MaxLogBytes(5));
  EXPECT_EQ(MaxLogBytes(6), MaxLogBytes(5) + kSegmentSizeBytes);
  EXPECT_EQ(RemainingGrowthBytes(env_, "wal", 5), MaxLogBytes(5) - options_.segment_size_bytes);
}

}  // namespace
}  // namespace kvorum::wal
