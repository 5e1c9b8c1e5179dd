#include <map>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/prefix.h"
#include "base/random.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "store/backend/memory_backend.h"
#include "store/mvcc/key_index.h"
#include "store/mvcc/store.h"

namespace kvorum::mvcc {
namespace {

std::string RandomDigits(Random& random, size_t digits) {
  return fmt::format("{:06}", random.Below(1'000'000)).substr(0, digits);
}

/// Grows a tree of three levels, and shrinks it again, so that leaves and inner nodes split and join.
TEST(KeySizes, SumsSurviveEveryChangeOfTheTree) {
  Random random(1);
  KeyIndex index;
  std::map<std::string, int64_t> sizes;
  int64_t revision = 1;
  const auto check = [&] {
    index.CheckInvariants();
    for (int i = 0; i < 10; ++i) {
      const std::string prefix = RandomDigits(random, random.Below(4));
      int64_t sum = 0;
      for (auto it = sizes.lower_bound(prefix); it != sizes.end() && it->first.starts_with(prefix); ++it)
        sum += it->second;
      EXPECT_EQ(index.SumSizes({.key = prefix, .end = PrefixEnd(prefix)}), sum) << prefix;
    }
  };
  for (int i = 0; i < 20'000; ++i) {
    const std::string key = RandomDigits(random, 5);
    // Some leaves get no sizes at all.
    const int64_t size = sizes[key] = key.starts_with('3') ? 0 : static_cast<int64_t>(random.Below(1000));
    index.PutSized(key, {.main = ++revision}, [size](KeyHistory::Life) { return static_cast<size_t>(size); });
  }
  while (!sizes.empty()) {
    check();
    std::erase_if(sizes, [&](const auto& entry) {
      return random.OneIn(1, 2) && index.Tombstone(entry.first, {.main = ++revision}) != nullptr;
    });
    check();
    std::string cursor;
    std::vector<KeyHistory::Item> dropped;
    while (index.CompactSome(revision + 1, 1000, &cursor, &dropped)) {
    }
  }
}

class StoreSizes : public ::testing::Test {
 protected:
  static void Write(Store& store, Random& random) {
    const std::unique_ptr<WriteTxn> txn = store.Begin();
    const std::string key = RandomDigits(random, 3);
    if (random.OneIn(1, 8)) {
      txn->DeleteRange({.key = key, .end = {}});
    } else {
      txn->Put(key, std::string(random.Below(300), 'v'), LeaseId(0));
    }
  }

  static std::unique_ptr<Store> Filled(backend::Backend& backend, Random& random) {
    std::unique_ptr<Store> store = *Store::Open({.backend = &backend, .clock = &SystemClock()});
    for (int i = 0; i < 1500; ++i) Write(*store, random);
    return store;
  }

  /// Writes and compacts between the steps.
  void MeasureAll() {
    while (*store_->MeasureSizesStep()) {
      for (int i = 0; i < 20; ++i) Write(*store_, random_);
      store_->StartCompaction(store_->current_revision()).IgnoreError();
      while (store_->CompactStep(1000)) {
      }
    }
  }

  Usage UsageOf(const std::string& prefix) {
    return store_->UsageOf({.key = prefix, .end = PrefixEnd(prefix)});
  }

  void ExpectExactUsage() {
    store_->CheckInvariants();
    for (const std::string prefix : {"", "0", "42", "9"}) {
      const RangeResult found = *store_->Range({.range = {.key = prefix, .end = PrefixEnd(prefix)}});
      Usage expected{.keys = found.count};
      for (const std::string_view record : found.records) expected.bytes += std::ssize(record);
      EXPECT_EQ(UsageOf(prefix), expected) << prefix;
    }
  }

  Random random_{1};
  std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  std::unique_ptr<Store> store_ = Filled(*backend_, random_);
};

TEST_F(StoreSizes, AreKeptOnlyWhileWanted) {
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 100; ++i) Write(*store_, random_);
    EXPECT_FALSE(*store_->MeasureSizesStep());
    EXPECT_EQ(UsageOf(""), (Usage{.keys = store_->key_count()}));
    store_->TrackSizes(true);
    MeasureAll();
    ExpectExactUsage();
    store_->TrackSizes(false);
  }
}

TEST_F(StoreSizes, AreMeasuredAgainAfterAReloadWithinTheGrowth) {
  store_->TrackSizes(true);
  MeasureAll();
  store_->Begin()->DeleteRange({.key = "0", .end = ":"});
  const Usage baseline = UsageOf("") - store_->growth();
  const auto other = backend::MemoryBackend::Create();
  Filled(*other, random_);
  store_->BeginReload();
  backend_->Replace(other->NewReadView(), {.index = 1, .term = 1},
                    [](const absl::Status& status) { EXPECT_TRUE(status.ok()); });
  ASSERT_TRUE(store_->Reload().ok());
  MeasureAll();
  ExpectExactUsage();
  EXPECT_LE(UsageOf("").keys, (baseline + store_->growth()).keys);
  EXPECT_LE(UsageOf("").bytes, (baseline + store_->growth()).bytes);
}

}  // namespace
}  // namespace kvorum::mvcc
