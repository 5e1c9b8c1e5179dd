#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <bit>
#include <map>
#include <string>

#include "absl/synchronization/notification.h"
#include "base/env.h"
#include "base/random.h"
#include "base/testing/temp_directory.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "store/backend/backend_format.h"
#include "store/backend/file_check.h"
#include "store/backend/lmdb_backend.h"
#include "store/backend/lmdb_format.h"
#include "store/backend/scrub.h"

namespace kvorum::backend {
namespace {

class DamageTest : public ::testing::Test {
 protected:
  using Records = std::map<std::string, std::string>;

  absl::Status Open() {
    backend_.reset();
    // An emulator keeps a record for each page of the map, at each of thousands of openings.
    auto opened = OpenLmdbBackend({.directory = directory_.path(),
                                   .map_size_bytes = 256 << 20,
                                   .durable_at_close = true,
                                   .on_corruption = [this](const absl::Status&) { ++reports_; }});
    if (opened.ok()) backend_.swap(*opened);
    return opened.status();
  }
  absl::Status Commit() {
    absl::Status result;
    absl::Notification done;
    backend_->Commit([&](absl::Status status) {
      result = std::move(status);
      done.Notify();
    });
    done.WaitForNotification();
    return result;
  }
  /// Puts and deletes keys of all sizes, so that pages split and merge, and some are free.
  void Churn(int commits) {
    for (int i = 0; i < commits; ++i) {
      const uint64_t deleted_of_ten = i % 10 < 7 ? 2 : 9;
      for (int change = 0; change < 100; ++change) {
        const uint64_t number = random_.Below(1500);
        const std::string key = fmt::format("key{:04}", number) + std::string(number % 7 * 30, 'k');
        if (random_.OneIn(deleted_of_ten, 10)) {
          backend_->Delete(Bucket::kLease, key);
          records_.erase(key);
          continue;
        }
        records_[key] = std::string(random_.Below(random_.OneIn(1, 30) ? 9000 : 60), 'v');
        backend_->Put(Bucket::kLease, key, Bytes::Copy(records_[key]));
      }
      ASSERT_EQ(Commit(), absl::OkStatus());
    }
  }
  absl::StatusOr<Records> Scan() {
    Records found;
    absl::Status status = backend_->NewReadView()->Scan(
        Bucket::kLease, "", "", [&](auto key, auto value) { return found.emplace(key, value).second; });
    if (!status.ok()) return status;
    return found;
  }
  void Flip(uint64_t offset, int bit) const {
    const int fd = ::open(path_.c_str(), O_RDWR | O_CLOEXEC);
    char byte = 0;
    ASSERT_EQ(::pread(fd, &byte, 1, static_cast<off_t>(offset)), 1);
    byte = static_cast<char>(byte ^ 1 << bit);
    ASSERT_EQ(::pwrite(fd, &byte, 1, static_cast<off_t>(offset)), 1);
    ::close(fd);
  }
  /// Halves the record count of the page that has `key`. REQUIRES: only one page has `key`
  void DropRecordsAround(const std::string& key) const {
    const std::string file = *PosixEnv().ReadFile(path_);
    const size_t page = file.find(key) / kPageBytes * kPageBytes;
    const uint16_t end = lmdb::Load<lmdb::PageHead>(file, page)->offsets_end;
    const int bit = std::bit_width(end) - 1;
    Flip(page + offsetof(lmdb::PageHead, offsets_end) + bit / 8, bit % 8);
  }
  void FillOnce() {
    ASSERT_EQ(Open(), absl::OkStatus());
    backend_->BeginEntry();
    for (int i = 0; i < 500; ++i)
      backend_->Put(Bucket::kLease, fmt::format("key{:04}", i), Bytes::Copy(std::string(50, 'v')));
    backend_->EndEntry({.index = 1, .term = 1});
    ASSERT_EQ(Commit(), absl::OkStatus());
  }

