#include "store/reads/deletion_body.h"

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/testing/manual_gauge.h"
#include "base/wire.h"
#include "fmt/format.h"
#include "store/apply/kv.h"
#include "store/backend/memory_backend.h"

namespace kvorum::reads {
namespace {

TEST(DeletionBodyTest, HasAllValuesDespiteACompactionAReloadAndLittleMemory) {
  testing::ManualGauge memory;
  memory.used = memory.limit;
  const std::unique_ptr<backend::MemoryBackend> backend = backend::MemoryBackend::Create();
  const auto store = mvcc::Store::Open({.backend = backend.get(), .memory = &memory}).value();
  Random random(4);
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 100; ++i) {
      const std::string value(random.Below(i % 10 == 0 ? 1 << 20 : 50), static_cast<char>('a' + i % 26));
      store->Begin()->Put(fmt::format("k{:03}", random.Below(1000)), value, LeaseId(0));
    }
    const apply::DeleteRangeRequestView request{.key = "k01", .range_end = "k99", .prev_kv = true};
    const mvcc::RangeResult before = store->Range({.range = {request.key, request.range_end}}).value();
    std::string expected;
    wire::AppendUint(expected, 2, before.records.size());
    for (const std::string_view record : before.records) wire::AppendBytes(expected, 3, record);

    const apply::KvReply reply = apply::ApplyDeleteRange(*store, request, apply::Want::kReply).value();
    ASSERT_NE(reply.deleted, nullptr);
    DeletionBody body(reply.body, std::move(*reply.deleted));
    ASSERT_EQ(store->StartCompaction(reply.revision), absl::OkStatus());
    while (store->CompactStep(1000)) {
    }
    store->BeginReload();
    ASSERT_EQ(store->Reload(), absl::OkStatus());

    std::string got(body.size(), '?');
    for (size_t at = 0, step = 0; at < got.size(); at += step) {
      if (random.OneIn(1, 1 + 20 * round)) {
        ASSERT_EQ(body.Pause(), absl::OkStatus());
      }
      step = std::min<size_t>(random.Below(at < 100 ? 20 : 200'000), got.size() - at);
      ASSERT_EQ(body.Read(&got[at], step), absl::OkStatus());
    }
    ASSERT_TRUE(got == expected) << "round " << round;
  }
}

}  // namespace
}  // namespace kvorum::reads
