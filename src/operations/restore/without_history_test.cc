#include "operations/restore/without_history.h"

#include <string>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/backend/memory_backend.h"
#include "store/mvcc/record_format.h"
#include "store/mvcc/store.h"

namespace kvorum::restore {
namespace {

using backend::Bucket;

std::vector<std::string> KeyRecordsOf(backend::ReadView& view) {
  std::vector<std::string> records;
  const auto add = [&records](std::string_view key, std::string_view value) {
    records.push_back(std::string(key).append(value));
    return true;
  };
  EXPECT_EQ(view.Scan(Bucket::kKey, "", "", add), absl::OkStatus());
  return records;
}

/// Raises the revision as a restore does, and returns the records after the compaction, and their hash.
std::pair<std::vector<std::string>, uint32_t> AfterRestore(std::unique_ptr<backend::ReadView> view) {
  const auto database = backend::MemoryBackend::Create();
  database->Replace(std::move(view), {}, [](const absl::Status& status) { EXPECT_TRUE(status.ok()); });
  const mvcc::RevisionKey raised({.main = 1'000'000});
  database->Put(Bucket::kKey, raised.view(), Bytes::Copy(""));
  database->Put(Bucket::kMeta, mvcc::kScheduledCompactKey, Bytes::Copy(raised.view()));
  const std::unique_ptr<mvcc::Store> store = mvcc::Store::Open({.backend = database.get()}).value();
  const uint32_t hash = store->Hash(0).value().hash;
  while (store->CompactStep(1000)) {
  }
  EXPECT_EQ(store->Hash(0).value().hash, hash);
  store->Begin()->Put("k0", "the version continues", LeaseId(0));
  return {KeyRecordsOf(*database->NewReadView()), hash};
}

TEST(WithoutHistory, LeavesWhatTheCompactionAfterARestoreWould) {
  Random random(1);
  for (int round = 0; round < 40; ++round) {
    const auto database = backend::MemoryBackend::Create();
    database->compression().SetEnabled(round % 2 == 0);
    const std::unique_ptr<mvcc::Store> store = mvcc::Store::Open({.backend = database.get()}).value();
    for (int i = 0; i < 60; ++i) {
      const std::unique_ptr<mvcc::WriteTxn> txn = store->Begin();
      for (uint64_t left = 1 + random.Below(3); left > 0; --left) {
        const std::string key = "k" + std::to_string(random.Below(20));
        random.OneIn(1, 3) ? void(txn->DeleteRange({key, {}}))
                           : txn->Put(key, std::string(random.Below(2000), 'v'), LeaseId(0));
      }
      txn->End();
      if (i == 30 && round % 3 == 0) store->StartCompaction(store->current_revision()).IgnoreError();
      store->CompactStep(1);
    }
    std::unique_ptr<backend::ReadView> live = WithoutHistory(database->NewReadView()).value();
    const std::vector<std::string> kept = KeyRecordsOf(*live);
    EXPECT_LE(std::ssize(kept), store->key_count() + 3) << "at most the last revision has other records";
    EXPECT_EQ(kept.back(), KeyRecordsOf(*database->NewReadView()).back());
    EXPECT_EQ(AfterRestore(std::move(live)), AfterRestore(database->NewReadView())) << "round " << round;
  }
}

TEST(WithoutHistory, RefusesAMalformedRecord) {
  const auto database = backend::MemoryBackend::Create();
  database->Put(Bucket::kKey, mvcc::RevisionKey({.main = 2}).view(), Bytes::Copy("\x0a\x7f"));
  EXPECT_TRUE(absl::IsDataLoss(WithoutHistory(database->NewReadView()).status()));
}

}  // namespace
}  // namespace kvorum::restore
