#include "store/apply/quick_entry.h"

#include <string>

#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "store/apply/request.h"
#include "store/v2store/request.h"

namespace kvorum::apply {
namespace {

raft::Entry Request(RequestKind kind, const google::protobuf::MessageLite& body) {
  return {.data = BuildEntry(kind, body.SerializeAsString(), RequestId(7), {})};
}

etcdserverpb::TxnRequest CreateKey() {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("k");
  txn.add_success()->mutable_request_put()->set_key("k");
  txn.add_failure()->mutable_request_range()->set_key("k");
  return txn;
}

TEST(QuickEntry, HasSingleKeysOnly) {
  etcdserverpb::PutRequest put;
  put.set_key("k");
  EXPECT_TRUE(IsQuick(Request(RequestKind::kPut, put)));
  etcdserverpb::DeleteRangeRequest remove;
  remove.set_key("k");
  EXPECT_TRUE(IsQuick(Request(RequestKind::kDeleteRange, remove)));
  EXPECT_TRUE(IsQuick(Request(RequestKind::kTxn, CreateKey())));

  remove.set_range_end("l");
  EXPECT_FALSE(IsQuick(Request(RequestKind::kDeleteRange, remove)));
  etcdserverpb::TxnRequest txn = CreateKey();
  txn.mutable_compare(0)->set_range_end("l");
  EXPECT_FALSE(IsQuick(Request(RequestKind::kTxn, txn)));
  txn = CreateKey();
  txn.mutable_failure(0)->mutable_request_range()->set_range_end("l");
  EXPECT_FALSE(IsQuick(Request(RequestKind::kTxn, txn)));
  txn = CreateKey();
  *txn.add_success()->mutable_request_delete_range() = remove;
  EXPECT_FALSE(IsQuick(Request(RequestKind::kTxn, txn)));
  txn = CreateKey();
  *txn.add_success()->mutable_request_txn() = CreateKey();
  EXPECT_FALSE(IsQuick(Request(RequestKind::kTxn, txn)));
}

TEST(QuickEntry, OfV2ChangesOneKey) {
  const auto is_quick = [](const v2store::Request& request) {
    return IsQuick({.data = v2store::Encode(request)});
  };
  for (const char* method : {"PUT", "POST", "DELETE"}) {
    EXPECT_TRUE(is_quick({.id = 7, .method = method, .path = "/1/k"})) << method;
  }
  EXPECT_FALSE(is_quick({.id = 7, .method = "DELETE", .path = "/1/k", .recursive = true}));
  EXPECT_FALSE(is_quick({.id = 7, .method = "PUT", .path = "/1/" + std::string(1000, 'k')}));
  EXPECT_FALSE(is_quick({.id = 7, .method = "QGET", .path = "/1/k"}));
  EXPECT_FALSE(is_quick({.id = 7, .method = "SYNC"}));
  EXPECT_FALSE(is_quick({.id = 7, .method = "PUT", .path = "/0/version", .value = "3.4.0"}));
}

TEST(QuickEntry, IsSmall) {
  etcdserverpb::PutRequest put;
  put.set_key("k");
  put.set_value(std::string(1 << 20, 'v'));
  EXPECT_FALSE(IsQuick(Request(RequestKind::kPut, put)));
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 100; ++i) txn.add_success()->mutable_request_put()->set_key("k");
  EXPECT_FALSE(IsQuick(Request(RequestKind::kTxn, txn)));
}

TEST(QuickEntry, IsOfAKnownKind) {
  EXPECT_FALSE(IsQuick(raft::Entry{}));
  EXPECT_FALSE(IsQuick(raft::Entry{.type = raft::EntryType::kConfChange}));
  EXPECT_FALSE(IsQuick(raft::Entry{.data = Bytes::Copy("\x12\x03PU")}));
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(1);
  EXPECT_FALSE(IsQuick(Request(RequestKind::kLeaseRevoke, revoke)));
}

}  // namespace
}  // namespace kvorum::apply
