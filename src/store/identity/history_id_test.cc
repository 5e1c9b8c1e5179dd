#include "store/identity/history_id.h"

#include <vector>

#include "gtest/gtest.h"

namespace kvorum::identity {
namespace {

HistoryId Id(std::string_view text) { return ParseHistoryId(text).value_or(HistoryId{.value = 0xbad}); }

TEST(HistoryId, MatchesOnlyItsOwnHistory) {
  struct Row {
    std::string_view a;
    std::string_view b;
    bool matches;
    std::string_view why;
  };
  const std::vector<Row> rows = {
      {"0/0/", "a/0/", true, "a peer without an ID gets etcd's rules"},
      {"0/0/", "0/a/revision 5", true, "also beside a restored member"},
      {"0/00/", "0/00/", true, "two initial members"},
      {"0/00/", "a/0/", true, "a late initial member"},
      {"0/00/", "0/a/revision 5", false, "an empty bootstrap and a restored member"},
      {"0/00/", "b/0/a snapshot", false, "an empty bootstrap and a restored cluster"},
      {"a/0/", "a/0/", true, "one cluster"},
      {"a/0/", "b/0/", false, "two bootstraps with the same flags"},
      {"a/0/", "b/a/", false, "a forced start and its parent"},
      {"b/a/", "c/a/", false, "two forced starts"},
      {"0/a/revision 5", "0/a/revision 5", true, "restored separately from one snapshot"},
      {"0/a/revision 5", "0/a/revision 6", false, "restored from different snapshots"},
      {"0/a/revision 5", "0/a/a snapshot", true, "restored by different tools"},
      {"0/a/revision 5", "b/a/revision 5", true, "a late member of a restored cluster"},
      {"0/a/revision 5", "a/0/", false, "the cluster that the snapshot came from"},
      {"0/a/a snapshot", "b/a/", false, "a forced start of that cluster"},
      {"0/0/revision 5", "a/0/", false, "the same cluster, if the snapshot is older than the ID"},
      {"0/b/revision 5", "b/a/revision 5", false, "a restored cluster and the restore of its own snapshot"},
  };
  for (const Row& row : rows) {
    EXPECT_EQ(Match(Id(row.a), Id(row.b)), row.matches) << row.why;
    EXPECT_EQ(Match(Id(row.b), Id(row.a)), row.matches) << row.why;
  }
}

TEST(HistoryId, IsAdoptedOnlyOnce) {
  EXPECT_EQ(Adopt(Id("0/0/"), Id("a/0/")), Id("a/0/"));
  EXPECT_EQ(Adopt(Id("0/0/"), Id("0/a/revision 5")), Id("0/a/revision 5"));
  EXPECT_EQ(Adopt(Id("0/a/revision 5"), Id("b/a/revision 5")), Id("b/a/revision 5"));
  EXPECT_EQ(Adopt(Id("0/a/revision 5"), Id("a/0/")), Id("0/a/revision 5"));
  EXPECT_EQ(Adopt(Id("b/a/"), Id("a/0/")), Id("b/a/"));
  EXPECT_EQ(Adopt(Id("a/0/"), Id("0/0/")), Id("a/0/"));
}

TEST(HistoryId, FollowsFromTheDataDirectory) {
  struct Row {
    StoredHistory stored;
    std::string_view expected;
    std::string_view why;
  };
  const std::vector<Row> rows = {
      {{}, "0/0/", "an empty directory"},
      {{.is_unused = true}, "0/0/", "an interrupted bootstrap"},
      {{.recorded = Id("b/a/"), .replicated = Id("a/0/"), .has_served = true}, "b/a/", "just forced"},
      {{.replicated = Id("a/0/"), .has_served = true}, "a/0/", "the identity file was lost"},
      {{.replicated = Id("a/0/")}, "0/0/", "a new member that may be replaying a parent history"},
      {{.replicated = Id("a/0/"), .origin = "revision 5", .is_unused = true}, "0/a/revision 5", "restored"},
      {{.replicated = Id("a/0/"), .is_unused = true}, "0/a/a snapshot", "restored by etcd's tools"},
      {{.origin = "revision 5", .is_unused = true}, "0/0/revision 5", "restored from etcd's snapshot"},
      {{.replicated = Id("0/a/revision 5"), .is_unused = true}, "0/a/revision 5", "restored and restarted"},
      {{.is_unused = true, .restored_point = "revision 7"},
       "0/0/revision 7",
       "etcd's snapshot and etcd's tools"},
      {{.recorded = Id("0/00/"), .is_unused = true}, "0/00/", "an initial member that has restarted"},
      {{.origin = "revision 5", .has_served = true}, "0/0/", "restored by an older release"},
  };
  for (const Row& row : rows) EXPECT_EQ(Encode(HistoryAtStart(row.stored)), row.expected) << row.why;
}

TEST(HistoryId, MalformedTextIsRejected) {
  for (const char* text : {"", "a", "a/b", "/b/", "a//", "x/b/", "a/b/\n", "10000000000000000/0/"})
    EXPECT_FALSE(ParseHistoryId(text)) << text;
  EXPECT_FALSE(ParseHistoryId("a/b/" + std::string(201, 's')));
  EXPECT_EQ(Describe(Id("b/a/revision 5/6")), "history b (restored from revision 5/6 of a)");
}

}  // namespace
}  // namespace kvorum::identity
