#include "store/mvcc/large_revisions.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/testing/manual_gauge.h"
#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"
#include "store/mvcc/store.h"
#include "store/mvcc/testing/damaged_backend.h"
#include "store/mvcc/testing/watch_texts.h"
#include "store/mvcc/testing/whole_batches.h"

namespace kvorum::mvcc {
namespace {

struct SmallStore {
  explicit SmallStore(uint64_t budget_bytes = MemoryBudget::kMinBytes)
      : store(*Store::Open({.backend = &backend, .budget = MemoryBudget(budget_bytes), .memory = &memory})) {}

  static std::string Key(size_t number) { return fmt::format("k{:06}", number); }
  void Fill(size_t keys, size_t value_bytes) const {
    const auto txn = store->Begin();
    for (size_t i = 0; i < keys; ++i) txn->Put(Key(i), std::string(value_bytes, 'v'), LeaseId(0));
  }
  void DeleteAll() const { store->Begin()->DeleteRange({"k", "l"}); }
  void PutOther() const { store->Begin()->Put("other", "", LeaseId(0)); }
  void Compact() const {
    store->StartCompaction(store->current_revision()).IgnoreError();
    while (store->CompactStep(1000)) {
    }
  }
  /// Returns how many steps that took.
  size_t CatchUp() const {
    size_t steps = 1;
    while (store->watch_hub().CatchUpStep(16'000)) ++steps;
    return steps;
  }
  std::unique_ptr<WatchStream> Watch(const std::vector<WatchSpec>& specs) const {
    std::unique_ptr<WatchStream> stream = store->watch_hub().NewStream([] {});
    for (const WatchSpec& spec : specs) stream->Watch(0, spec).value();
    return stream;
  }

  testing::DamagedBackend backend;
  kvorum::testing::ManualGauge memory;
  std::unique_ptr<Store> store;
};

struct LargeRevisionTest : ::testing::Test, SmallStore {
  const WatchSpec with_previous{.key = "k", .end = "l", .prev_kv = true};
};

TEST_F(LargeRevisionTest, ACurrentWatcherGetsADeleteThatIsCompactedAtOnce) {
  constexpr size_t kKeys = 70'000;  // their tombstones are packed
  Fill(kKeys, 1);
  const auto stream = Watch({with_previous, {.key = "other"}, {.key = Key(5), .no_delete = true}});
  DeleteAll();
  PutOther();
  PutOther();
  Compact();
  const std::vector<WatchBatch> batches = testing::TakeWhole(*stream, SIZE_MAX);
  ASSERT_EQ(batches.size(), 1U);
  const std::vector<std::string> texts = testing::EventTexts(batches[0]);
  ASSERT_EQ(texts.size(), kKeys);
  for (size_t i = 0; i < kKeys; ++i) ASSERT_EQ(texts[i], Key(i) + "-@3 (v)");
  EXPECT_TRUE(stream->Take(SIZE_MAX).empty()) << "the third watcher wants none of them";
  EXPECT_EQ(stream->Take(SIZE_MAX).size(), 2U) << "one batch for each later revision";
  EXPECT_EQ(stream->SyncedRevision(), 5);
}

TEST_F(LargeRevisionTest, LaterRevisionsWaitUntilTheLargeOneIsMeasured) {
  Fill(5000, 1);
  int ready_calls = 0;
  const auto stream = store->watch_hub().NewStream([&ready_calls] { ++ready_calls; });
  ASSERT_TRUE(stream->Watch(0, {.key = "a", .end = "z"}).ok());
  DeleteAll();
  PutOther();
  EXPECT_TRUE(stream->Take(SIZE_MAX).empty());
  EXPECT_EQ(stream->SyncedRevision(), 0);
  EXPECT_EQ(ready_calls, 1);
  CatchUp();
  EXPECT_EQ(ready_calls, 2);
  EXPECT_EQ(stream->Take(SIZE_MAX).at(0).event_count, 5000U);
  EXPECT_EQ(stream->Take(SIZE_MAX).at(0).revision, 4);
}

TEST_F(LargeRevisionTest, AnEmptyCursorLeavesNoHoldThatCouldParkItsWatcher) {
  Fill(70'000, 1);
  bool is_ready = false;
  const auto stream = store->watch_hub().NewStream([&is_ready] { is_ready = true; });
  ASSERT_TRUE(stream->Watch(0, {.key = Key(5), .no_delete = true}).ok());
  const auto take_all = [&] {
    size_t batches = 0;
    CatchUp();
    while (std::exchange(is_ready, false)) batches += stream->Take(SIZE_MAX, /*hold=*/true).size();
    return batches;
  };
  DeleteAll();
  EXPECT_EQ(take_all(), 0U);
  memory.used = memory.limit;
  const auto stalled = Watch({{.key = Key(0)}});
  Fill(1, 3'000'000);  // exceeds the share of all queues
  store->Begin()->Put(Key(5), "", LeaseId(0));
  EXPECT_EQ(take_all(), 1U);
}

TEST_F(LargeRevisionTest, WatchersShareThePieces) {
  Fill(1000, 1000);
  const auto first = Watch({with_previous});
  const auto second = Watch({with_previous});
  DeleteAll();
  CatchUp();
  const Bytes piece = first->Take(1).at(0).cursor->Next().value();
  EXPECT_LE(piece.size(), EventPiece::kMaxBytes);
  EXPECT_EQ(second->Take(1).at(0).cursor->Next().value().data(), piece.data());
}

TEST_F(LargeRevisionTest, ARevisionBeyondTheCacheIsReadAgainAndSurvivesACompactionHalfway) {
  Fill(200, 50'000);
  const auto stream = Watch({with_previous});
  DeleteAll();
  CatchUp();
  WatchBatch batch = stream->Take(1).at(0);
  while (batch.events.size() < batch.event_count) {
    if (batch.events.size() == 50) Compact();
    ASSERT_TRUE(testing::ReadPiece(batch).ok());
  }
  EXPECT_EQ(testing::EventTexts(batch).at(199), Key(199) + "-@3 (" + std::string(50'000, 'v') + ")");
}

TEST_F(LargeRevisionTest, ShortMemoryEndsOnlyTheWatchersThatHoldMuch) {
  Fill(200, 50'000);
  const auto waiting = Watch({with_previous});
  const auto reading = Watch({with_previous});
  const auto small = Watch({{.key = Key(7), .prev_kv = true}});
  DeleteAll();
  CatchUp();
  const WatchBatch begun = reading->Take(1).at(0);
  memory.used = memory.limit;
  Compact();
  EXPECT_TRUE(IsCompacted(begun.cursor->Next().status()));
  EXPECT_EQ(waiting->Take(1).at(0).compact_revision, 3);
  EXPECT_EQ(waiting->watcher_count(), 0U);
  EXPECT_EQ(testing::TakeWhole(*small, 1).at(0).event_count, 1U);
}

TEST_F(LargeRevisionTest, AStalledWatcherGivesUpRescuedEventsWhenMemoryGetsShort) {
  Fill(200, 50'000);
  const auto stream = Watch({with_previous});
  DeleteAll();
  Compact();
  memory.used = memory.limit;
  PutOther();
  EXPECT_EQ(stream->Take(1).at(0).compact_revision, 3);
}

TEST_F(LargeRevisionTest, APausedWatcherKeepsNoMoreThanTheBudgetAndGivesWayToASmallerRevision) {
  Fill(600, 50'000);  // almost the budget
  auto paused = Watch({with_previous});
  DeleteAll();
  Compact();
  const WatchBatch begun = paused->Take(1).at(0);
  paused = nullptr;
  ASSERT_TRUE(begun.cursor->Next().ok());
  Fill(200, 50'000);
  const auto reading = Watch({with_previous});
  DeleteAll();
  Compact();
  EXPECT_TRUE(store->watch_hub().ReleasePaused());
  EXPECT_FALSE(store->watch_hub().ReleasePaused());
  EXPECT_TRUE(IsCompacted(begun.cursor->Next().status()));
  EXPECT_EQ(testing::TakeWhole(*reading, 1).at(0).event_count, 200U);
}

TEST_F(LargeRevisionTest, AWatcherThatReadsOutlastsAPausedOneBeyondTheBudget) {
  Fill(1000, 50'000);
  const auto paused = Watch({with_previous});
  const auto reading = Watch({with_previous, {.key = Key(1), .end = Key(999), .prev_kv = true}});
  DeleteAll();
  Compact();
  size_t events = 0;
  while (events < 1000 + 998) {
    std::vector<WatchBatch> batches = reading->Take(1);
    ASSERT_FALSE(batches.empty());
    for (WatchBatch& batch : batches) {
      ASSERT_EQ(batch.compact_revision, 0);
      while (batch.events.size() < batch.event_count) {
        ASSERT_TRUE(testing::ReadPiece(batch).ok());
        store->watch_hub().ReleasePaused();
      }
      events += batch.event_count;
    }
  }
  EXPECT_FALSE(store->watch_hub().ReleasePaused());
  EXPECT_EQ(paused->Take(1).at(0).compact_revision, 3);
}

TEST_F(LargeRevisionTest, AWatcherFromThePastGetsALargeRevisionInOneBatch) {
  PutOther();
  Fill(60'000, 1);
  PutOther();
  const auto stream = Watch({{.key = "a", .end = "z", .start_revision = 1}});
  std::vector<std::pair<int64_t, size_t>> got;
  while (stream->SyncedRevision() == 0) {
    CatchUp();
    for (const WatchBatch& batch : testing::TakeWhole(*stream, SIZE_MAX))
      got.emplace_back(batch.revision, batch.events.size());
  }
  EXPECT_EQ(got, (std::vector<std::pair<int64_t, size_t>>{{2, 1}, {3, 60'000}, {4, 1}}));
}

TEST_F(LargeRevisionTest, WatchersOfSingleKeysDoNotEachReadTheWholeRevision) {
  constexpr size_t kKeys = 70'000;
  constexpr size_t kWatchers = 500;
  Fill(kKeys, 1);
  std::vector<WatchSpec> specs;
  for (size_t i = 0; i < kWatchers; ++i) specs.push_back({.key = Key(i * 140)});
  const auto stream = Watch(specs);
  {
    const auto txn = store->Begin();
    for (size_t i = 0; i < kKeys; ++i) txn->DeleteRange({Key(i * 7919 % kKeys), ""});  // in no order
  }
  size_t reads = 0;
  backend.on_read = [&reads] { ++reads; };
  EXPECT_LT(CatchUp(), kWatchers / 5);
  for (size_t i = 0; i < kWatchers; ++i) {
    ASSERT_EQ(testing::EventTexts(testing::TakeWhole(*stream, 1).at(0)), std::vector{Key(i * 140) + "-@3"});
  }
  EXPECT_LT(reads, kKeys + 4 * kWatchers);
}

TEST_F(LargeRevisionTest, WatchersBetweenTheDeletedKeysAreNotDelayed) {
  Fill(70'000, 1);
  const auto stream = Watch({{.key = Key(69'000) + "/lock"}, {.key = Key(5) + "/", .end = Key(5) + "0"}});
  DeleteAll();
  EXPECT_EQ(stream->SyncedRevision(), 3);
}

TEST_F(LargeRevisionTest, AWatcherOfTheLastKeyIsFoundBesideManyWatchersOfAllKeys) {
  constexpr size_t kKeys = 3000;
  Fill(kKeys, 1);
  std::vector<WatchSpec> specs;
  for (size_t i = 0; i < 400; ++i) specs.push_back({.key = "k", .end = "l" + Key(i)});
  auto others = Watch(specs);
  const auto last = Watch({{.key = Key(kKeys - 1)}});
  const auto between = Watch({{.key = Key(kKeys - 2) + "/lock"}});
  DeleteAll();
  EXPECT_EQ(between->SyncedRevision(), 3);
  others = nullptr;
  CatchUp();
  EXPECT_EQ(testing::EventTexts(testing::TakeWhole(*last, 1).at(0)), std::vector{Key(kKeys - 1) + "-@3"});
}

TEST(WatchQueue, LargeValuesThatAreAppliedAtOnceAreNotMergedWhileMemoryIsFree) {
  SmallStore roomy(1 << 30);
  const auto stream = roomy.Watch({{.key = SmallStore::Key(0)}});
  for (int i = 0; i < 6; ++i) roomy.Fill(1, 1'000'000);
  EXPECT_EQ(stream->Take(SIZE_MAX).size(), 6U);
}

TEST(WatchGrowth, TenTimesTheWatchersTakeAboutTenTimesTheStepsInAnyOrder) {
  for (const size_t stride : {1, 1999, 19'999}) {  // oldest first, scattered, newest first
    std::vector<size_t> steps;
    for (const size_t keys : {2000, 20'000}) {
      SmallStore small(1 << 30);
      std::vector<WatchSpec> specs;
      for (size_t i = 0; i < keys; ++i) {
        small.store->Begin()->Put(SmallStore::Key(i), "", LeaseId(0));
        const size_t number = i * stride % keys;
        specs.push_back({.key = SmallStore::Key(number), .start_revision = static_cast<int64_t>(number) + 2});
      }
      const auto stream = small.Watch(specs);
      size_t& count = steps.emplace_back();
      size_t events = 0;
      while (stream->SyncedRevision() == 0) {
        count += small.CatchUp();
        events += stream->Take(SIZE_MAX).size();
      }
      EXPECT_EQ(events, keys);
    }
    EXPECT_LE(steps[0], 2U) << stride;
    EXPECT_LE(steps[1], 20U) << stride;
  }
}

/// A client that is never behind, but reads at any pace while compactions run.
class CurrentClient {
 public:
  CurrentClient() {
    for (int i = *rc::gen::inRange(1, 4); i > 0; --i) {
      specs_.push_back({.key = SmallStore::Key(*rc::gen::inRange<size_t>(0, 3)),
                        .end = *rc::gen::element<std::string>("", "l", SmallStore::Key(6)),
                        .prev_kv = *rc::gen::arbitrary<bool>(),
                        .no_put = *rc::gen::inRange(0, 5) == 0});
    }
    stream_ = small_.Watch(specs_);
  }

  void Transact() {
    const int64_t revision = small_.store->current_revision() + 1;
    std::vector<std::vector<std::string>> texts(specs_.size());
    const auto txn = small_.store->Begin();
    for (const size_t number : *rc::gen::unique<std::vector<size_t>>(
             *rc::gen::inRange<size_t>(1, 6), rc::gen::resize(100, rc::gen::inRange<size_t>(0, 9)))) {
      const std::string key = SmallStore::Key(number);
      const std::string previous = values_.contains(key) ? " (" + values_[key] + ")" : "";
      const bool deletes = !previous.empty() && *rc::gen::arbitrary<bool>();
      const std::string value = std::to_string(revision) + std::string(600, 'v');
      if (deletes) {
        txn->DeleteRange({key, ""});
        values_.erase(key);
      } else {
        txn->Put(key, values_[key] = value, LeaseId(0));
      }
      for (size_t id = 0; id < specs_.size(); ++id) {
        const WatchSpec& spec = specs_[id];
        if (!KeyRange{spec.key, spec.end}.contains(key) || (spec.no_put && !deletes)) continue;
        texts[id].push_back(fmt::format("{}{}@{}{}", key, deletes ? "-" : "=" + value, revision,
                                        spec.prev_kv ? previous : ""));
      }
    }
    for (size_t id = 0; id < specs_.size(); ++id) {
      if (!texts[id].empty()) expected_.push_back(Describe(static_cast<int64_t>(id), revision, texts[id]));
    }
  }

  void Read() {
    if (!open_) {
      for (WatchBatch& batch : stream_->Take(*rc::gen::element<size_t>(1, 100'000))) {
        if (batch.cursor != nullptr) {
          open_ = std::move(batch);
        } else {
          Receive(batch);
        }
      }
      return;
    }
    RC_ASSERT(testing::ReadPiece(*open_).ok());
    if (open_->events.size() == open_->event_count) Receive(*std::exchange(open_, std::nullopt));
  }

  void Step() {
    Store& store = *small_.store;
    switch (*rc::gen::resize(100, rc::gen::inRange(0, 6))) {
      case 0:
        return store.StartCompaction(store.current_revision()).IgnoreError();
      case 1:
        return void(store.CompactStep(*rc::gen::element<size_t>(1, 1000)));
      case 2:
        return void(store.watch_hub().CatchUpStep(1000));
      case 3:
        return Read();
      default:
        return Transact();
    }
  }

  void Finish() {
    small_.CatchUp();
    while (open_ || (stream_->SyncedRevision() == 0 && stream_->watcher_count() == specs_.size())) Read();
    RC_ASSERT(std::ranges::is_sorted(received_, {}, &Batch::first));
    std::ranges::sort(received_);  // the watchers of one revision have no order
    RC_ASSERT(received_ == expected_);
  }

 private:
  using Batch = std::pair<int64_t, std::string>;  // begins with the revision

  static Batch Describe(int64_t id, int64_t revision, const std::vector<std::string>& texts) {
    return {revision, fmt::format("{}: {}", id, fmt::join(texts, ", "))};
  }
  void Receive(const WatchBatch& batch) {
    received_.push_back(Describe(batch.watch_id, batch.revision, testing::EventTexts(batch)));
  }

  SmallStore small_{256 << 10};  // a revision is large from 1 KiB on
  std::vector<WatchSpec> specs_;
  std::unique_ptr<WatchStream> stream_;
  std::optional<WatchBatch> open_;
  std::map<std::string, std::string> values_;
  std::vector<Batch> expected_;
  std::vector<Batch> received_;
};

RC_GTEST_PROP(LargeRevisionProperty, ACurrentWatcherGetsOneBatchForEachRevisionInOrder, ()) {
  CurrentClient client;
  for (int steps = *rc::gen::inRange(1, 50); steps > 0; --steps) client.Step();
  client.Finish();
}

}  // namespace
}  // namespace kvorum::mvcc
