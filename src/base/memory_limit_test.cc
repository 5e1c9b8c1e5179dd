#include "base/memory_limit.h"

#include <filesystem>
#include <fstream>

#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"

namespace kvorum {
namespace {

class MemoryLimits : public ::testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = root_.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << '\n';
  }
  uint64_t limit() const { return MemoryLimit(root_.path()); }

 private:
  testing::TempDirectory root_;
};

TEST_F(MemoryLimits, AreTheMachinesWithoutAGroupThatHasOne) {
  const uint64_t machine = limit();
  EXPECT_GT(machine, 1U << 20);
  Write("/proc/self/cgroup", "odd line\n4:memory:/a\n0::/a");
  Write("/sys/fs/cgroup/a/memory.max", "max");
  Write("/sys/fs/cgroup/memory/a/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_EQ(limit(), machine);
}

TEST_F(MemoryLimits, TheLowestOfAGroupAndThoseAboveCounts) {
  Write("/proc/self/cgroup", "0::/kubepods.slice/pod:1/container");
  Write("/sys/fs/cgroup/kubepods.slice/pod:1/container/memory.max", "9000");
  Write("/sys/fs/cgroup/kubepods.slice/other/memory.max", "1000");
  EXPECT_EQ(limit(), 9000);
  Write("/sys/fs/cgroup/kubepods.slice/memory.max", "8000");
  EXPECT_EQ(limit(), 8000);
  Write("/sys/fs/cgroup/kubepods.slice/pod:1/memory.high", "7000");
  EXPECT_EQ(limit(), 7000);
}

TEST_F(MemoryLimits, AContainerOfVersion1SeesItsGroupAtTheTop) {
  Write("/proc/self/cgroup", "5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "5000");
  EXPECT_EQ(limit(), 5000);
}

}  // namespace
}  // namespace kvorum
