#include "store/mvcc/count_cache.h"

#include <string>

#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"

namespace kvorum::mvcc {
namespace {

std::string NumberedKey(int number) { return std::to_string(1000 + number); }

RC_GTEST_PROP(CountCache, CountsWhatTheIndexCounts, ()) {
  constexpr int kKeys = 8 * CountCache::kMinKeys;
  KeyIndex index;
  int64_t revision = 1;
  for (int i = 0; i < kKeys; ++i) index.Put(NumberedKey(i), {.main = ++revision});
  const auto any_key = rc::gen::map(rc::gen::resize(100, rc::gen::inRange(0, kKeys)), &NumberedKey);
  const std::string open(1, '\0');
  CountCache cache;
  for (int i = 0; i < 100; ++i) {
    index.Tombstone(*any_key, {.main = ++revision});
    const std::string key = *rc::gen::oneOf(any_key, rc::gen::element(open, std::string()));
    const std::string end = *rc::gen::element(open, NumberedKey(kKeys / 2));
    const int64_t at = *rc::gen::element<int64_t>(kKeys / 2, kKeys + 1);
    RC_ASSERT(cache.Count(index, 0, {key, end}, at) == index.Count({key, end}, at));
  }
}

TEST(CountCache, ForgetsAnIndexThatWasReplaced) {
  KeyIndex index;
  for (int i = 0; i < 200; ++i) index.Put(NumberedKey(i), {.main = 2, .sub = i});
  CountCache cache;
  EXPECT_EQ(cache.Count(index, 0, {"1000", "2"}, 2), 200);
  // The count of the second page follows from that of the first.
  EXPECT_EQ(cache.Count(KeyIndex(), 0, {"1100", "2"}, 2), 200);
  EXPECT_EQ(cache.Count(KeyIndex(), 1, {"1150", "2"}, 2), 0);
}

}  // namespace
}  // namespace kvorum::mvcc
