#include <utility>
#include <vector>

#include "apply/request.h"
#include "base/wire.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "member/testing/world.h"
#include "raft/codec.h"

// Starts a member on a Raft log that another program wrote.

namespace kvorum::member {
namespace {

using apply::BuildLegacyPut;
using apply::RequestId;
using apply::RequestKind;
using std::chrono::seconds;
using ::testing::HasSubstr;

raft::Entry Normal(std::string_view data) { return {.data = Bytes::Copy(data)}; }

raft::Entry Request(RequestKind kind, std::string_view body) {
  return Normal(apply::BuildEntry(kind, body, RequestId(7), {}).view());
}

/// The body of a kClusterMemberAttrSet.
std::string Attributes(MemberId id, std::string_view name) {
  std::string attributes;
  wire::AppendBytes(attributes, 1, name);
  std::string body;
  wire::AppendUint(body, 1, id.value());
  wire::AppendBytes(body, 2, attributes);
  return body;
}

raft::Entry Change(const raft::ConfChange& change) {
  return {.type = raft::EntryType::kConfChange, .data = Bytes::Copy(raft::Encode(change))};
}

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
  ASSERT_TRUE(StartOn(world, {Change({.type = raft::ConfChangeType::kAddLearnerNode,
                                      .node_id = raft::NodeId(other.value()),
                                      .context = Bytes::Copy(R"({"id":153,"peerURLs":["http://a:1"]})")}),
                              Request(RequestKind::kClusterMemberAttrSet, Attributes(other, "caf\xe9"))})
                  .ok());
  EXPECT_TRUE(world.fatal().ok());
  cluster::Cluster stored(World::kId, World::kClusterId, &world.backend());
  ASSERT_TRUE(stored.Load().ok());
  EXPECT_EQ(world.member().cluster().Find(other)->name, "caf\xef\xbf\xbd");
  EXPECT_EQ(stored.Find(other)->name, "caf\xef\xbf\xbd");
}

TEST(FoundEntry, IsPassedOverWhereNoRuleFits) {
  for (const raft::Entry& entry :
       {Request(RequestKind::kClusterMemberAttrSet, Attributes(MemberId(0x77), "unknown")),
        Request(RequestKind::kClusterVersionSet, "\x0a\x03new"),
        Request(RequestKind::kLeaseGrant, "\x0a\x01x"), Change({.type = raft::ConfChangeType::kAddNode}),
        Change({.type = raft::ConfChangeType::kUpdateNode}),
        raft::Entry{.type = raft::EntryType::kConfChange, .data = Bytes::Copy("\x12\x03PU")},
        Normal(BuildLegacyPut("/0/version", "none", RequestId(1)).view())}) {
    World world;
    ASSERT_TRUE(StartOn(world, {entry}).ok());
    ASSERT_TRUE(world.fatal().ok()) << world.fatal();
    EXPECT_EQ(world.member().cluster().members().size(), 1u);
    EXPECT_TRUE(world.Put("k", "v").status.ok());
  }
}

TEST(FoundEntry, OfALaterReleaseIsNamedAndLeftForIt) {
  World world;
  const absl::Status status = StartOn(world, {Request(static_cast<RequestKind>(1400), "")});
  EXPECT_THAT(std::string(status.message()), HasSubstr("a request from a newer release (field 1400)"));
  world.set_entries_before_start({});
  EXPECT_TRUE(world.Start().ok()) << "nothing was harmed";
  EXPECT_TRUE(world.Put("k", "v").status.ok());

  ASSERT_TRUE(StartOn(world, {Request(RequestKind::kClusterVersionSet,
                                      "\x0a\x05"
                                      "9.0.0")})
                  .ok());
  EXPECT_THAT(std::string(world.fatal().message()), HasSubstr("server version is lower"));
}

}  // namespace
}  // namespace kvorum::member
