#include "store/backend/cold_values.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <string>

#include "base/env.h"
#include "base/random.h"
#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"
#include "store/backend/backend_format.h"
#include "store/backend/cache_bypass.h"

namespace kvorum::backend {
namespace {

constexpr size_t kPage = 4096;
constexpr size_t kFileBytes = 4 << 20;

/// A file whose memory map is faked by untouched pages, which are non-resident on any file system.
class ColdFile : public ::testing::Test {
 protected:
  void SetUp() override {
    content_.resize(kFileBytes);
    for (char& byte : content_) byte = static_cast<char>(random_.Next());
    auto file = PosixEnv().OpenForWriting(path(), Env::Create::kTruncate);
    ASSERT_TRUE(file.ok() && (*file)->Append(content_).ok() && (*file)->Sync().ok());
    map_ = {
        static_cast<const char*>(mmap(nullptr, kFileBytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)),
        kFileBytes};
    ASSERT_NE(Bypass(1), nullptr) << "no direct reads in " << directory_.path();
  }
  void TearDown() override { munmap(const_cast<char*>(map_.data()), map_.size()); }

  std::string path() const { return directory_.path() + "/file"; }
  std::unique_ptr<CacheBypass> Bypass(uint64_t memory_bytes) const {
    return CacheBypass::Open(path(), kFileBytes, memory_bytes);
  }
  /// The value starts after the page header.
  std::string_view ValueAt(size_t page, size_t bytes = 15'000) const {
    return map_.substr(page * kPage + 16, bytes);
  }

  static void MakeReads(ColdValues& cold) {
    for (DirectRead& read : cold.reads()) {
      read.filled = std::cmp_equal(
          pread(read.fd, read.buffer.data(), read.buffer.size(), static_cast<off_t>(read.offset)),
          read.buffer.size());
    }
  }

  testing::TempDirectory directory_ = testing::TempDirectory::OnDisk();
  Random random_{1};
  std::string content_;
  std::string_view map_;
};

TEST_F(ColdFile, CopiesHaveTheirValuesAndChecksums) {
  for (int round = 0; round < 30; ++round) {
    std::vector<std::string_view> values;
    for (size_t page = random_.Below(5); page < kFileBytes / kPage - 100; page += random_.Below(5)) {
      // Mostly near the end of a page, where the checksum may need one more.
      const size_t pages = 2 + random_.Below(round % 2 == 0 ? 4 : 90);
      values.push_back(ValueAt(page, pages * kPage - 16 - random_.Below(8)));
      page += pages + 1;
    }
    for (std::string_view& value : values) std::swap(value, values[random_.Below(values.size())]);
    const std::vector<std::string_view> originals = values;
    const auto bypass = Bypass(1 << 30);
    ColdValues cold(values, bypass.get(), map_);
    MakeReads(cold);
    ASSERT_TRUE(cold.UseCopies(values));
    for (size_t i = 0; i < values.size(); ++i) {
      ASSERT_EQ(values[i].size(), originals[i].size());
      const size_t bytes = values[i].size() + kChecksumBytes;
      ASSERT_TRUE(std::string_view(values[i].data(), bytes) ==
                  content_.substr(static_cast<size_t>(originals[i].data() - map_.data()), bytes));
    }
  }
}

TEST_F(ColdFile, NeighboursShareAReadAndAFailedOneLeavesItsValues) {
  const std::string elsewhere(10'000, 'x');
  std::vector<std::string_view> values = {ValueAt(5), ValueAt(100), ValueAt(0), elsewhere, ValueAt(200, 100)};
  const auto bypass = Bypass(1 << 30);
  ColdValues cold(values, bypass.get(), map_);
  ASSERT_EQ(cold.reads().size(), 2);
  EXPECT_TRUE(cold.awaited().empty());
  MakeReads(cold);
  cold.reads()[1].filled = false;
  EXPECT_FALSE(cold.UseCopies(values));
  EXPECT_NE(values[0].data(), ValueAt(5).data());
  EXPECT_EQ(values[1].data(), ValueAt(100).data());
}

TEST_F(ColdFile, BuffersHaveALimitAndGiveItBack) {
  const auto bypass = Bypass(kPage * 4 * 16);  // enough for one buffer
  const auto reads = [&](size_t page) {
    return ColdValues(std::vector{ValueAt(page)}, bypass.get(), map_).reads().size();
  };
  {
    ColdValues first(std::vector{ValueAt(0), ValueAt(100)}, bypass.get(), map_);
    EXPECT_EQ(first.reads().size(), 1);
    EXPECT_EQ(first.awaited().size(), 1);
    EXPECT_EQ(reads(200), 0);
  }
  EXPECT_EQ(reads(300), 1);
}

TEST_F(ColdFile, WhatIsReadInACircleEntersTheCacheOnlyIfItFits) {
  constexpr size_t kValueBytes = 16 << 10;
  constexpr size_t kMemoryBytes = 1 << 20;
  const auto entered = [&](size_t circle_bytes) {
    const auto bypass = Bypass(kMemoryBytes);
    std::vector<bool> cached(circle_bytes / kValueBytes);
    for (int round = 0; round < 8; ++round) {
      for (size_t i = 0; i < cached.size(); ++i)
        cached[i] = cached[i] || !bypass->Miss(i * kValueBytes, kValueBytes);
    }
    return static_cast<size_t>(std::ranges::count(cached, true)) * kValueBytes;
  };
  EXPECT_EQ(entered(kMemoryBytes / 2), kMemoryBytes / 2);
  EXPECT_EQ(entered(kMemoryBytes), 0);
}

}  // namespace
}  // namespace kvorum::backend
