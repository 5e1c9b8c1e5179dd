#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "node/member/errors.h"
#include "sim/scenarios/scene.h"
#include "store/apply/entry_view.h"

namespace kvorum::sim {
namespace {

using apply::RequestKind;

/// Three voters and a shadow. Checks the invariant on every Raft message: the only entries that a shadow
/// creates are its own attributes.
class ShadowScenario : public ::testing::Test {
 protected:
  ShadowScenario() {
    shadow_.MakeShadow();
    scene_.tap().SetFilter([this](const raft::Message& message) {
      for (const raft::Entry& entry : message.entries) Check(message, entry);
      return true;
    });
    scene_.Start(shadow_);
  }
  ~ShadowScenario() override { scene_.tap().SetFilter(nullptr); }

  void Check(const raft::Message& message, const raft::Entry& entry) {
    const uint64_t id = shadow_.id().value();
    const std::optional<apply::EntryView> view =
        entry.type == raft::EntryType::kNormal ? apply::ParseEntry(entry.data.view()) : std::nullopt;
    const bool is_forwarded = message.type == raft::MessageType::kProp && message.from.value() == id;
    // A leader appends its own proposals directly. A request's ID begins with the end of the member's ID.
    if (!is_forwarded && !(view && view->id.value() >> 48 == (id & 0xffff))) return;
    EXPECT_TRUE(view && view->kind == apply::KindNumber(RequestKind::kClusterMemberAttrSet))
        << "the shadow has proposed " << (view ? apply::KindName(view->kind) : "a change of the membership");
    ++own_entries_;
  }

  /// Calls `ask(done)`, and waits for the status.
  template <typename Ask>
  absl::Status Await(Ask ask) {
    auto status = std::make_shared<std::optional<absl::Status>>();
    ask([status](absl::Status result) { *status = std::move(result); });
    scene_.Until([&] { return status->has_value(); });
    return status->value_or(absl::DeadlineExceededError("no answer"));
  }
  void Promote() {
    ASSERT_EQ(Await([this](const auto& done) {
                scene_.Leader().member()->membership().ChangeAsLeader(
                    raft::ConfChangeType::kAddNode, *shadow_.member()->cluster().Find(shadow_.id()),
                    scene_.Leader().member()->applied_index(),
                    [done](const auto& members) { done(members.status()); });
              }),
              absl::OkStatus());
    scene_.Settle();
  }
  void TryEveryKindOfProposal() {
    member::Member& member = *shadow_.member();
    etcdserverpb::PutRequest put;
    put.set_key("key");
    EXPECT_EQ(scene_.Propose(shadow_, RequestKind::kPut, put), member::ShadowError());
    etcdserverpb::AlarmRequest alarm;
    alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    alarm.set_alarm(etcdserverpb::NOSPACE);
    EXPECT_EQ(Await([&](const auto& done) {
                member.writes().ProposeOwn({RequestKind::kAlarm, alarm.SerializeAsString()},
                                           member::Leader::kAny,
                                           [done](const apply::Result& result) { done(result.status); });
              }),
              member::ShadowError());
    EXPECT_EQ(Await([&](const auto& done) {
                member.membership().Remove(member.id(), MonotonicTime::max(),
                                           [done](const auto& members) { done(members.status()); });
              }).ok(),
              false);
    member.RequestSnapshot();
  }

  Scene scene_{Scene::Options{.repair = {.scrub_interval = std::chrono::seconds(2),
                                         .initial_corrupt_check = true,
                                         .corrupt_check_time = std::chrono::seconds(1)}}};
  Node& shadow_ = scene_.Add(/*learner=*/true);
  int own_entries_ = 0;
};

TEST_F(ShadowScenario, AShadowProposesNothingButItsAttributes) {
  for (int round = 0; round < 3; ++round) {
    Node& leader = scene_.Leader();
    scene_.Put(leader, "key", std::to_string(round));
    TryEveryKindOfProposal();
    shadow_.member()->database().SetQuota(1, /*stretches=*/false);
    scene_.Put(leader, "over the shadow's quota", "value");
    scene_.Restart(leader);
    scene_.Let(5 * kSecond);
    EXPECT_EQ(scene_.Get(shadow_, "key"), std::to_string(round));
    EXPECT_FALSE(shadow_.member()->condition().integrity.differs_from_voter);
    scene_.Restart(shadow_, /*power_cut=*/true);
  }
  EXPECT_GT(own_entries_, 0);
  EXPECT_TRUE(scene_.Leader().member()->alarms().empty());
}

TEST_F(ShadowScenario, APromotedShadowWithTheLongestLogIsElectedAndPassesLeadershipOn) {
  Promote();
  Node& leader = scene_.Leader();
  scene_.Grant(leader, 7, 3);
  scene_.Put(leader, "leased", "value", 7);
  scene_.Settle();
  for (Node* node : scene_.nodes()) {
    if (node != &leader && node != &shadow_) scene_.network().Cut(leader.host(), node->host());
  }
  etcdserverpb::PutRequest put;
  put.set_key("only on the leader and the shadow");
  EXPECT_FALSE(scene_.Ask(leader, put, 300 * kMillisecond).ok());
  leader.Kill(false);
  // Every quorum now includes the shadow, which votes for no shorter log.
  ASSERT_TRUE(scene_.Until([this] { return shadow_.member()->status().is_leader; }));
  TryEveryKindOfProposal();
  ASSERT_TRUE(scene_.Until([this] { return &scene_.Leader() != &shadow_; }, 3 * kSecond));
  scene_.Put(scene_.Leader(), "key", "value");
  EXPECT_TRUE(scene_.Until([this] { return scene_.Get(shadow_, "leased") == "(none)"; }));
}

}  // namespace
}  // namespace kvorum::sim
