#include "api/methods/effects.h"

#include <string>

#include "gtest/gtest.h"
#include "proto/console.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::api_methods {
namespace {

TEST(Effects, ATransactionReadsUnlessAnyBranchWrites) {
  etcdserverpb::TxnRequest txn;
  EXPECT_TRUE(TxnOnlyReads(txn.SerializeAsString()));
  txn.add_compare()->set_key("k");
  txn.add_success()->mutable_request_range()->set_key("k");
  etcdserverpb::RequestOp& nested = *txn.add_failure()->mutable_request_txn()->add_failure();
  nested.mutable_request_range()->set_key("k");
  EXPECT_TRUE(TxnOnlyReads(txn.SerializeAsString()));
  nested.mutable_request_put();
  EXPECT_FALSE(TxnOnlyReads(txn.SerializeAsString()));
  nested.mutable_request_delete_range();
  EXPECT_FALSE(TxnOnlyReads(txn.SerializeAsString()));
}

TEST(Effects, TheActionDecides) {
  etcdserverpb::AlarmRequest alarm;
  EXPECT_TRUE(AlarmOnlyReads(alarm.SerializeAsString()));
  alarm.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  EXPECT_FALSE(AlarmOnlyReads(alarm.SerializeAsString()));

  etcdserverpb::DowngradeRequest downgrade;
  downgrade.set_version("3.6");
  EXPECT_TRUE(DowngradeOnlyReads(downgrade.SerializeAsString()));
  downgrade.set_action(etcdserverpb::DowngradeRequest::ENABLE);
  EXPECT_FALSE(DowngradeOnlyReads(downgrade.SerializeAsString()));

  kvorumpb::SettingsRequest settings;
  EXPECT_TRUE(SettingsOnlyReads(settings.SerializeAsString()));
  settings.set_name("quota");
  EXPECT_FALSE(SettingsOnlyReads(settings.SerializeAsString()));
}

TEST(Effects, AMalformedRequestCountsAsAChange) {
  for (const auto only_reads : {&TxnOnlyReads, &AlarmOnlyReads, &DowngradeOnlyReads, &SettingsOnlyReads})
    EXPECT_FALSE(only_reads("\x12\x05"));
  EXPECT_FALSE(TxnOnlyReads("\x12\x02\x0a\x05"));
}

}  // namespace
}  // namespace kvorum::api_methods
