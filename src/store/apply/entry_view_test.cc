#include "store/apply/entry_view.h"

#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "store/apply/testing/entries.h"

namespace kvorum::apply {
namespace {

using ::testing::HasSubstr;

absl::Status Check(const raft::Entry& entry) {
  return CheckProposal(entry, [](const v2store::RequestView&) { return absl::OkStatus(); });
}

TEST(EntryView, RefusesProposalsThatWouldStopMembers) {
  const std::pair<raft::Entry, const char*> cases[] = {
      {NormalEntry("\x12\x03PU"), "no request"},
      {RequestEntry(RequestKind::kPut, "\x08\x01"), "a malformed Put request"},
      {RequestEntry(RequestKind::kClusterMemberAttrSet, AttributesBody(MemberId(0x1234), "caf\xe9")),
       "not UTF-8"},
      {RequestEntry(RequestKind::kClusterVersionSet, "\x0a\x03new"), "an invalid cluster version"},
      {RequestEntry(RequestKind::kClusterVersionSet,
                    "\x0a\x05"
                    "9.0.0"),
       "version of a newer release"},
      {RequestEntry(RequestKind::kLeaseCheckpoint, "\xaa\x06\x03new\xb0\x06\x09"),
       "capability of a newer release"},
      {RequestEntry(RequestKind::kAuthUserAdd, "\x0a\x01\xff"), "not UTF-8"},
      {RequestEntry(static_cast<RequestKind>(1400), ""), "a newer release (field 1400)"},
      {ChangeEntry({.type = raft::ConfChangeType::kAddNode}), "without a member"},
      {ChangeEntry({.type = raft::ConfChangeType::kAddNode, .node_id = raft::NodeId(5)}),
       "without the data of its member"},
      {ChangeEntry({.type = raft::ConfChangeType::kAddNode,
                    .node_id = raft::NodeId(5),
                    .context = Bytes::Copy(R"({"id":6,"peerURLs":["http://a:1"]})")}),
       "two different member IDs"},
  };
  for (const auto& [entry, why] : cases) {
    EXPECT_THAT(std::string(Check(entry).message()), HasSubstr(why));
  }
}

TEST(EntryView, LetsUsualProposalsPass) {
  etcdserverpb::PutRequest put;
  put.set_key("\xff");  // keys are bytes
  EXPECT_TRUE(Check(RequestEntry(RequestKind::kPut, put.SerializeAsString())).ok());
  EXPECT_TRUE(
      Check(RequestEntry(RequestKind::kClusterMemberAttrSet, AttributesBody(MemberId(0x1234), "caf\xc3\xa9")))
          .ok());
  EXPECT_TRUE(Check(NormalEntry(BuildLegacyPut("/0/version", "3.5.0", RequestId(1)).view())).ok());
  EXPECT_TRUE(
      Check(ChangeEntry({.type = raft::ConfChangeType::kRemoveNode, .node_id = raft::NodeId(5)})).ok());
}

}  // namespace
}  // namespace kvorum::apply
