#include "store/reads/key_tree.h"

#include <gtest/gtest.h>

#include "node/member/testing/fake_member.h"

namespace kvorum::member {
namespace {

using reads::KeyTree;
using testing::FakeMember;

std::string Describe(const KeyTree::Page& page) {
  std::string text;
  for (const KeyTree::Entry& entry : page.entries) {
    text += entry.is_prefix ? fmt::format("{}*{} ", entry.name, entry.keys) : entry.name + " ";
  }
  return text;
}

class KeyTreeTest : public ::testing::Test {
 protected:
  KeyTree Tree() { return *member_.reads().Open({}).Tree(); }
  std::string Level(std::string_view prefix) { return Describe(*Tree().Level(prefix, "/", "", 100)); }

  FakeMember member_;
};

TEST_F(KeyTreeTest, ShowsOneLevelWithCounts) {
  member_.Put({{"app/a", ""}, {"app/b/1", ""}, {"app/b/2", ""}, {"app/b0", ""}, {"lone", ""}});
  EXPECT_EQ(Level(""), "app/*4 lone ");
  EXPECT_EQ(Level("app/"), "app/a app/b/*2 app/b0 ");
  EXPECT_EQ(Level("none/"), "");
}

TEST_F(KeyTreeTest, JoinsNamesThatAllKeysShare) {
  member_.Put({{"/registry/pods/a", ""}, {"/registry/pods/b", ""}, {"/registry/nodes/x/y", ""}});
  EXPECT_EQ(Level(""), "/registry/*3 ");
  EXPECT_EQ(Level("/registry/"), "/registry/nodes/x/*1 /registry/pods/*2 ");
}

TEST_F(KeyTreeTest, ShowsKeysThatEndWithTheSeparatorAndBytesThatAreNoText) {
  member_.Put({{"a/", ""}, {"a//", ""}, {"a/\xff", ""}, {"\xff\xff", ""}, {"\xff/x", ""}});
  EXPECT_EQ(Level(""), "a/*3 \xff/*1 \xff\xff ");
  EXPECT_EQ(Level("a/"), "a/ a//*1 a/\xff ");
  EXPECT_EQ(Level("a//"), "a// ");
}

TEST_F(KeyTreeTest, GoesOnWhereAPageEnded) {
  member_.Put({{"a", ""}, {"b/1", ""}, {"b/2", ""}, {"c", ""}});
  const KeyTree::Page first = *Tree().Level("", "/", "", 2);
  EXPECT_EQ(Describe(first), "a b/*2 ");
  EXPECT_EQ(first.keys, 4);
  const KeyTree::Page second = *Tree().Level("", "/", first.next, 2);
  EXPECT_EQ(Describe(second), "c ");
  EXPECT_EQ(second.next, "");
}

TEST_F(KeyTreeTest, FindsAPartOfAName) {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (int i = 0; i < 5000; ++i) pairs.emplace_back(fmt::format("key/{:04}", i), "");
  pairs.emplace_back("other/Needle-4999", "");
  member_.Put(pairs);
  EXPECT_EQ(Describe(*Tree().Search("nEEdle", "", 10)), "other/Needle-4999 ");
  std::string found;
  std::string from;
  do {
    const KeyTree::Page page = *Tree().Search("4999", from, 1);
    found += Describe(page);
    from = page.next;
  } while (!from.empty());
  EXPECT_EQ(found, "key/4999 other/Needle-4999 ");
}

TEST_F(KeyTreeTest, EndsAPageEarlyWhereNamesAreLong) {
  for (int i = 0; i < 40; ++i) member_.Put({{fmt::format("{:02}{}", i, std::string(1 << 20, 'x')), ""}});
  const KeyTree::Page searched = *Tree().Search("none", "", 1000);
  EXPECT_EQ(searched.keys, 32);
  EXPECT_TRUE(searched.next.starts_with("32"));
  EXPECT_EQ(Tree().Level("", "/", "", 1000)->entries.size(), 32u);
}

TEST_F(KeyTreeTest, TellsWhatChangedLast) {
  const auto describe = [&](int64_t after, size_t limit) {
    const KeyTree::Changes recent = *Tree().Recent(after, limit);
    std::string text;
    for (const KeyTree::Change& change : recent.changes) {
      text += fmt::format("{}@{}{} ", change.key, change.revision, change.created ? "+" : "");
    }
    return text + (recent.more ? "…" : "");
  };
  EXPECT_EQ(describe(0, 3), "");
  member_.Put({{"a", "1"}, {"b", "1"}});
  member_.Put({{"a", "2"}});
  for (int i = 0; i < 600; ++i) member_.Put({{"c", "x"}});
  EXPECT_EQ(describe(0, 2), "c@603 c@602 …");
  EXPECT_EQ(describe(602, 5), "c@603 ");
  EXPECT_TRUE(describe(0, 1000).ends_with("c@4+ a@3 b@2+ a@2+ ")) << describe(0, 1000);
  // Large transactions just before do not hide the last changes.
  std::vector<std::pair<std::string, std::string>> many;
  for (int i = 0; i < 1000; ++i) many.emplace_back(fmt::format("many/{}", i), "");
  for (int i = 0; i < 50; ++i) member_.Put(many);
  member_.Put({{"c", "x"}});
  EXPECT_EQ(describe(0, 2), "c@654 many/999@653 …");
}

}  // namespace
}  // namespace kvorum::member
