#include "store/auth/range_set.h"

#include <set>

#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"

namespace kvorum::auth {
namespace {

using std::string_literals::operator""s;

TEST(AuthRangeSet, JoinsRangesThatTouch) {
  RangeSet set;
  set.Add("a", "c");
  set.Add("e", "g");
  EXPECT_TRUE(set.Contains("a", "c"));
  EXPECT_FALSE(set.Contains("b", "f"));
  set.Add("c", "e");
  EXPECT_TRUE(set.Contains("a", "g"));
  EXPECT_TRUE(set.Contains("f", ""));
  EXPECT_FALSE(set.Contains("g", ""));
}

TEST(AuthRangeSet, TellsAKeyFromWhatBeginsWithIt) {
  RangeSet set;
  set.Add("a", "");
  EXPECT_TRUE(set.Contains("a", ""));
  EXPECT_FALSE(set.Contains("aa", ""));
  EXPECT_FALSE(set.Contains("a", "b"));
}

TEST(AuthRangeSet, HasNoEndWhereNoneIsGiven) {
  RangeSet set;
  set.Add("m", "\0"s);
  EXPECT_TRUE(set.Contains("m", "\0"s));
  EXPECT_TRUE(set.Contains("z", "zz"));
  EXPECT_FALSE(set.Contains("a", "\0"s));
  RangeSet bounded;
  bounded.Add("m", "z");
  EXPECT_FALSE(bounded.Contains("m", "\0"s));
}

// Compares with a model: a set of the single-letter keys "a" to "p".
RC_GTEST_PROP(AuthRangeSet, IsTheUnionOfItsRanges, ()) {
  const auto letter = [](int i) { return std::string(1, static_cast<char>('a' + i)); };
  RangeSet set;
  std::set<int> keys;
  const auto ranges = *rc::gen::container<std::vector<std::pair<int, int>>>(
      rc::gen::pair(rc::gen::inRange(0, 16), rc::gen::inRange(0, 17)));
  for (const auto& [from, to] : ranges) {
    if (from >= to) continue;
    set.Add(letter(from), letter(to));
    for (int i = from; i < to; ++i) keys.insert(i);
  }
  const int from = *rc::gen::inRange(0, 16);
  const int to = *rc::gen::inRange(from + 1, 17);
  bool all = true;
  for (int i = from; i < to; ++i) all = all && keys.contains(i);
  RC_ASSERT(set.Contains(letter(from), letter(to)) == all);
  RC_ASSERT(set.Contains(letter(from), "") == keys.contains(from));
}

}  // namespace
}  // namespace kvorum::auth
