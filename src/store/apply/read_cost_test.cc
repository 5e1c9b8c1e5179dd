#include "store/apply/read_cost.h"

#include <atomic>
#include <memory>
#include <string>

#include "fmt/format.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "store/apply/kv.h"
#include "store/backend/memory_backend.h"
#include "store/mvcc/testing/fake_lessor.h"

namespace kvorum::apply {
namespace {

/// Ten keys from "k0" on, with 1000 bytes each.
class ReadCostTest : public ::testing::Test {
 protected:
  ReadCostTest() {
    const auto txn = store_->Begin();
    for (int i = 0; i < 10; ++i) txn->Put(fmt::format("k{}", i), std::string(1000, 'v'), LeaseId(0));
  }
  TxnRequestView View(const std::string& text) {
    etcdserverpb::TxnRequest txn;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &txn)) << text;
    encoded_ = txn.SerializeAsString();
    return ParseTxnRequest(encoded_).value_or(TxnRequestView());
  }
  bool Fits(const std::string& text, ReadCost limit) {
    return ReadsAtMost(*store_, View(text), limit, [](const mvcc::KeyRange&) { return true; }).value();
  }

  std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  std::unique_ptr<mvcc::Store> store_ = mvcc::Store::Open({.backend = backend_.get()}).value();
  std::string encoded_;
};

TEST_F(ReadCostTest, CountsWhateverReadsRecords) {
  const std::string all = "key: 'k' range_end: 'l' ";
  const std::pair<std::string, int64_t> cases[] = {
      {"compare { target: VALUE " + all + "}", 10},
      {"success { request_range { " + all + "} } failure { request_range { " + all + "} }", 20},
      {"success { request_range { " + all + "limit: 2 } }", 3},
      {"success { request_range { " + all + "limit: 2 sort_target: VALUE } }", 10},
      {"success { request_delete_range { " + all + "prev_kv: true } }", 10},
      {"success { request_put { key: 'k1' ignore_value: true } }", 1},
      {"failure { request_txn { compare { target: VALUE " + all +
           "} success { request_range { key: 'k1' } } } }",
       11},
  };
  for (const auto& [text, keys] : cases) {
    EXPECT_TRUE(Fits(text, {.keys = keys, .bytes = keys * 1100})) << text;
    EXPECT_FALSE(Fits(text, {.keys = keys - 1, .bytes = keys * 1100})) << text;
    EXPECT_FALSE(Fits(text, {.keys = keys, .bytes = keys * 1000})) << text;
  }
}

TEST_F(ReadCostTest, CountsNoValueThatIsNeitherComparedNorReturned) {
  EXPECT_TRUE(Fits("compare { key: 'k' range_end: 'l' target: MOD }", {.keys = 10}));
  EXPECT_FALSE(Fits("compare { key: 'k' range_end: 'l' target: MOD }", {.keys = 9}));
  const std::string oldest =
      "success { request_range { key: 'k' range_end: 'l' limit: 1 sort_target: MOD } }";
  EXPECT_TRUE(Fits(oldest, {.keys = 10, .bytes = 2200}));
  EXPECT_FALSE(Fits(oldest, {.keys = 9, .bytes = 2200}));
}

TEST_F(ReadCostTest, DoesNotCountPlainDeletesAndCounts) {
  EXPECT_TRUE(Fits("success { request_delete_range { key: 'k' range_end: 'l' } }", {}));
  EXPECT_TRUE(Fits("success { request_range { key: 'k' range_end: 'l' count_only: true } }", {.keys = 1}));
}

TEST_F(ReadCostTest, CountsWhatTheTransactionPutsItself) {
  const std::string put = "success { request_put { key: 'new' value: '" + std::string(1000, 'v') + "' } } ";
  const std::string get = "success { request_range { key: 'new' } } ";
  EXPECT_TRUE(Fits(put + get, {.keys = 10, .bytes = 1500}));
  EXPECT_FALSE(Fits(put + get + get, {.keys = 10, .bytes = 1500}));
}

TEST_F(ReadCostTest, CountsARevisionThatIsYetToCome) {
  const std::string text = "success { request_range { key: 'k' range_end: 'l' revision: 3 } }";
  EXPECT_TRUE(Fits(text, {.keys = 10, .bytes = 11'000}));
  EXPECT_FALSE(Fits(text, {.keys = 9, .bytes = 11'000}));
}

TEST_F(ReadCostTest, CountsDeletedKeysThatAnOldRevisionWalksOver) {
  {
    const auto txn = store_->Begin();
    for (int i = 0; i < 16'000; ++i) txn->Put(fmt::format("q{}", i), "", LeaseId(0));
  }
  ASSERT_TRUE(store_->Begin()->DeleteRange({"q", "r"}) > 0);
  const std::string text =
      "success { request_range { key: 'q' range_end: 'r' revision: 2 count_only: true } }";
  EXPECT_FALSE(Fits(text, {.keys = 900}));
  EXPECT_TRUE(Fits(text, {.keys = 1100}));
}

TEST_F(ReadCostTest, AReadEndsWhenItIsCancelled) {
  const std::atomic<bool> cancelled = true;
  EXPECT_TRUE(absl::IsCancelled(ChooseBranch(*store_, View("compare { key: 'k1' }"), cancelled,
                                             [](const ChosenBranch&) { return absl::OkStatus(); })));
}

TEST_F(ReadCostTest, ATransactionIsAppliedEvenIfItsReplyIsTooLarge) {
  store_->Begin()->Put("large", std::string(kMaxReplyBytes / 2, 'v'), LeaseId(0));
  const std::string get = "success { request_range { key: 'large' } } ";
  const mvcc::testing::FakeLessor leases;
  const TxnRequestView txn = View(get + get + "success { request_put { key: 'after' } }");
  EXPECT_EQ(
      ApplyTxn(*store_, leases, txn, Want::kReply).status(),
      absl::ResourceExhaustedError("etcdserver: the request was applied, but its response is too large"));
  EXPECT_EQ(store_->Range({.range = {.key = "after"}})->count, 1);
}

}  // namespace
}  // namespace kvorum::apply
