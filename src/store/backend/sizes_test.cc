#include <lmdb.h>
#include <sys/stat.h>

#include <future>
#include <memory>
#include <string>

#include <filesystem>

#include "absl/cleanup/cleanup.h"
#include "base/env.h"
#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_backend.h"
#include "store/backend/lmdb_env.h"
#include "store/backend/records.h"

namespace kvorum::backend {
namespace {

using kvorum::testing::TempDirectory;

constexpr int64_t kKiB = 1024;
constexpr int64_t kRecords = 200;

std::string Revision(uint64_t main) {
  std::string key(17, '_');
  EncodeBigEndian64(main, key.data());
  EncodeBigEndian64(0, key.data() + 9);
  return key;
}

std::unique_ptr<Backend> Open(const TempDirectory& directory, bool lock_in_memory = false) {
  LmdbOptions options;
  options.directory = directory.path();
  options.map_size_bytes = uint64_t{1} << 30;
  options.lock_in_memory = lock_in_memory;
  auto backend = OpenLmdbBackend(std::move(options));
  EXPECT_TRUE(backend.ok()) << backend.status();
  return *std::move(backend);
}

void Await(void (Backend::*call)(absl::AnyInvocable<void(absl::Status)>), Backend& backend) {
  std::promise<absl::Status> done;
  (backend.*call)([&](absl::Status status) { done.set_value(std::move(status)); });
  EXPECT_TRUE(done.get_future().get().ok());
}

void PutRecords(Backend& backend, size_t value_bytes) {
  for (uint64_t i = 1; i <= kRecords; ++i) {
    backend.Put(Bucket::kKey, Revision(i), Bytes::Copy(std::string(value_bytes, 'v')));
  }
  Await(&Backend::Commit, backend);
}

void DeleteRecords(Backend& backend) {
  for (uint64_t i = 1; i <= kRecords; ++i) backend.Delete(Bucket::kKey, Revision(i));
  Await(&Backend::Commit, backend);
}

void ExpectSame(const Sizes& a, const Sizes& b) {
  EXPECT_EQ(a.total_bytes, b.total_bytes);
  EXPECT_EQ(a.in_use_bytes, b.in_use_bytes);
  EXPECT_EQ(a.uncounted_bytes, b.uncounted_bytes);
}

// The size includes the overflow pages, the nodes in the leaves, and a few other pages.
TEST(BackendSizes, CountTheLastPageOfALargeValueByHalves) {
  TempDirectory directory;
  auto backend = Open(directory);
  const int64_t empty = backend->sizes().in_use_bytes;
  PutRecords(*backend, 4 * kKiB + 50);
  const Sizes filled = backend->sizes();
  EXPECT_GE(filled.in_use_bytes - empty, kRecords * 6 * kKiB);
  EXPECT_LE(filled.in_use_bytes - empty, kRecords * 6 * kKiB * 103 / 100);
  EXPECT_EQ(filled.uncounted_bytes, kRecords * 2 * kKiB);
  EXPECT_GE(filled.total_bytes + filled.uncounted_bytes,
            static_cast<int64_t>(PosixEnv().FileSize(directory.path() + "/data.mdb").value()));

  // The pages are free now, but the reported file size stays about the same.
  DeleteRecords(*backend);
  const Sizes emptied = backend->sizes();
  EXPECT_LT(emptied.in_use_bytes, empty + 16 * kKiB);
  EXPECT_LT(emptied.total_bytes, filled.total_bytes + 32 * kKiB);
  backend.reset();
  backend = Open(directory);
  ExpectSame(backend->sizes(), emptied);

  Await(&Backend::Defragment, *backend);
  EXPECT_EQ(backend->sizes().uncounted_bytes, 0);
  EXPECT_LT(backend->sizes().total_bytes, empty + 32 * kKiB);
}

TEST(BackendSizes, AreTheSameOfAFileThatAnEarlierReleaseWrote) {
  TempDirectory directory;
  auto backend = Open(directory);
  PutRecords(*backend, 4 * kKiB + 50);
  PutRecords(*backend, 3 * kKiB);  // overwrites them: one page each, more than half full
  EXPECT_GE(backend->sizes().in_use_bytes, kRecords * 4 * kKiB);
  PutRecords(*backend, 9 * kKiB);
  const Sizes sizes = backend->sizes();
  backend.reset();

  MDB_env* env = nullptr;
  ASSERT_EQ(mdb_env_create(&env), 0);
  ASSERT_EQ(mdb_env_open(env, directory.path().c_str(), 0, 0600), 0);
  MDB_txn* txn = nullptr;
  ASSERT_EQ(mdb_txn_begin(env, nullptr, 0, &txn), 0);
  MDB_dbi main = 0;
  ASSERT_EQ(mdb_dbi_open(txn, nullptr, 0, &main), 0);
  MDB_val key = {.mv_size = kFormatKey.size(), .mv_data = const_cast<char*>(kFormatKey.data())};
  MDB_val value = {.mv_size = kFormatValue.size(), .mv_data = const_cast<char*>(kFormatValue.data())};
  ASSERT_EQ(mdb_put(txn, main, &key, &value, 0), 0);
  ASSERT_EQ(mdb_txn_commit(txn), 0);
  mdb_env_close(env);

  backend = Open(directory);
  EXPECT_NEAR(backend->sizes().in_use_bytes, sizes.in_use_bytes, 8 * kKiB);
  EXPECT_EQ(backend->sizes().uncounted_bytes, kRecords * 2 * kKiB);
}

// EndsInHalfPage repeats LMDB's rule for when a value gets overflow pages.
TEST(BackendSizes, KnowWhatLmdbGivesPagesOfItsOwn) {
  TempDirectory directory;
  ASSERT_TRUE(LmdbEnv::Create(directory.path()).ok());
  const auto env = LmdbEnv::Open(directory.path(), 16 << 20, Durability::kOnSync).value();
  for (size_t key_bytes : {1, 17, 510}) {
    for (size_t value_bytes = 1'400; value_bytes < 2'100; ++value_bytes) {
      MDB_txn* const txn = env->BeginWrite().value();
      const absl::Cleanup abort = [&] { mdb_txn_abort(txn); };
      const Table table = env->TableOf(txn, Bucket::kLease);
      ASSERT_TRUE(
          PutRecord(table, std::string(key_bytes, 'k'), std::string(value_bytes, 'v'), Place::kAnywhere)
              .ok());
      MDB_stat stat;
      ASSERT_EQ(mdb_stat(txn, table.dbi, &stat), 0);
      const size_t stored = value_bytes + kChecksumBytes;
      const bool in_half = stat.ms_overflow_pages == 1 && stored + 16 <= stat.ms_psize / 2;
      ASSERT_EQ(EndsInHalfPage(key_bytes, stored, stat.ms_psize), in_half) << key_bytes << " " << value_bytes;
    }
  }
}

// The table is written through a memory map, so a sparse file on a full disk would cause a bus error.
TEST(BackendSizes, TheTableOfReadersHasItsSpaceOnTheDisk) {
  TempDirectory directory;
  const auto backend = Open(directory);
  struct stat table {};
  for (const auto& fd : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    if (std::filesystem::read_symlink(fd, closed).filename() == "lock.mdb (deleted)")
      stat(fd.path().c_str(), &table);
  }
  ASSERT_GT(table.st_size, 0);
  EXPECT_GE(table.st_blocks * 512, table.st_size);
}

#ifndef KVORUM_SANITIZED  // sanitizers make mlock do nothing
int64_t LockedKiB() {
  const std::string status = PosixEnv().ReadFile("/proc/self/status").value();
  return std::stoll(status.substr(status.find("VmLck:") + 6));
}

TEST(BackendSizes, LocksWhatTheFileHasInMemory) {
  TempDirectory directory;
  const int64_t before = LockedKiB();
  auto backend = Open(directory, /*lock_in_memory=*/true);
  PutRecords(*backend, 4 * kKiB);
  const Sizes sizes = backend->sizes();
  const int64_t file = (sizes.total_bytes + sizes.uncounted_bytes) / kKiB;
  EXPECT_GE(LockedKiB() - before, file * 9 / 10);
  EXPECT_LE(LockedKiB() - before, file);
  backend.reset();
  EXPECT_EQ(LockedKiB(), before);
}
#endif

}  // namespace
}  // namespace kvorum::backend
