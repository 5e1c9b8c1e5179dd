#include "cmd/kvorumctl/change_summary.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

archive::Change DeletionAt(int64_t revision, const std::string& key, int64_t unix_seconds = 1,
                           const std::string& user = "") {
  return {.revision = revision, .unix_seconds = unix_seconds, .user = user, .key = key, .is_deletion = true};
}

std::vector<std::string> UndoCommands(const std::string& prefix,
                                      const std::vector<archive::Change>& changes) {
  ChangeSummary summary(prefix);
  for (const archive::Change& change : changes) summary.Add(change, /*is_listed=*/change.is_deletion);
  std::vector<std::string> commands;
  for (const ChangeSummary::Deletion& deletion : summary.Deletions())
    commands.push_back(deletion.UndoCommand().substr(std::string_view("kvorumctl rollback ").size()));
  return commands;
}

TEST(ChangeSummary, AMassDeletionComesFirstUnderItsOwnPrefix) {
  ChangeSummary summary("");
  for (int i = 0; i < 50; ++i) summary.Add({.key = "/busy/a"}, true);
  for (const char* key : {"/apps/shop/a/1", "/apps/shop/b"}) summary.Add(DeletionAt(60, key), true);
  const std::vector<ChangeSummary::Group> groups = summary.Groups();
  ASSERT_EQ(groups.size(), 2);
  EXPECT_EQ(groups[0].prefix, "/apps/shop/");
  EXPECT_EQ(groups[0].deleted, 2);
  EXPECT_EQ(groups[1].changed, 50);
}

TEST(ChangeSummary, APauseOrAnotherUserEndsADeletion) {
  EXPECT_THAT(
      UndoCommands("", {DeletionAt(2, "a/old/1"), DeletionAt(5, "a/x/1", 60), DeletionAt(6, "a/x/2", 61),
                        DeletionAt(7, "a/y/1", 61, "bob"), DeletionAt(9, "-b/it's", 70)}),
      ::testing::ElementsAre("a/x/ --to 4", ::testing::StartsWith("--exact --to 8 -- '-b/it")));
}

TEST(ChangeSummary, TheUndoRestoresEveryKeyThatItCounts) {
  EXPECT_THAT(UndoCommands("", {DeletionAt(4, "s/tmp"),
                                {.revision = 5, .key = "s/b", .is_creation = true},
                                DeletionAt(6, "s/a"),
                                DeletionAt(6, "s/b"),
                                DeletionAt(6, "s/c")}),
              ::testing::ElementsAre("s/ --to 5"));
}

TEST(ChangeSummary, APrefixWithANullByteGetsNoCommand) {
  const ChangeSummary::Deletion deletion{.prefix = std::string("a\0/", 3), .keys = 2, .first_revision = 5};
  EXPECT_EQ(deletion.UndoCommand(), "");
}

TEST(ChangeSummary, OneRequestIsOneDeletionAcrossGroups) {
  EXPECT_THAT(
      UndoCommands("shop/", {DeletionAt(5, "shop/a/1"), DeletionAt(5, "shop/b/1"), DeletionAt(5, "shop/c")}),
      ::testing::ElementsAre("shop/ --to 4"));
}

TEST(ChangeSummary, DeletionsOfDifferentResourcesStayApart) {
  EXPECT_THAT(
      UndoCommands("", {DeletionAt(5, "/registry/secrets/a/b"), DeletionAt(6, "/registry/configmaps/c/d")}),
      ::testing::ElementsAre("/registry/configmaps/c/d --exact --to 5",
                             "/registry/secrets/a/b --exact --to 4"));
}

TEST(ChangeSummary, ANamespaceIsUndoneFromBeforeItsDeletionBegan) {
  const std::string key = "/registry/namespaces/shop";
  const std::string terminating = R"({"metadata":{"uid":"n","deletionTimestamp":"2026-05-01T10:30:00Z"}})";
  EXPECT_THAT(UndoCommands("/registry/", {{.revision = 3, .key = key, .value = R"({"metadata":{"uid":"n"}})"},
                                          DeletionAt(4, "/registry/pods/default/a"),
                                          {.revision = 7, .key = key, .value = terminating},
                                          DeletionAt(8, "/registry/secrets/shop/a"),
                                          {.revision = 9, .key = key, .value = terminating},
                                          DeletionAt(10, key)}),
              ::testing::ElementsAre("--kubernetes-namespace shop --to 6"));
}

}  // namespace
}  // namespace kvorum::ctl
