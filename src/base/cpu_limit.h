#pragma once

#include <cstddef>
#include <string>

namespace kvorum {

/// The number of CPUs on which the calling thread may run. At least 1.
size_t CpuSetSize();

/// How many threads this process can keep busy: the minimum of the CPU set's size and the control groups'
/// quotas (version 1 or 2), rounded up. At least 1. `root` is prepended to /proc and /sys.
size_t CpuLimit(const std::string& root = "");

}  // namespace kvorum
