#include "base/compression/testing/entries.h"
#include "consensus/raft/storage.h"
#include "consensus/wal/segments.h"
#include "consensus/wal/testing.h"

namespace kvorum::wal {
namespace {

using compression::testing::DictionaryOf;
using compression::testing::EntryOf;
using compression::testing::Text;

class CompressedLog : public WalFixture {
 protected:
  static constexpr uint64_t kSnapshot = 150;
  static constexpr uint64_t kLast = 200;

  /// Several segments, with more dictionaries than a reader remembers. The last entries are not committed.
  void Fill() {
    options_.segment_size_bytes = 8 << 10;
    Create();
    written_.clear();
    for (uint64_t index = 1; index <= kLast; ++index) {
      const uint64_t seed = 1 + index / 35;
      auto [plain, values] = EntryOf({Text(seed, 3000 + index)}, DictionaryOf(seed));
      written_.push_back(
          {.term = raft::Term(1), .index = raft::Index(index), .data = plain, .attachment = values});
      const Batch batch{.hard_state = State(1, 7, std::min(index, kLast - 5)),
                        .entries = {&written_.back(), 1},
                        .compresses = true};
      ASSERT_EQ(wal_->Save({&batch, 1}), absl::OkStatus());
    }
    ASSERT_EQ(wal_->SaveSnapshot(Snap(kSnapshot, 1)), absl::OkStatus());
    written_.erase(written_.begin(), written_.begin() + kSnapshot);
  }

  std::vector<Segment> Segments() { return ListSegments(env_, "wal", NullLogger()).value(); }

  std::vector<raft::Entry> written_;  // after the snapshot
};

TEST_F(CompressedLog, EachSegmentHasItsDictionaries) {
  Fill();
  ASSERT_EQ(wal_->ReleaseTo(raft::Index(kSnapshot)), absl::OkStatus());
  EXPECT_GT(Purge(env_, "wal", 1).value().size(), 2u);
  const Recovered recovered = Reopen(Snap(kSnapshot, 1));
  ASSERT_TRUE(recovered.entries == written_);
  EXPECT_TRUE(recovered.entries.back().attachment->front().frame ==
              written_.back().attachment->front().frame);
}

TEST_F(CompressedLog, ReadsOnDemandAndCountsPlainBytes) {
  Fill();
  const EntryLocations locations =
      ReadOnly("wal", Snap(kSnapshot, 1), options_, EntryData::kLeaveOnDisk).value().locations;
  for (const raft::Entry& entry : written_)
    ASSERT_TRUE(locations.Read(env_, entry.index, locations.end(), 5000).value() == std::vector{entry});
}

TEST_F(CompressedLog, ACorruptDictionaryIsCorruption) {
  Fill();
  const std::string path = PathOf("wal", SelectSegments(Segments(), raft::Index(kSnapshot))->front().name);
  const size_t at = env_.Get(path).find(written_.front().attachment->front().dictionary->content());
  ASSERT_NE(at, std::string::npos);
  env_.Flip(path, at + 100, 1);
  EXPECT_TRUE(absl::IsDataLoss(ReadOnly("wal", Snap(kSnapshot, 1), options_).status()));
}

TEST_F(CompressedLog, RewritingKeepsTheVoteAndAllEntriesWhereverThePowerIsCut) {
  bool is_done = false;
  for (uint64_t round = 0; !is_done; ++round) {
    wal_.reset();
    ASSERT_EQ(env_.RemoveTree("wal"), absl::OkStatus());
    Fill();
    raft::MemoryStorage log;
    ASSERT_EQ(log.ApplySnapshot({.metadata = {.index = raft::Index(kSnapshot), .term = raft::Term(1)}}),
              absl::OkStatus());
    log.Append(Reopen(Snap(kSnapshot, 1)).entries);
    env_.StopAfter(round / 2);
    is_done = wal_->RewritePlain(Snap(kSnapshot, 1), log).ok();
    wal_.reset();
    env_.Crash(round % 2 == 0 ? FaultEnv::KeepNothing() : FaultEnv::KeepEverything());
    env_.ClearFaults();
    ASSERT_EQ(ValidSnapshots("wal", options_).value().back(), Snap(kSnapshot, 1)) << round;
    const Recovered recovered = Reopen(Snap(kSnapshot, 1));
    ASSERT_TRUE(recovered.entries == written_) << round;
    ASSERT_EQ(recovered.hard_state, State(1, 7, kLast - 5)) << round;
  }
  ASSERT_EQ(Segments().size(), 1u);
  for (const raft::Entry& entry : Reopen(Snap(kSnapshot, 1)).entries) EXPECT_EQ(entry.attachment, nullptr);
}

}  // namespace
}  // namespace kvorum::wal
