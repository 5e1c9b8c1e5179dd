#include "consensus/raft/unstable_log.h"

#include <algorithm>
#include <deque>

#include "base/random.h"
#include "gtest/gtest.h"

namespace kvorum::raft {
namespace {

TEST(UnstableBacklog, IsNotMovedForEachWriteThatEnds) {
  constexpr uint64_t kEntries = 4096;
  UnstableLog log(Index(1), NullLogger());
  for (uint64_t i = 1; i <= kEntries; ++i) log.TruncateAndAppend({{.term = Term(1), .index = Index(i)}});
  uint64_t moved = 0;
  for (uint64_t i = 1; i < kEntries; ++i) {
    const Entry* last = &log.NextEntries().back();
    log.StableTo(Index(i), Term(1));
    if (&log.NextEntries().back() != last) moved += log.entry_count();
  }
  EXPECT_LE(moved, kEntries);
}

TEST(UnstableBacklog, BehavesAsAQueue) {
  Random random(2379);
  UnstableLog log(Index(1), NullLogger());
  std::deque<Entry> model;
  for (uint64_t step = 1; step < 5000; ++step) {
    const auto choice = random.Next() % 20;
    if (choice == 0) {
      log.Restore({.metadata = {.index = log.offset() + 100, .term = Term(step)}});
      model.clear();
    } else if (choice < 10 && !model.empty()) {
      log.StableTo(model.front().index, model.front().term);
      model.pop_front();
    } else {
      if (choice < 13) model.resize(random.Next() % (model.size() + 1));
      for (int i = 0; i < 3; ++i) {
        model.push_back({.term = Term(step), .index = log.offset() + model.size(), .data = Bytes::Copy("v")});
      }
      log.TruncateAndAppend({model.end() - 3, model.end()});
    }
    log.CheckInvariants();
    ASSERT_EQ(log.has_entries(), !model.empty()) << step;
    ASSERT_TRUE(std::ranges::equal(log.NextEntries(), model)) << step;
  }
}

}  // namespace
}  // namespace kvorum::raft
