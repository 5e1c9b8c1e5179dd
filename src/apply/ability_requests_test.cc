#include "apply/ability_requests.h"

#include "apply/testing/replica.h"
#include "base/wire.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "raft/codec.h"

namespace kvorum::apply {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class AbilityRequests : public ::testing::Test {
 protected:
  AbilityRequests() {
    for (const uint64_t id : {Replica::kId.value(), kOther}) {
      AddMember(id);
      Publish(id, all_);
    }
  }

  void AddMember(uint64_t id) {
    const cluster::Member member{.id = MemberId(id), .peer_urls = {"http://" + std::to_string(id)}};
    const raft::ConfChange change{.node_id = raft::NodeId(id),
                                  .context = Bytes::Copy(cluster::ToJson(member))};
    EXPECT_TRUE(replica_.Add(raft::EntryType::kConfChange, raft::Encode(change)).ok());
  }
  void Publish(uint64_t id, const cluster::Abilities& abilities) {
    std::string request;
    wire::AppendUint(request, 1, id);
    AppendAbilities(request, abilities);
    EXPECT_TRUE(replica_.Add(RequestKind::kClusterMemberAttrSet, request).ok());
  }
  uint64_t applied() { return replica_.state().backend().applied().index; }
  absl::Status Use(const cluster::Abilities& abilities, uint64_t found_at) {
    const std::string request = EncodeAbilitySwitch({.abilities = abilities, .found_at = found_at});
    return replica_.Add(RequestKind::kLeaseCheckpoint, request).status();
  }
  cluster::Abilities in_use() { return replica_.state().cluster().abilities_in_use(); }

  static constexpr uint64_t kOther = 7;
  const cluster::Abilities all_ = cluster::KnownAbilities();
  Observer observer_;
  Replica replica_{&observer_};
};

TEST_F(AbilityRequests, AreUsedFromTheSwitchOnAndAfterARestart) {
  EXPECT_THAT(in_use(), IsEmpty());
  ASSERT_TRUE(Use(all_, applied()).ok());
  EXPECT_EQ(in_use(), all_);
  replica_.Commit();
  ASSERT_TRUE(replica_.Restart().ok());
  EXPECT_EQ(in_use(), all_);
}

TEST_F(AbilityRequests, EndWithTheEntryThatShowsAMemberWithoutThem) {
  ASSERT_TRUE(Use(all_, applied()).ok());
  const cluster::Abilities one = {*all_.begin()};
  Publish(kOther, one);
  EXPECT_EQ(in_use(), one);
  AddMember(kOther + 1);
  EXPECT_THAT(in_use(), IsEmpty());
}

TEST_F(AbilityRequests, ASwitchThatAMemberHasOvertakenDoesNothing) {
  const uint64_t found_at = applied();
  Publish(kOther, {});
  ASSERT_TRUE(Use(all_, found_at).ok());
  EXPECT_THAT(in_use(), IsEmpty());
}

TEST_F(AbilityRequests, AMemberThatLacksOneInUseIsRefusedWithTheWayOut) {
  replica_.state().cluster().UseAbilities({"flying"}, applied());
  replica_.Commit();
  EXPECT_THAT(std::string(replica_.Restart().message()), HasSubstr("--disable-abilities=flying"));
}

TEST_F(AbilityRequests, ASwitchToAnUnknownOneStopsTheMember) {
  EXPECT_THAT(std::string(Use({"flying"}, applied()).message()),
              HasSubstr("\"flying\", which this release lacks"));
}

}  // namespace
}  // namespace kvorum::apply
