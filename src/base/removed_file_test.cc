#include "base/removed_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <fstream>
#include <string>

#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"

namespace kvorum {
namespace {

class RemovedFile : public ::testing::Test {
 protected:
  static constexpr off_t kBytes = off_t{16} << 20;

  void SetUp() override { ASSERT_EQ(ftruncate(fd_, kBytes), 0); }
  void TearDown() override { close(fd_); }

  std::string path() const { return directory_.path() + "/file"; }
  off_t SizeAfterRemoval(bool hurry = false) const {
    EXPECT_EQ(unlink(path().c_str()), 0);
    FreeGradually(fd_, [hurry] { return hurry; });
    return lseek(fd_, 0, SEEK_END);
  }

 private:
  testing::TempDirectory directory_;
  const int fd_ = open(path().c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
};

TEST_F(RemovedFile, Shrinks) { EXPECT_LT(SizeAfterRemoval(), kBytes); }

TEST_F(RemovedFile, IsLeftToCloseInAHurry) { EXPECT_EQ(SizeAfterRemoval(/*hurry=*/true), kBytes); }

TEST_F(RemovedFile, StaysWholeUnderAnotherName) {
  ASSERT_EQ(link(path().c_str(), (path() + ".backup").c_str()), 0);
  EXPECT_EQ(SizeAfterRemoval(), kBytes);
}

TEST_F(RemovedFile, StaysWholeForAReader) {
  const std::ifstream reader(path());
  EXPECT_EQ(SizeAfterRemoval(), kBytes);
}

}  // namespace
}  // namespace kvorum
