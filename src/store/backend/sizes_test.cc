#include <lmdb.h>
#include <sys/stat.h>

#include <future>
#include <memory>
#include <string>
#include <vector>

#include <filesystem>

#include "absl/cleanup/cleanup.h"
#include "base/env.h"
#include "base/random.h"
#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_backend.h"
#include "store/backend/lmdb_env.h"
#include "store/backend/lmdb_format.h"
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

TEST(BackendSizes, CountRecordsAndNotPages) {
  for (const int64_t value_bytes : {10, 1400, 2100, 4146}) {
    SCOPED_TRACE(value_bytes);
    TempDirectory directory;
    auto backend = Open(directory);
    PutRecords(*backend, value_bytes);
    const Sizes filled = backend->sizes();
    EXPECT_EQ(filled.in_use_bytes - filled.other_bytes, kRecords * RoomFor(value_bytes));
    EXPECT_EQ(filled.reclaimable_bytes(), 0);
    DeleteRecords(*backend);
    backend.reset();
    backend = Open(directory);
    EXPECT_EQ(backend->sizes().in_use_bytes, filled.other_bytes);
  }
}

// Tools defragment while the two sizes differ, so the difference must be real.
TEST(BackendSizes, ADefragmentationReclaimsWhatTheSizesPromise) {
  const std::vector<std::vector<size_t>> mixtures = {
      {900}, {2100}, {2000, 30}, {1320, 1320, 1990}, {10, 9000, 300}};
  for (const std::vector<size_t>& value_bytes : mixtures) {
    SCOPED_TRACE(value_bytes.front());
    TempDirectory directory;
    auto backend = Open(directory);
    constexpr uint64_t kCount = 4000;
    for (uint64_t i = 1; i <= kCount; ++i)
      backend->Put(Bucket::kKey, Revision(i),
                   Bytes::Copy(std::string(value_bytes[i % value_bytes.size()], 'v')));
    Await(&Backend::Commit, *backend);
    Random random(1);
    for (uint64_t i = 1; i <= kCount; ++i) {
      if (random.OneIn(1, 2)) backend->Delete(Bucket::kKey, Revision(i));
    }
    Await(&Backend::Commit, *backend);
    const Sizes sparse = backend->sizes();
    Await(&Backend::Defragment, *backend);
    backend.reset();
    const Sizes packed = Open(directory)->sizes();
    EXPECT_EQ(packed.in_use_bytes, sparse.in_use_bytes);
    EXPECT_EQ(packed.reclaimable_bytes(), 0);
    // How mixed sizes will pack is not known before the copy.
    EXPECT_NEAR(sparse.packed_bytes(), packed.file_bytes,
                packed.file_bytes / (value_bytes.size() == 1 ? 10.0 : 3.0));
  }
}

TEST(BackendSizes, AreTheSameOfAFileThatAnEarlierReleaseWrote) {
  TempDirectory directory;
  auto backend = Open(directory);
  PutRecords(*backend, 4 * kKiB + 50);
  PutRecords(*backend, 100);  // overwrites the records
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
  EXPECT_EQ(backend->sizes().in_use_bytes, sizes.in_use_bytes);
  EXPECT_EQ(backend->sizes().other_bytes, sizes.other_bytes);
}

// HasOwnPages repeats LMDB's rule for when a value gets overflow pages.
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
      ASSERT_EQ(lmdb::HasOwnPages(key_bytes, stored, stat.ms_psize), stat.ms_overflow_pages == 1)
          << key_bytes << " " << value_bytes;
    }
  }
}

// The table is written through a memory map, so a sparse file on a full disk would cause a bus error.
TEST(BackendSizes, TheTableOfReadersHasItsSpaceOnTheDisk) {
  TempDirectory directory;
  const auto backend = Open(directory);
  struct stat table{};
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
  const int64_t file = sizes.file_bytes / kKiB;
  EXPECT_GE(LockedKiB() - before, file * 9 / 10);
  EXPECT_LE(LockedKiB() - before, file);
  backend.reset();
  EXPECT_EQ(LockedKiB(), before);
}
#endif

}  // namespace
}  // namespace kvorum::backend
