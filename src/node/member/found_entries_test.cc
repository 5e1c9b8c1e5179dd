#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/member/testing/world.h"
#include "store/apply/request.h"
#include "store/apply/testing/entries.h"

// Starts a member on a Raft log that another program wrote.

namespace kvorum::member {
namespace {

using apply::BuildLegacyPut;
using apply::RequestId;
using apply::RequestKind;
using std::chrono::seconds;
using ::testing::HasSubstr;

/// Appends `entries` to the member's WAL, and starts the member.
absl::Status StartOn(World& world, std::vector<raft::Entry> entries) {
  if (!world.up()) {
    EXPECT_TRUE(world.Start().ok());
  }
  world.Crash();
  raft::Index index = world.disk().entries().rbegin()->first;
  for (raft::Entry& entry : entries) {
    entry.term = raft::Term(2);
    entry.index = index = index + 1;
  }
  world.set_entries_before_start(std::move(entries));
  absl::Status status = world.Begin();
  if (status.ok()) world.Advance(seconds(2));
  return status;
}

TEST(FoundEntry, KeepsANameThatIsNotUtf8AsEtcdDoes) {
  World world;
  // The local member publishes its name again, so the test uses another member.
  const MemberId other(0x99);
  ASSERT_TRUE(
      StartOn(world, {apply::ChangeEntry({.type = raft::ConfChangeType::kAddLearnerNode,
                                          .node_id = raft::NodeId(other.value()),
                                          .context = Bytes::Copy(R"({"id":153,"peerURLs":["http://a:1"]})")}),
                      apply::RequestEntry(RequestKind::kClusterMemberAttrSet,
                                          apply::AttributesBody(other, "caf\xe9"))})
          .ok());
  EXPECT_TRUE(world.fatal().ok());
  cluster::Cluster stored(World::kId, World::kClusterId, &world.backend());
  ASSERT_TRUE(stored.Load().ok());
  EXPECT_EQ(world.member().cluster().Find(other)->name, "caf\xef\xbf\xbd");
  EXPECT_EQ(stored.Find(other)->name, "caf\xef\xbf\xbd");
}

TEST(FoundEntry, IsPassedOverWhereNoRuleFits) {
  for (const raft::Entry& entry :
       {apply::RequestEntry(RequestKind::kClusterMemberAttrSet,
                            apply::AttributesBody(MemberId(0x77), "unknown")),
        apply::RequestEntry(RequestKind::kClusterVersionSet, "\x0a\x03new"),
        apply::RequestEntry(RequestKind::kLeaseGrant, "\x0a\x01x"),
        apply::ChangeEntry({.type = raft::ConfChangeType::kAddNode}),
        apply::ChangeEntry({.type = raft::ConfChangeType::kUpdateNode}),
        raft::Entry{.type = raft::EntryType::kConfChange, .data = Bytes::Copy("\x12\x03PU")},
        apply::NormalEntry(BuildLegacyPut("/0/version", "none", RequestId(1)).view())}) {
    World world;
    ASSERT_TRUE(StartOn(world, {entry}).ok());
    ASSERT_TRUE(world.fatal().ok()) << world.fatal();
    EXPECT_EQ(world.member().cluster().members().size(), 1u);
    EXPECT_TRUE(world.Put("k", "v").status.ok());
  }
}

TEST(FoundEntry, OfALaterReleaseIsNamedAndLeftForIt) {
  World world;
  const absl::Status status = StartOn(world, {apply::RequestEntry(static_cast<RequestKind>(1400), "")});
  EXPECT_THAT(std::string(status.message()), HasSubstr("a request from a newer release (field 1400)"));
  world.set_entries_before_start({});
  EXPECT_TRUE(world.Start().ok()) << "nothing was harmed";
  EXPECT_TRUE(world.Put("k", "v").status.ok());

  ASSERT_TRUE(StartOn(world, {apply::RequestEntry(RequestKind::kClusterVersionSet,
                                                  "\x0a\x05"
                                                  "9.0.0")})
                  .ok());
  EXPECT_THAT(std::string(world.fatal().message()), HasSubstr("server version is lower"));
}

}  // namespace
}  // namespace kvorum::member
