#include "cmd/kvorumctl/change_summary.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

TEST(ChangeSummary, AMassDeletionComesFirstUnderItsOwnPrefix) {
  ChangeSummary summary("");
  for (int i = 0; i < 50; ++i) summary.Add({.key = "/busy/a"});
  for (const char* key : {"/apps/shop/a/1", "/apps/shop/b"}) summary.Add({.key = key, .is_deletion = true});
  const std::vector<ChangeSummary::Group> groups = summary.Groups();
  ASSERT_EQ(groups.size(), 2);
  EXPECT_EQ(groups[0].prefix, "/apps/shop/");
  EXPECT_EQ(groups[0].deleted, 2);
  EXPECT_EQ(groups[1].changed, 50);
}

TEST(UndoCommand, NamesThePrefixAndTheRevisions) {
  EXPECT_EQ(UndoCommand({.prefix = "a/", .first_revision = 5, .last_revision = 7}),
            "kvorumctl rollback a/ --deleted 5-7");
  EXPECT_THAT(UndoCommand({.prefix = "-b/it's", .first_revision = 5, .last_revision = 5}),
              ::testing::StartsWith("kvorumctl rollback --deleted 5 -- '-b/it"));
  EXPECT_EQ(UndoCommand({.prefix = std::string("a\0/", 3), .first_revision = 5}), "");
}

}  // namespace
}  // namespace kvorum::ctl
