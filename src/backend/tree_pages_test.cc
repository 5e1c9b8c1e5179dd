#include "backend/tree_pages.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "backend/lmdb_env.h"
#include "base/testing/temp_directory.h"
#include "fmt/format.h"
#include "gtest/gtest.h"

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

  /// What a lack of memory does.
  void DropFromMemory() {
    Close();
    const int fd = open(path().c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    close(fd);
    Open();
  }

  int64_t PagesInMemory() {
    struct stat file {};
    EXPECT_EQ(stat(path().c_str(), &file), 0);
    const auto bytes = static_cast<size_t>(file.st_size);
    std::vector<unsigned char> pages(bytes / table().page_bytes);
    EXPECT_EQ(mincore(MapOf(table()), bytes, pages.data()), 0);
    return std::ranges::count_if(pages, [](unsigned char page) { return (page & 1) != 0; });
  }

  std::vector<std::string_view> PagesTo(std::string_view key) {
    std::vector<std::string_view> pages;
    VisitPagesTo(table(), key, [&](std::string_view page) { pages.push_back(page); });
    return pages;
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

TEST_F(TreePages, AnEmptyTableHasNone) { EXPECT_TRUE(PagesTo("key").empty()); }

TEST_F(TreePages, EndAtTheLeafWhereLmdbFindsTheRecord) {
  constexpr int kRecords = 20'000;
  Fill(kRecords, 10);
  MDB_stat tree{};
  ASSERT_EQ(mdb_stat(table().txn, table().dbi, &tree), 0);
  for (int i = 0; i < kRecords; ++i) {
    const std::vector<std::string_view> pages = PagesTo(Key(i));
    ASSERT_EQ(pages.size(), tree.ms_depth);
    const char* const value = GetRecord(table(), Key(i)).value().value_or("").data();
    ASSERT_TRUE(value > pages.back().begin() && value < pages.back().end()) << i;
  }
  EXPECT_EQ(PagesTo("").back().data(), PagesTo(Key(0)).back().data());
  EXPECT_EQ(PagesTo("\xff").back().data(), PagesTo(Key(kRecords - 1)).back().data());
}

TEST_F(TreePages, SearchesDoNotReadTheValuesAroundThem) {
  constexpr int kRecords = 4'000;
  constexpr int kSearches = 20;
  Fill(kRecords, 8'000);
  DropFromMemory();
  // Until a sample shows that pages are missing.
  for (int i = 0; i < 1'000; ++i) AskForPagesTo(table(), Key(kRecords / 2));
  const int64_t before = PagesInMemory();
  for (int i = 0; i < kRecords; i += kRecords / kSearches) {
    ASSERT_TRUE(LocateRecord(table(), Key(i)).value().has_value());
  }
  EXPECT_LE(PagesInMemory() - before, 3 * kSearches);
}

}  // namespace
}  // namespace kvorum::backend
