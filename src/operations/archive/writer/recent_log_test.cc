#include "operations/archive/writer/recent_log.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "operations/archive/format/pack.h"

namespace kvorum::archive {
namespace {

raft::Entry EntryOf(uint64_t index) {
  return {.type = raft::EntryType::kNormal,
          .term = raft::Term(1 + index / 10),
          .index = raft::Index(index),
          .data = Bytes::Copy(std::string(index * 7919 % (kCodecBlockBytes / 3), 'x'))};
}

/// The entries of the chunks, after encoding and decoding.
std::vector<raft::Entry> EntriesOf(const std::vector<std::shared_ptr<const RecentLog::Chunk>>& chunks) {
  if (chunks.empty()) return {};
  const Position mark = {.index = chunks.back()->last, .revision = 1, .unix_ms = 1};
  const std::string object =
      EncodeLog(ClusterId(1), {.chunks = {chunks.begin(), chunks.end()}, .marks = {mark}, .previous = {}});
  return DecodeLog(ClusterId(1), object)->entries;
}

RC_GTEST_PROP(RecentLog, GivesWhatFollowsWhateverWasForgotten, ()) {
  RecentLog log(size_t{4} << 20);
  uint64_t last = *rc::gen::inRange<uint64_t>(0, 3);
  uint64_t forgotten = last;
  for (int steps = *rc::gen::inRange(1, 20); steps > 0; --steps) {
    std::vector<raft::Entry> entries;
    for (int count = *rc::gen::inRange(1, 5); count > 0; --count) entries.push_back(EntryOf(++last));
    log.Add(entries, static_cast<int64_t>(10 * last));
    if (*rc::gen::inRange(0, 3) > 0) continue;
    forgotten = *rc::gen::inRange<uint64_t>(forgotten, last + 1);
    log.ForgetTo(forgotten);
    RC_ASSERT(log.Between(forgotten, forgotten).empty());
    const auto chunks = log.After(forgotten, *rc::gen::element(size_t{1}, size_t{64} << 20));
    const std::vector<raft::Entry> found = EntriesOf(chunks);
    RC_ASSERT(found.empty() == (forgotten == last));
    for (size_t i = 0; i < found.size(); ++i) RC_ASSERT(found[i] == EntryOf(forgotten + 1 + i));
    for (const auto& chunk : chunks) {
      RC_ASSERT(chunk->revision >= static_cast<int64_t>(10 * chunk->last));
      RC_ASSERT(log.Between(0, chunk->last).front()->first == forgotten + 1);
      RC_ASSERT(log.Between(chunk->first, chunk->last) == Chunks{chunk});
    }
  }
  RC_ASSERT(log.last().index == last);
  RC_ASSERT(log.last().revision == static_cast<int64_t>(10 * last));
}

TEST(RecentLog, ForgetsTheOldestBeyondItsBound) {
  RecentLog log(2 * kCodecBlockBytes);
  for (uint64_t index = 1; index <= 100; ++index) {
    const raft::Entry entry = EntryOf(index);
    log.Add({&entry, 1}, 1);
    ASSERT_LE(log.bytes(), 2 * kCodecBlockBytes);
  }
  EXPECT_TRUE(log.After(0, 1).empty());
  EXPECT_EQ(log.Between(100, 100).size(), 1);
}

TEST(RecentLog, EndsAtWhatWasNotApplied) {
  RecentLog log(kCodecBlockBytes);
  for (const uint64_t index : {1, 2, 9}) {  // a snapshot in between
    const raft::Entry entry = EntryOf(index);
    log.Add({&entry, 1}, 1);
  }
  EXPECT_EQ(log.After(0, kCodecBlockBytes).back()->last, 2);
  EXPECT_TRUE(log.After(2, kCodecBlockBytes).empty());
  log.ForgetTo(8);
  EXPECT_EQ(log.After(8, kCodecBlockBytes).front()->first, 9);
}

}  // namespace
}  // namespace kvorum::archive
