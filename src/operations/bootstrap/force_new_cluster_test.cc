#include "operations/bootstrap/force_new_cluster.h"

#include <algorithm>

#include "base/testing/fault_env.h"
#include "base/wire.h"
#include "consensus/raft/codec.h"
#include "gtest/gtest.h"
#include "store/apply/entry_applier.h"
#include "store/apply/errors.h"
#include "store/backend/memory_backend.h"

namespace kvorum::bootstrap {
namespace {

using raft::Index;
using raft::Term;

/// Member "a" of a cluster of three, whose log has the three members, and then `kData` entries.
class ForceNewClusterTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kData = 4;

  ForceNewClusterTest() {
    options_.name = "a";
    options_.entropy = [] { return 0xf0; };
    options_.data_dir = "data";
    options_.initial_cluster = {{"a", {"http://a:1"}}, {"b", {"http://b:1"}}, {"c", {"http://c:1"}}};
    options_.advertise_peer_urls = {"http://a:1"};
    options_.wal.env = &env_;
    options_.wal.segment_size_bytes = 64 << 10;
  }

  absl::StatusOr<Prepared> Start() {
    absl::StatusOr<Prepared> prepared = Prepare(options_);
    if (!prepared.ok()) return prepared;
    if (absl::Status status = Finish(options_, *backend_, *prepared); !status.ok()) return status;
    return prepared;
  }
  /// A first run, whose log knows of `commit`, and whose database has everything up to `applied`. The first
  /// put may be preceded by a removal of this member.
  void Run(uint64_t commit, uint64_t applied, bool removes_self = false) {
    absl::StatusOr<Prepared> first = Start();
    ASSERT_TRUE(first.ok()) << first.status();
    self_ = first->start.id;
    std::vector<raft::Entry> entries;
    const auto add = [&entries](const raft::ConfChange& change) {
      entries.push_back({.type = raft::EntryType::kConfChange, .data = Bytes::Copy(raft::Encode(change))});
    };
    for (cluster::Member member : first->start.bootstrap_members) {
      if (member.id == self_) member.role = own_role_;
      add({.type = member.votes() ? raft::ConfChangeType::kAddNode : raft::ConfChangeType::kAddLearnerNode,
           .node_id = raft::NodeId(member.id.value()),
           .context = Bytes::Copy(cluster::ToJson(member))});
    }
    // Raft needs a voter first.
    std::stable_partition(entries.begin(), entries.end(), [](const raft::Entry& entry) {
      return raft::DecodeConfChange(entry.data.view())->type == raft::ConfChangeType::kAddNode;
    });
    if (removes_self)
      add({.type = raft::ConfChangeType::kRemoveNode, .node_id = raft::NodeId(self_.value())});
    for (uint64_t i = 0; i < kData; ++i) {
      std::string put;
      wire::AppendBytes(put, 1, std::to_string(i));
      std::string request;
      wire::AppendBytes(request, apply::KindNumber(apply::RequestKind::kPut), put);
      entries.push_back({.data = Bytes::Copy(request)});
    }
    for (size_t i = 0; i < entries.size(); ++i) {
      entries[i].term = Term(2);
      entries[i].index = Index(i + 1);
    }
    const wal::Batch batch{.hard_state = {.term = Term(2), .commit = Index(commit)}, .entries = entries};
    ASSERT_TRUE(first->wal->Save(std::span(&batch, 1)).ok());
    ASSERT_TRUE(first->wal->Sync().ok());
    apply::State state(StateOptions(), &nobody_);
    ASSERT_TRUE(state.Open(raft::MemoryStorage()).ok());
    apply::EntryApplier applier(&state);
    for (const raft::Entry& entry : std::span(entries).first(applied))
      ASSERT_TRUE(applier.Apply(entry, [](apply::RequestId) { return false; }).ok());
    options_.force_new_cluster = true;
  }
  apply::StateOptions StateOptions() const {
    return {.local = self_,
            .cluster = ClusterId(1),
            .quota_bytes = -1,
            .backend = backend_.get(),
            .clock = &SystemClock(),
            .v2_clock = &SystemClock()};
  }
  /// The member is alone, and has all puts.
  void ExpectForced(const absl::StatusOr<Prepared>& forced, bool is_raised) {
    ASSERT_TRUE(forced.ok()) << forced.status();
    const raft::MemoryStorage& log = *forced->start.log;
    const raft::HardState hard_state = log.GetInitialState()->hard_state;
    EXPECT_EQ(hard_state.commit, log.LastIndex());
    apply::State state(StateOptions(), &nobody_);
    ASSERT_TRUE(state.Open(log).ok());
    EXPECT_EQ(state.conf_state().voters, std::vector{raft::NodeId(self_.value())});
    ASSERT_EQ(state.cluster().members().size(), 1U);
    EXPECT_EQ(state.cluster().members()[0].peer_urls, options_.advertise_peer_urls);
    EXPECT_EQ(state.store().key_count(),
              kData + (is_raised ? 1 : 0));  // as in etcd, the raise counts as a key
    const auto revision = static_cast<uint64_t>(state.store().current_revision());
    for (const uint64_t number :
         {revision, hard_state.term.value(), state.auth().revision(), state.v2().store().index()})
      EXPECT_EQ(number > 1'000'000'000'000, is_raised) << number;
    EXPECT_EQ(state.store().compact_revision() == state.store().current_revision(), is_raised);
    EXPECT_EQ(log.FirstIndex() > log.LastIndex(), is_raised);
  }

