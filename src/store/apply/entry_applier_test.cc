#include "store/apply/entry_applier.h"

#include <array>
#include <vector>

#include "base/random.h"
#include "consensus/raft/codec.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "store/apply/testing/entries.h"
#include "store/apply/testing/replica.h"

namespace kvorum::apply {
namespace {

using ::testing::ElementsAre;

std::string Put(std::string_view key, std::string_view value) {
  etcdserverpb::PutRequest request;
  request.set_key(std::string(key));
  request.set_value(std::string(value));
  return request.SerializeAsString();
}

std::string AddMember(uint64_t id) {
  const cluster::Member member{.id = MemberId(id), .peer_urls = {"http://" + std::to_string(id)}};
  return raft::Encode(
      raft::ConfChange{.node_id = raft::NodeId(id), .context = Bytes::Copy(cluster::ToJson(member))});
}

class Peers final : public Observer {
 public:
  void OnPeerAdded(const cluster::Member& peer) override { added.push_back(peer.id.value()); }
  std::vector<uint64_t> added;
};

TEST(EntryApplier, MakesTheStateFromAListOfEntries) {
  Peers peers;
  Replica replica(&peers);
  for (const uint64_t id : {Replica::kId.value(), uint64_t{7}}) {
    const auto outcome = replica.Add(raft::EntryType::kConfChange, AddMember(id));
    ASSERT_TRUE(outcome.ok());
    EXPECT_TRUE(outcome->for_core.has_value());
  }
  EXPECT_THAT(peers.added, ElementsAre(7)) << "of the others alone";
  EXPECT_EQ(replica.state().conf_state().voters.size(), 2u);

  const auto put = replica.Add(RequestKind::kPut, Put("k", "v"));
  ASSERT_TRUE(put.ok());
  EXPECT_EQ(put->result.revision, 2);
  EXPECT_EQ(replica.state().store().Range({.range = {.key = "k"}})->count, 1);
}

// Replaying the Raft log restores the changes that had not reached the disk.
TEST(EntryApplier, ComesToTheSameAfterARestart) {
  Observer observer;
  Replica replica(&observer);
  ASSERT_TRUE(replica.Add(raft::EntryType::kConfChange, AddMember(Replica::kId.value())).ok());
  ASSERT_TRUE(replica.Add(RequestKind::kPut, Put("a", "1")).ok());
  replica.Commit();
  ASSERT_TRUE(replica.Add(RequestKind::kPut, Put("b", "2")).ok());
  ASSERT_TRUE(replica.Add(RequestKind::kAuthUserAdd, "\x0a\x03joe").ok());
  const uint32_t hash = replica.state().store().Hash(0)->hash;
  ASSERT_TRUE(replica.Restart().ok());
  EXPECT_EQ(replica.state().store().Hash(0)->hash, hash);
  EXPECT_THAT(replica.state().auth().UserNames(), ElementsAre("joe"));
}

// The snapshot describes the members too, but in less detail than the database.
TEST(EntryApplier, ARestartAtASnapshotChangesNoMember) {
  using enum raft::ConfChangeType;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    Observer observer;
    Replica replica(&observer);
    ASSERT_TRUE(replica.Add(raft::EntryType::kConfChange, AddMember(Replica::kId.value())).ok());
    for (int step = 0; step < 15; ++step) {
      const cluster::Member member{.id = MemberId(1 + random.Below(4)),
                                   .peer_urls = {"http://m" + std::to_string(step)},
                                   .name = random.OneIn(1, 2) ? "initial" : "",
                                   .is_kvorum = random.OneIn(1, 3)};
      const raft::ConfChange change{
          .type = std::array{kAddNode, kAddLearnerNode, kUpdateNode, kRemoveNode}[random.Below(4)],
          .node_id = raft::NodeId(member.id.value()),
          .context = Bytes::Copy(cluster::ToJson(member))};
      const bool publishes = replica.state().cluster().Find(member.id) && random.OneIn(1, 3);
      ASSERT_TRUE(
          (publishes ? replica.Add(RequestKind::kClusterMemberAttrSet, AttributesBody(member.id, "published"))
                     : replica.Add(raft::EntryType::kConfChange, raft::Encode(change)))
              .ok());
      const std::vector<cluster::Member> before = replica.state().cluster().members();
      ASSERT_TRUE(replica.TakeSnapshot().ok());
      ASSERT_TRUE(replica.Restart().ok());
      ASSERT_EQ(replica.state().cluster().members(), before) << "seed " << seed << ", step " << step;
    }
  }
}

TEST(EntryApplier, AnEntryOfALaterReleaseIsLeftAlone) {
  Observer observer;
  Replica replica(&observer);
  ASSERT_TRUE(replica.Add(raft::EntryType::kConfChange, AddMember(Replica::kId.value())).ok());
  EXPECT_FALSE(replica.Add(static_cast<RequestKind>(1400), "").ok());
  EXPECT_EQ(replica.state().backend().applied().index, 1u) << "a later release applies it";
}

}  // namespace
}  // namespace kvorum::apply
