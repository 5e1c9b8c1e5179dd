#include "base/direct_reader.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <string>
#include <string_view>

#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"

namespace kvorum {
namespace {

constexpr size_t kBlocks = 3 * DirectReader::kMaxInFlight;

struct alignas(DirectRead::kAlignment) Block {
  std::array<char, DirectRead::kAlignment> bytes;
};

class DirectReads : public ::testing::Test {
 protected:
  void SetUp() override {
    const std::string path = directory_.path() + "/file";
    {
      std::ofstream file(path);
      for (size_t i = 0; i < kBlocks; ++i) file << Content(i);
    }
    fd_ = open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
    reader_ = DirectReader::New();
    ASSERT_TRUE(fd_ >= 0 && reader_ != nullptr) << "no direct reads in " << directory_.path();
    for (size_t i = 0; i < kBlocks; ++i) {
      reads_.push_back({.fd = fd_, .offset = i * sizeof(Block), .buffer = blocks_[i].bytes});
    }
  }
  void TearDown() override { close(fd_); }

  static std::string Content(size_t block) {
    std::string content = std::to_string(block);
    content.resize(sizeof(Block), '.');
    return content;
  }
  bool IsRead(size_t i) const {
    return reads_[i].filled && std::string_view(reads_[i].buffer.data(), sizeof(Block)) == Content(i);
  }

  testing::TempDirectory directory_ = testing::TempDirectory::OnDisk();
  int fd_ = -1;
  std::vector<Block> blocks_{kBlocks};
  std::vector<DirectRead> reads_;
  std::unique_ptr<DirectReader> reader_;
};

TEST_F(DirectReads, FailEachOnTheirOwn) {
  reads_[0].fd = -1;
  reads_[100].fd = -1;
  reads_[200].offset = kBlocks * sizeof(Block);
  size_t ended = 0;
  for (DirectRead& read : reads_) reader_->Add(&read, [&ended] { ++ended; });
  reader_->Finish();
  EXPECT_EQ(ended, kBlocks);
  for (size_t i = 0; i < kBlocks; ++i) {
    EXPECT_EQ(reads_[i].filled, i != 0 && i != 100 && i != 200) << i;
    EXPECT_EQ(IsRead(i), reads_[i].filled) << i;
  }
}

TEST_F(DirectReads, TellTheirEndsAndMakeRoomForThoseThatWait) {
  size_t ended = 0;
  for (size_t i = 0; i < kBlocks; ++i) {
    reader_->Add(&reads_[i], [&, i] {
      EXPECT_TRUE(IsRead(i)) << i;
      ++ended;
    });
  }
  reader_->Submit();
  while (ended < kBlocks) {
    pollfd event{.fd = reader_->event_fd(), .events = POLLIN, .revents = 0};
    ASSERT_EQ(poll(&event, 1, 60'000), 1);
    uint64_t count = 0;
    ASSERT_EQ(read(event.fd, &count, sizeof count), 8);
    reader_->Collect();
  }
}

}  // namespace
}  // namespace kvorum
