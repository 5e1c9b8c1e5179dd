#include "api/v3/first_key.h"

#include <gtest/gtest.h>

#include "proto/rpc.pb.h"

namespace kvorum::api_v3 {
namespace {

using api_methods::FindMethod;

TEST(FirstKey, OfATransactionIsInItsFirstComparisonOrOperation) {
  etcdserverpb::TxnRequest txn;
  const auto first_key = [&txn] {
    return std::string(FirstKeyOf(*FindMethod("/etcdserverpb.KV/Txn"), txn.SerializeAsString()));
  };
  EXPECT_EQ(first_key(), "");
  txn.add_failure()->mutable_request_txn()->add_success()->mutable_request_range()->set_key("nested");
  EXPECT_EQ(first_key(), "nested");
  txn.add_success()->mutable_request_put()->set_key("put");
  EXPECT_EQ(first_key(), "put");
  txn.add_compare()->set_key("compared");
  EXPECT_EQ(first_key(), "compared");
}

TEST(FirstKey, IsNeverTakenFromARequestWithoutKeys) {
  EXPECT_EQ(FirstKeyOf(*FindMethod("/etcdserverpb.KV/Put"), "\n\3key"), "key");
  EXPECT_EQ(FirstKeyOf(*FindMethod("/etcdserverpb.KV/Put"), "\n\7key"), "");
  EXPECT_EQ(FirstKeyOf(*FindMethod("/etcdserverpb.Auth/Authenticate"), "\n\4root"), "");
}

}  // namespace
}  // namespace kvorum::api_v3
