#include <memory>
#include <string>

#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "store/apply/kv.h"
#include "store/mvcc/testing/damaged_backend.h"
#include "store/mvcc/testing/fake_lessor.h"

namespace kvorum::apply {
namespace {

/// A store in which the record of the key "bad" cannot be read.
class ApplyWithDamage : public ::testing::Test {
 protected:
  void Open(const absl::Status& error) {
    store_.reset();
    backend_ = std::make_unique<mvcc::testing::DamagedBackend>();
    store_ = mvcc::Store::Open({.backend = backend_.get()}).value();
    store_->Begin()->Put("bad", "rotten", LeaseId(0));
    backend_->Damage("rotten", error);
  }
  TxnRequestView View(const std::string& text) {
    etcdserverpb::TxnRequest txn;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &txn)) << text;
    encoded_ = txn.SerializeAsString();
    return ParseTxnRequest(encoded_).value_or(TxnRequestView());
  }

  mvcc::testing::FakeLessor leases_;
  std::unique_ptr<mvcc::testing::DamagedBackend> backend_;
  std::unique_ptr<mvcc::Store> store_;
  std::string encoded_;
};

TEST_F(ApplyWithDamage, ATransactionFailsAndShowsNothing) {
  const std::string put = "{ request_put { key: 'new' } } ";
  const std::string cases[] = {
      "compare { key: 'bad' target: MOD mod_revision: 2 } success " + put + "failure " + put,
      "success " + put + "success { request_txn { compare { key: 'a' range_end: 'z' } } }",
      "success " + put + "success { request_put { key: 'bad' ignore_value: true } }",
      "success " + put + "success { request_put { key: 'bad' prev_kv: true } }",
      "success " + put + "success { request_delete_range { key: 'bad' prev_kv: true } }",
      "success " + put + "success { request_range { key: 'bad' } }",
  };
  // PermissionDenied can also be the ordinary result of a request.
  for (const absl::Status& error : {absl::DataLossError("checksum"), absl::PermissionDeniedError("disk")}) {
    for (const std::string& text : cases) {
      Open(error);
      EXPECT_EQ(ApplyTxn(*store_, leases_, View(text), Want::kReply).status(),
                absl::DataLossError(error.message()))
          << text;
      EXPECT_EQ(store_->current_revision(), 2) << text;
      EXPECT_EQ(store_->Range({.range = {.key = "new"}})->count, 0) << text;
      EXPECT_TRUE(store_->Changes("new", INT64_MAX, 1)->changes.empty()) << text;
    }
  }
}

TEST_F(ApplyWithDamage, AComparisonInAReadFails) {
  Open(absl::DataLossError("checksum"));
  EXPECT_EQ(ReadTxn(*store_, View("compare { key: 'bad' target: MOD mod_revision: 2 }")).status(),
            absl::DataLossError("checksum"));
}

}  // namespace
}  // namespace kvorum::apply
