#include "api/lock/queue_place.h"

#include <memory>
#include <utility>

#include "gtest/gtest.h"

namespace kvorum::lock {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;

/// Keeps the latest transaction for the test to answer. Other calls stay unanswered.
class PendingTxn final : public KeyCalls {
 public:
  void Grant(const etcdserverpb::LeaseGrantRequest& /*request*/,
             Done<etcdserverpb::LeaseGrantResponse> /*done*/) override {}
  void Range(const etcdserverpb::RangeRequest& /*request*/,
             Done<etcdserverpb::RangeResponse> /*done*/) override {}
  void Watch(const etcdserverpb::WatchCreateRequest& /*request*/,
             Done<etcdserverpb::WatchResponse> /*on_response*/) override {}
  void Txn(const TxnRequest& request, Done<TxnResponse> done) override {
    request_ = request;
    done_ = std::move(done);
  }
  void Cancel() override { done_ = nullptr; }

  const TxnRequest& request() const { return request_; }
  void Answer(const TxnResponse& response) { std::exchange(done_, nullptr)(response); }

 private:
  TxnRequest request_;
  Done<TxnResponse> done_;
};

// A retry with the same lease rewrites the key, which changes the mod revision but not the create revision.
TEST(QueuePlace, AnAbandonedCallDeletesItsKeyOnlyIfNoRetryHasWrittenIt) {
  constexpr int64_t kWrittenAt = 7;
  auto owned = std::make_unique<PendingTxn>();
  PendingTxn& calls = *owned;
  const auto place =
      std::make_shared<QueuePlace>(std::move(owned), QueuePlace::Options{.name = "lock", .lease = 1});
  place->Enter([](const absl::Status& status) { ADD_FAILURE() << "the abandoned call got " << status; });

  TxnResponse queued;
  queued.set_succeeded(true);
  queued.mutable_header()->set_revision(kWrittenAt);
  queued.add_responses()->mutable_response_put();
  queued.add_responses()->mutable_response_range()->add_kvs()->set_create_revision(kWrittenAt - 1);
  calls.Answer(queued);
  place->Leave();

  EXPECT_EQ(calls.request().success(0).request_delete_range().key(), "lock/1");
  EXPECT_EQ(calls.request().compare(0).target(), Compare::MOD);
  EXPECT_EQ(calls.request().compare(0).mod_revision(), kWrittenAt);
  calls.Answer(TxnResponse());
}

}  // namespace
}  // namespace kvorum::lock
