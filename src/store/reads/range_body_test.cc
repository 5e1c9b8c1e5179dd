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
  static std::string Read(RangeBody& body, size_t bytes) {
    std::string text(bytes, '?');
    EXPECT_EQ(body.Read(text.data(), bytes), absl::OkStatus());
    return text;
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
    RangeBody whole = Open(request);
    RangeBody paused = Open(request);
    const std::string expected = Read(whole, whole.size());
    std::string got;
    while (got.size() < expected.size()) {
      if (random.OneIn(1, 2)) {
        ASSERT_EQ(paused.Pause(), absl::OkStatus());
        ChangeAKey(random);
        if (random.OneIn(1, 9))
          store_->StartCompaction(store_->current_revision() - round % 30).IgnoreError();
        store_->CompactStep(1 + random.Below(20));
      }
      const size_t step = random.Below(random.OneIn(1, 2) ? 20 : 3000);
      got += Read(paused, std::min(step, expected.size() - got.size()));
    }
    ASSERT_EQ(got, expected) << "round " << round;
  }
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
