#include "store/apply/control_entry.h"

#include "base/wire.h"
#include "consensus/raft/codec.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/apply/testing/replica.h"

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
    const std::string request = EncodeControl(AbilitySwitch{.abilities = abilities, .found_at = found_at});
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
  const cluster::Abilities subset = {*all_.begin()};
  Publish(kOther, subset);
  EXPECT_EQ(in_use(), subset);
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

TEST_F(AbilityRequests, TheEntriesOfEarlierReleasesChangeTheSettings) {
  ASSERT_TRUE(replica_.Add(RequestKind::kLeaseCheckpoint, "\xb8\x06\x01").ok());
  ASSERT_TRUE(replica_.Add(RequestKind::kLeaseCheckpoint, "\xc0\x06\x05").ok());
  const settings::Settings quota = settings::ChangeOf(settings::kQuota, {.number = 7, .flag = 2});
  ASSERT_TRUE(replica_.Add(RequestKind::kLeaseCheckpoint, EncodeControl(quota)).ok());
  const settings::Settings before = replica_.state().cluster().settings();
  EXPECT_EQ(before.Number(settings::kPaused), 1);
  EXPECT_EQ(before.Number(settings::kVoters), 5);
  EXPECT_EQ(before.Number(settings::kQuota), 7);
  replica_.Commit();
  ASSERT_TRUE(replica_.Restart().ok());
  EXPECT_EQ(replica_.state().cluster().settings(), before);

  const auto settings_without = [this](std::string_view record) {
    replica_.state().backend().Delete(backend::Bucket::kCluster, record);
    replica_.Commit();
    EXPECT_TRUE(replica_.Restart().ok());
    return replica_.state().cluster().settings();
  };
  // Releases up to 0.3 wrote only the separate records.
  EXPECT_EQ(settings_without(cluster::kSettingsKey).Number(settings::kVoters), 5);
  EXPECT_TRUE(replica_.state().cluster().is_paused());

  replica_.state().cluster().SetSettings(before);
  EXPECT_EQ(settings_without("kvorumPaused"), before);
  EXPECT_EQ(settings_without(cluster::kVotersKey), before);
}

TEST_F(AbilityRequests, PeerEncryptionThatEndedUnderAnEarlierReleaseIsForgotten) {
  cluster::Cluster& members = replica_.state().cluster();
  members.UpdateAttributes(MemberId(kOther), "other", {"http://other"}, cluster::Cluster::Persist::kYes);
  members.SetSettings(settings::ChangeOf(settings::kPeerEncryption, {.number = 1, .flag = 1}));
  const auto is_on_after_restart = [this] {
    replica_.Commit();
    EXPECT_TRUE(replica_.Restart().ok());
    return replica_.state().cluster().settings().Number(settings::kPeerEncryption) != 0;
  };
  EXPECT_TRUE(is_on_after_restart());
  replica_.state().cluster().Announce(MemberId(kOther), {}, applied());
  EXPECT_FALSE(is_on_after_restart());
}

TEST(ControlEntry, HasTheBytesThatEarlierReleasesRead) {
  const std::pair<Control, std::string> rows[] = {
      {std::monostate(), ""},
      {DigestRequest(), "\xd8\x06\x01"},
      {Hold{9, Hold::Rollback::kDone}, "\xc8\x06\x09\xd0\x06\x02"},
      {AbilitySwitch{{"x"}, 4}, "\xaa\x06\x01x\xb0\x06\x04"},
      {settings::ChangeOf(settings::kPaused, {.number = 1}), "\xea\x06"}};
  for (const auto& [control, start] : rows) {
    EXPECT_THAT(EncodeControl(control), ::testing::StartsWith(start));
    EXPECT_TRUE(ParseControl(EncodeControl(control)) == control) << control.index();
  }
}

}  // namespace
}  // namespace kvorum::apply