  kvorum::testing::FaultEnv env_;
  Options options_;
  MemberId self_;
  cluster::Role own_role_ = cluster::Role::kVoter;
  apply::Observer nobody_;
  std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
};

TEST_F(ForceNewClusterTest, KeepsTheWholeLogAndRaisesTheRevisionOnce) {
  Run(/*commit=*/4, /*applied=*/5);
  ExpectForced(Start(), /*is_raised=*/true);
  const backend::AppliedPosition position = backend_->applied();
  for (const bool again : {true, false}) {
    options_.force_new_cluster = again;
    ExpectForced(Start(), /*is_raised=*/true);
    EXPECT_EQ(backend_->applied().index, position.index);
  }
}

TEST_F(ForceNewClusterTest, ADatabaseWithoutAPastLearnsItFromTheLog) {
  Run(/*commit=*/7, /*applied=*/0);
  ExpectForced(Start(), /*is_raised=*/true);
}

TEST_F(ForceNewClusterTest, OneOfTwoVotersKeepsItsRevisions) {
  options_.initial_cluster.erase("c");
  Run(/*commit=*/3, /*applied=*/2);
  ExpectForced(Start(), /*is_raised=*/false);
}

TEST_F(ForceNewClusterTest, AMemberThatIsAloneKeepsItsWholeLog) {
  options_.initial_cluster = {{"a", {"http://a:1"}}};
  Run(/*commit=*/2, /*applied=*/1);
  const absl::StatusOr<Prepared> forced = Start();
  ASSERT_TRUE(forced.ok()) << forced.status();
  EXPECT_EQ(forced->start.log->FirstIndex(), Index(1));
  EXPECT_EQ(forced->start.log->LastIndex(), Index(1 + kData));
}

TEST_F(ForceNewClusterTest, ALearnerBecomesTheVoter) {
  own_role_ = cluster::Role::kLearner;
  Run(/*commit=*/7, /*applied=*/7);
  ExpectForced(Start(), /*is_raised=*/true);
}

TEST_F(ForceNewClusterTest, AnUncommittedRemovalOfTheMemberIsVoid) {
  Run(/*commit=*/3, /*applied=*/3, /*removes_self=*/true);
  ExpectForced(Start(), /*is_raised=*/true);
}

TEST_F(ForceNewClusterTest, ACommittedRemovalOfTheMemberHolds) {
  Run(/*commit=*/4, /*applied=*/3, /*removes_self=*/true);
  EXPECT_EQ(Start().status(), apply::RemovedError());
}

TEST_F(ForceNewClusterTest, WithoutALogItIsANewClusterAsConfigured) {
  options_.force_new_cluster = true;
  const absl::StatusOr<Prepared> prepared = Start();
  ASSERT_TRUE(prepared.ok()) << prepared.status();
  EXPECT_EQ(prepared->start.bootstrap_members.size(), 3u);
}

}  // namespace
}  // namespace kvorum::bootstrap
