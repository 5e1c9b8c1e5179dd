#include "node/member/client_hold.h"

#include <optional>

#include "gtest/gtest.h"
#include "node/member/errors.h"
#include "node/member/testing/group.h"

namespace kvorum::member {
namespace {

using std::chrono::seconds;

void WaitInto(ClientHold& hold, std::optional<absl::Status>& result) {
  hold.Wait([&result](absl::Status status) { result = std::move(status); });
}

TEST(ClientHold, ALaterEntryDoesNotDelayEarlierCallers) {
  ClientHold hold;
  std::optional<absl::Status> first;
  std::optional<absl::Status> second;
  hold.Hold(5);
  WaitInto(hold, first);
  hold.Hold(9);
  WaitInto(hold, second);
  hold.Release(5);
  EXPECT_EQ(first, absl::OkStatus());
  EXPECT_EQ(second, std::nullopt);
  EXPECT_FALSE(hold.is_open());
  hold.Release(9);
  EXPECT_EQ(second, absl::OkStatus());
  EXPECT_TRUE(hold.is_open());
}

TEST(ClientHold, ARefusalOutlastsReleases) {
  ClientHold hold;
  int refusals = 0;
  hold.OnRefusal([&refusals] { ++refusals; });
  std::optional<absl::Status> result;
  hold.Hold(5);
  WaitInto(hold, result);
  hold.Refuse();
  hold.Refuse();
  hold.Release(5);
  EXPECT_EQ(result, OutvotedError());
  EXPECT_TRUE(hold.is_refusing());
  EXPECT_EQ(refusals, 1);
  hold.Resume();
  EXPECT_TRUE(hold.is_open());
}

TEST(ClientHold, AStopEndsTheWait) {
  ClientHold hold;
  std::optional<absl::Status> result;
  hold.Hold(5);
  WaitInto(hold, result);
  hold.Stop();
  EXPECT_EQ(result, StoppedError());
}

/// A put together with a read of a future revision.
etcdserverpb::TxnRequest ContestedTxn() {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::RangeRequest& range = *txn.add_success()->mutable_request_range();
  range.set_key("a");
  range.set_revision(1000);
  txn.add_success()->mutable_request_put()->set_key("a");
  return txn;
}

TEST(BesideEtcd, AContestedRequestIsRefusedWithoutAnEntry) {
  Group group;
  group.Begin(3);
  World& follower = group.Follower();
  follower.member().SetBesideEtcd(true);
  const uint64_t applied = follower.member().applied_index();
  const auto result = group.Do(follower, apply::RequestKind::kTxn, ContestedTxn(), seconds(1));
  EXPECT_EQ(result.value_or(apply::Result()).status, mvcc::FutureRevisionError());
  EXPECT_EQ(follower.member().applied_index(), applied);
}

TEST(BesideEtcd, ReadsAndWritesWaitAfterAContestedEntry) {
  Group group;
  group.Begin(3);
  World& follower = group.Follower();
  BesideEtcd& beside = follower.member().beside_etcd();
  follower.member().SetBesideEtcd(true);
  ASSERT_TRUE(group.Do(*group.Leader(), apply::RequestKind::kTxn, ContestedTxn(), seconds(1)).has_value());
  EXPECT_FALSE(group.Put(follower, "k", seconds(1)).has_value());
  EXPECT_FALSE(group.Read(follower, seconds(1)).has_value());
  EXPECT_EQ(group.Read(*group.Leader(), seconds(1)), absl::OkStatus());
  beside.hold.Release(beside.trace.events().contested_index);
  EXPECT_EQ(group.Read(follower, seconds(1)), absl::OkStatus());
  const health::Position position =
      beside.trace.At(follower.member().applied_index()).value_or(health::Position());
  EXPECT_EQ(position.revision, follower.member().current_revision());
}

}  // namespace
}  // namespace kvorum::member
