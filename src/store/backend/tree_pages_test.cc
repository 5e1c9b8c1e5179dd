#include "store/backend/tree_pages.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdint>
#include <memory>
#include <string>

#include "base/testing/temp_directory.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "store/backend/lmdb_env.h"

namespace kvorum::backend {
namespace {

class TreePages : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(LmdbEnv::Create(directory_.path()).ok());
    Open();
  }
  void TearDown() override { Close(); }

  /// Long and of several lengths, so that a small tree is deep.
  static std::string Key(int i) { return fmt::format("{:06}{}", i, std::string(100 + i % 7 * 30, '\xe9')); }

  void Fill(int records, size_t value_bytes) {
    MDB_txn* const write = env_->BeginWrite().value();
    const std::string value(value_bytes, 'v');
    for (int i = 0; i < records; ++i) {
      ASSERT_TRUE(PutRecord(env_->TableOf(write, Bucket::kKey), Key(i), value, Place::kBehindAll).ok());
    }
    ASSERT_TRUE(env_->CommitWrite(write).ok());
    Close();
    Open();
  }

  /// Simulates memory pressure.
  void DropFromMemory() {
    Close();
    const int fd = open(path().c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    close(fd);
    Open();
  }

  /// The bytes that this thread has read from disk.
  static int64_t BytesRead() {
    rusage usage{};
    getrusage(RUSAGE_THREAD, &usage);
    return int64_t{512} * usage.ru_inblock;
  }

  Table table() { return env_->TableOf(read_, Bucket::kKey); }

 private:
  std::string path() const { return directory_.path() + "/data.mdb"; }
  void Open() {
    env_ = LmdbEnv::Open(directory_.path(), 256 << 20, Durability::kEachCommit).value();
    read_ = env_->BeginRead().value();
  }
  void Close() {
    env_->EndRead(read_);
    env_.reset();
  }

  testing::TempDirectory directory_;
  std::shared_ptr<LmdbEnv> env_;
  MDB_txn* read_ = nullptr;
};

TEST_F(TreePages, AnEmptyTableHasNoLeaf) { EXPECT_TRUE(LeafFor(table(), "key").empty()); }

TEST_F(TreePages, TheLeafIsWhereLmdbFindsTheRecord) {
  constexpr int kRecords = 20'000;
  Fill(kRecords, 10);
  for (int i = 0; i < kRecords; ++i) {
    const std::string_view leaf = LeafFor(table(), Key(i));
    const char* const value = GetRecord(table(), Key(i)).value().value_or("").data();
    ASSERT_TRUE(value > leaf.begin() && value < leaf.end()) << i;
  }
  EXPECT_TRUE(LeafFor(table(), "") == LeafFor(table(), Key(0)));
  EXPECT_TRUE(LeafFor(table(), "\xff") == LeafFor(table(), Key(kRecords - 1)));
}

TEST_F(TreePages, SearchesDoNotReadTheValuesAroundThem) {
  constexpr int kRecords = 4'000;
  constexpr int kSearches = 20;
  Fill(kRecords, 16'000);
  DropFromMemory();
  // Brings in the branches, and shows this thread that leaves are missing.
  for (int i = 0; i < kRecords; ++i) LeafFor(table(), Key(i));
  for (int i = 0; i < kRecords / 2; ++i) AskForLeaf(table(), Key(i));
  int wasteful = 0;
  for (int i = kRecords / 2; i < kRecords; i += kRecords / 2 / kSearches) {
    const int64_t before = BytesRead();
    ASSERT_TRUE(LocateRecord(table(), Key(i)).value().has_value());
    if (BytesRead() - before > 4 * static_cast<int64_t>(table().page_bytes)) ++wasteful;
  }
  // A leaf that was loaded with a branch may trigger read-ahead.
  EXPECT_LT(wasteful, kSearches / 4);
}

}  // namespace
}  // namespace kvorum::backend
