#include "base/cpu_limit.h"

#include <sched.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <fstream>
#include <optional>

#include "base/control_group.h"

namespace kvorum {
namespace {

/// A group's quota in CPUs, rounded up. A group without one says "max" in version 2, and -1 in version 1.
std::optional<size_t> CpuQuotaOf(const std::filesystem::path& folder) {
  int64_t quota = 0;
  int64_t period = 0;
  if (!(std::ifstream(folder / "cpu.max") >> quota >> period)) {
    std::ifstream(folder / "cpu.cfs_quota_us") >> quota;
    std::ifstream(folder / "cpu.cfs_period_us") >> period;
  }
  if (quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<size_t>((quota - 1) / period + 1);
}

}  // namespace

size_t CpuSetSize() {
  // The call fails unless there is room for every CPU of the machine. Linux supports 8,192; a set has 1,024.
  std::array<cpu_set_t, 8> sets{};
  if (sched_getaffinity(0, sizeof sets, sets.data()) != 0) return 1;
  return static_cast<size_t>(CPU_COUNT_S(sizeof sets, sets.data()));
}

size_t CpuLimit(const std::string& root) {
  size_t lowest = CpuSetSize();
  for (const std::filesystem::path& folder : ControlGroupFolders(root, "cpu")) {
    lowest = std::min(lowest, CpuQuotaOf(folder).value_or(lowest));
  }
  return lowest;
}

}  // namespace kvorum