  kvorum::testing::TempDirectory directory_;
  const std::string path_ = fmt::format("{}/{}", directory_.path(), kDataFile);
  Random random_{7};
  Records records_;
  std::atomic<int> reports_{0};
  std::unique_ptr<Backend> backend_;
};

TEST_F(DamageTest, NothingThatLmdbWritesIsTakenForDamage) {
  ASSERT_EQ(Open(), absl::OkStatus());
  for (int round = 0; round < 100; ++round) {
    // An open view makes the lists of free pages long.
    const std::unique_ptr<ReadView> view = round % 5 == 0 ? backend_->NewReadView() : nullptr;
    Churn(round % 5 == 0 ? 10 : 1);
    ASSERT_EQ(CheckFile(path_).status(), absl::OkStatus());
    ASSERT_EQ(Scan().value_or(Records()), records_);
  }
  EXPECT_EQ(reports_, 0);
}

TEST_F(DamageTest, AFlippedBitInAClosedFileIsFoundOrChangesNothing) {
  ASSERT_EQ(Open(), absl::OkStatus());
  Churn(12);
  backend_.reset();
  const uint64_t pages = *PosixEnv().FileSize(path_) / kPageBytes;
  int found = 0;
  for (int i = 0; i < 1500; ++i) {
    // Mostly in heads and offsets, which no checksum covers.
    const uint64_t page = random_.Below(random_.OneIn(1, 8) ? 2 : pages);
    const uint64_t offset = page * kPageBytes + random_.Below(random_.OneIn(1, 2) ? kPageBytes
                                                              : page < 2          ? 160
                                                                                  : 32);
    const int bit = static_cast<int>(random_.Below(8));
    Flip(offset, bit);
    const absl::Status opened = Open();
    const absl::StatusOr<Records> records = opened.ok() ? Scan() : opened;
    ASSERT_TRUE(records.ok() ? *records == records_ : absl::IsDataLoss(records.status()))
        << "bit " << bit << " at " << offset << ": " << records.status();
    if (opened.ok()) {
      ASSERT_LE(backend_->sizes().total_bytes, static_cast<int64_t>(*CheckFile(path_)))
          << "bit " << bit << " at " << offset;
    }
    found += records.ok() ? 0 : 1;
    backend_.reset();
    Flip(offset, bit);
  }
  EXPECT_GT(found, 300);
}

TEST_F(DamageTest, AScanNoticesRecordsThatAPageHasLost) {
  FillOnce();
  DropRecordsAround("key0250v");
  EXPECT_TRUE(absl::IsDataLoss(Scan().status()));
  EXPECT_EQ(reports_, 1);
}

TEST_F(DamageTest, ACommitDoesNotRewriteADamagedPage) {
  FillOnce();
  DropRecordsAround("key0250v");
  backend_->Delete(Bucket::kLease, "key0250");
  EXPECT_TRUE(absl::IsDataLoss(Commit()));
}

TEST_F(DamageTest, ACommitNoticesAChangedMetaPage) {
  FillOnce();
  for (const size_t page : {0, 1}) Flip(page * kPageBytes + offsetof(lmdb::MetaPage, last_page), 0);
  backend_->Delete(Bucket::kLease, "key0250");
  EXPECT_TRUE(absl::IsDataLoss(Commit()));
}

TEST_F(DamageTest, TheScrubReachesEveryRecordInSmallSteps) {
  FillOnce();
  Scrub scrub(backend_.get());
  int steps = 1;
  while (scrub.Step(1000).value()) ++steps;
  EXPECT_GT(steps, 25);
  Flip(PosixEnv().ReadFile(path_)->find("key0499v") + 20, 0);
  absl::StatusOr<bool> more = true;
  while (more.value_or(false)) more = scrub.Step(1000);
  EXPECT_TRUE(absl::IsDataLoss(more.status()));
}

}  // namespace
}  // namespace kvorum::backend
