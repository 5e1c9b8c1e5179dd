#pragma once

#include <cstddef>
#include <string>

namespace kvorum {

/// The number of CPUs on which the calling thread may run. At least 1.
size_t CpuSetSize();

/// How many threads this process can keep busy: the size of its CPU set, or the quota of one of its control
/// groups (version 1 or 2), rounded up, if that is less. At least 1. `root` stands before /proc and /sys.
size_t CpuLimit(const std::string& root = "");

}  // namespace kvorum
