// The limits that control groups set on memory and CPUs.
#include <sched.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "base/cpu_limit.h"
#include "base/memory_limit.h"
#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"

namespace kvorum {
namespace {

class ControlGroups : public ::testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = root_.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << '\n';
  }
  const std::string& root() const { return root_.path(); }

 private:
  testing::TempDirectory root_;
};

class MemoryLimits : public ControlGroups {
 protected:
  uint64_t limit() const { return MemoryLimit(root()); }
};

class CpuLimits : public ControlGroups {
 protected:
  size_t limit() const { return CpuLimit(root()); }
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

TEST_F(MemoryLimits, AnUnreadableLimitIsNotTakenForNoLimit) {
  EXPECT_EQ(CertainMemoryLimit(root()), std::nullopt);
  Write("/proc/self/cgroup", "0::/a");
  Write("/sys/fs/cgroup/a/memory.max", "");
  EXPECT_EQ(CertainMemoryLimit(root()), std::nullopt);
  Write("/sys/fs/cgroup/a/memory.max", "9000");
  Write("/sys/fs/cgroup/a/memory.high", "max");
  EXPECT_EQ(CertainMemoryLimit(root()), 9000);
}

TEST_F(CpuLimits, AreTheCpuSetsWithoutALowerQuota) {
  Write("/proc/self/cgroup", "5:cpu,cpuacct:/a\n0::/a/b");
  Write("/sys/fs/cgroup/a/b/cpu.max", "max 100000");
  Write("/sys/fs/cgroup/a/cpu.max", "900000000 100000");
  Write("/sys/fs/cgroup/cpu/a/cpu.cfs_quota_us", "-1");
  Write("/sys/fs/cgroup/cpu/a/cpu.cfs_period_us", "100000");
  EXPECT_EQ(limit(), CpuSetSize());
  std::thread([this] {
    cpu_set_t one{};
    CPU_SET(sched_getcpu(), &one);
    ASSERT_EQ(sched_setaffinity(0, sizeof one, &one), 0);
    EXPECT_EQ(limit(), 1);
  }).join();
}

TEST_F(CpuLimits, TheLowestQuotaCountsAndIsRoundedUp) {
  Write("/proc/self/cgroup", "0::/pod/container");
  Write("/sys/fs/cgroup/pod/container/cpu.max", "110000 100000");
  EXPECT_EQ(limit(), std::min<size_t>(CpuSetSize(), 2));
  Write("/sys/fs/cgroup/pod/cpu.max", "1000 100000");
  EXPECT_EQ(limit(), 1);
}

TEST_F(CpuLimits, Version1HasTheQuotaInTwoFiles) {
  Write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000");
  Write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "50000");
  Write("/proc/self/cgroup", "6:cpuset:/docker/abc");
  EXPECT_EQ(limit(), CpuSetSize());
  Write("/proc/self/cgroup", "5:cpuacct,cpu:/docker/abc");
  EXPECT_EQ(limit(), 1);
}

}  // namespace
}  // namespace kvorum
