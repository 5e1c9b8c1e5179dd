#include "apply/entry_view.h"

#include <utility>
#include <vector>

#include "base/wire.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "raft/codec.h"

namespace kvorum::apply {
namespace {

using ::testing::HasSubstr;

raft::Entry Normal(std::string_view data) { return {.data = Bytes::Copy(data)}; }

raft::Entry Request(RequestKind kind, std::string_view body) {
  return Normal(BuildEntry(kind, body, RequestId(7), {}).view());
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

TEST(EntryView, RefusesProposalsThatWouldStopMembers) {
  const std::pair<raft::Entry, const char*> cases[] = {
      {Normal("\x12\x03PU"), "no request"},
      {Request(RequestKind::kPut, "\x08\x01"), "a malformed Put request"},
      {Request(RequestKind::kClusterMemberAttrSet, Attributes(MemberId(0x1234), "caf\xe9")), "not UTF-8"},
      {Request(RequestKind::kClusterVersionSet, "\x0a\x03new"), "an invalid cluster version"},
      {Request(RequestKind::kAuthUserAdd, "\x0a\x01\xff"), "not UTF-8"},
      {Request(static_cast<RequestKind>(1400), ""), "a newer release (field 1400)"},
      {Change({.type = raft::ConfChangeType::kAddNode}), "without a member"},
      {Change({.type = raft::ConfChangeType::kAddNode, .node_id = raft::NodeId(5)}),
       "without the data of its member"},
      {Change({.type = raft::ConfChangeType::kAddNode,
               .node_id = raft::NodeId(5),
               .context = Bytes::Copy(R"({"id":6,"peerURLs":["http://a:1"]})")}),
       "two different member IDs"},
  };
  for (const auto& [entry, why] : cases) {
    EXPECT_THAT(std::string(CheckProposal(entry).message()), HasSubstr(why));
  }
}

TEST(EntryView, LetsUsualProposalsPass) {
  etcdserverpb::PutRequest put;
  put.set_key("\xff");  // keys are bytes
  EXPECT_TRUE(CheckProposal(Request(RequestKind::kPut, put.SerializeAsString())).ok());
  EXPECT_TRUE(
      CheckProposal(Request(RequestKind::kClusterMemberAttrSet, Attributes(MemberId(0x1234), "caf\xc3\xa9")))
          .ok());
  EXPECT_TRUE(CheckProposal(Normal(BuildLegacyPut("/0/version", "3.5.0", RequestId(1)).view())).ok());
  EXPECT_TRUE(
      CheckProposal(Change({.type = raft::ConfChangeType::kRemoveNode, .node_id = raft::NodeId(5)})).ok());
}

}  // namespace
}  // namespace kvorum::apply
