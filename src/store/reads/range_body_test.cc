#include "store/reads/range_body.h"

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/testing/manual_gauge.h"
#include "fmt/format.h"
#include "store/backend/memory_backend.h"
#include "store/reads/read_view.h"
#include "store/reads/testing/manual_threads.h"

namespace kvorum::reads {
namespace {

using Request = apply::RangeRequestView;

class RangeBodyTest : public ::testing::Test {
 protected:
  void ChangeAKey(Random& random) {
    const std::string key = fmt::format("k{:03}", random.Below(100));
    if (random.OneIn(1, 5)) return void(store_->Begin()->DeleteRange({key, {}}));
    const std::string value(random.Below(random.OneIn(1, 10) ? 5000 : 50),
                            static_cast<char>('a' + random.Below(26)));
    store_->Begin()->Put(key, value, LeaseId(0));
  }
  Request AnyRequest(Random& random) const {
    Request request{.key = "k0", .range_end = "l", .keys_only = random.OneIn(1, 3)};
    if (random.OneIn(1, 10)) request = {.key = "k007"};
    if (random.OneIn(1, 3)) request.limit = static_cast<int64_t>(random.Below(50));
    if (random.OneIn(1, 3))
      request.revision = std::max(store_->current_revision() - 20, store_->compact_revision());
    if (random.OneIn(1, 5)) request.min_mod_revision = store_->current_revision() - 100;
    if (random.OneIn(1, 3)) {
      request.sort_order = Request::Order::kDescend;
      request.sort_target = static_cast<Request::Target>(random.Below(5));
    }
    return request;
  }
  RangeBody Open(const Request& request) {
    RangeRead read = ReadView(store_.get(), &users_, &limits_, {}).Range(request).value();
    std::optional<absl::StatusOr<RangeAnswer>> result = read.TryNow();
    if (!result) {
      ManualThreads thread;
      std::move(read).Finish({.home = &thread, .bulk = &thread}, std::make_shared<std::atomic<bool>>(),
                             [&result](absl::StatusOr<RangeAnswer> late) { result = std::move(late); });
      thread.Run();
    }
    RangeAnswer answer = std::move(result).value().value();
    return {std::move(answer.records), answer.origin};
  }
  static std::string Read(auto& body, size_t bytes) {
    std::string text(bytes, '?');
    EXPECT_EQ(body.Read(text.data(), bytes), absl::OkStatus());
    return text;
  }
  /// Reads in small steps, between pauses, writes and compactions that keep `kept` revisions.
  std::string ReadSlowly(auto& body, Random& random, int kept) {
    std::string got;
    while (got.size() < body.size()) {
      if (random.OneIn(1, 2)) {
        EXPECT_EQ(body.Pause(), absl::OkStatus());
        ChangeAKey(random);
        if (random.OneIn(1, 9)) store_->StartCompaction(store_->current_revision() - kept).IgnoreError();
        store_->CompactStep(1 + random.Below(20));
      }
      const size_t step = random.Below(random.OneIn(1, 2) ? 20 : 3000);
      got += Read(body, std::min(step, body.size() - got.size()));
    }
    return got;
  }

  testing::ManualGauge memory_;
  const std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  const std::unique_ptr<mvcc::Store> store_ =
      mvcc::Store::Open({.backend = backend_.get(), .memory = &memory_}).value();
  const auth::Store users_{backend_.get(), &NullLogger()};
  const Limits limits_{.checked_bytes = 1000};
};

TEST_F(RangeBodyTest, PausesLaterWritesAndCompactionsDoNotChangeTheBytes) {
  Random random(1);
  for (int i = 0; i < 200; ++i) ChangeAKey(random);
  for (int round = 0; round < 300; ++round) {
    const Request request = AnyRequest(random);
    RangeBody whole = Open(request);
    RangeBody paused = Open(request);
    const std::string expected = Read(whole, whole.size());
    ASSERT_EQ(ReadSlowly(paused, random, round % 30), expected) << "round " << round;
  }
}

TEST_F(RangeBodyTest, ALongTransactionHasTheBytesOfAShortOneDespiteLaterCompactions) {
  Random random(3);
  for (int i = 0; i < 200; ++i) ChangeAKey(random);
  const ReadView view(store_.get(), &users_, &limits_, {});
  const std::atomic<bool> cancelled = false;
  int streamed = 0;
  for (int round = 0; round < 200; ++round) {
    apply::TxnRequestView txn;
    txn.compare.emplace_back().key = random.OneIn(1, 2) ? "k007" : "missing";  // holds if the key is missing
    for (auto* ops : {&txn.success, &txn.failure}) {
      for (uint64_t left = random.Below(4); left > 0; --left) {
        apply::RequestOpView& op = ops->emplace_back();
        op.kind = apply::RequestOpView::Kind::kRange;
        op.range = AnyRequest(random);
        op.range.count_only = random.OneIn(1, 10);
        if (random.OneIn(1, 30)) op.range.revision = random.OneIn(1, 2) ? 1 : INT64_MAX;
      }
    }
    const absl::StatusOr<apply::KvReply> expected = view.Txn(txn);
    absl::StatusOr<TxnAnswer> answer = view.LongTxn(txn, cancelled);
    ASSERT_EQ(answer.status(), expected.status());
    if (!answer.ok()) continue;
    streamed += answer->body.has_ranges() ? 1 : 0;
    EXPECT_EQ(answer->revision, expected->revision);
    ASSERT_EQ(ReadSlowly(answer->body, random, round % 30), expected->body) << "round " << round;
  }
  EXPECT_GT(streamed, 50);
}

TEST_F(RangeBodyTest, APausedRangeHoldsNothingAndFailsAfterACompactionIfMemoryIsShort) {
  Random random(2);
  for (int i = 0; i < 200; ++i) ChangeAKey(random);
  for (const char* key : {"k050", "k051"}) store_->Begin()->Put(key, std::string(5 << 20, 'v'), LeaseId(0));
  RangeBody body = Open({.key = "k0", .range_end = "l"});
  Read(body, 10);
  ASSERT_EQ(body.Pause(), absl::OkStatus());
  EXPECT_LT(body.held_bytes(), 100U);
  store_->Begin()->DeleteRange({"k", "l"});
  memory_.used = memory_.limit;
  ASSERT_EQ(store_->StartCompaction(store_->current_revision()), absl::OkStatus());
  while (store_->CompactStep(1000)) {
  }
  char byte = 0;
  EXPECT_TRUE(mvcc::IsCompacted(body.Read(&byte, 1)));
}

}  // namespace
}  // namespace kvorum::reads
