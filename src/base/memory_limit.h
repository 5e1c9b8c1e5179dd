#pragma once

#include <cstdint>
#include <string>
#include "base/memory_gauge.h"

namespace kvorum {

/// The bytes of memory that this process may use, page cache included: the machine's, or less where one of
/// its control groups (version 1 or 2) says so. `root` stands before /proc and /sys.
uint64_t MemoryLimit(const std::string& root = "");

/// Measures this process against MemoryLimit. Without /proc, half of the limit counts as used.
const MemoryGauge& ProcessMemory();

}  // namespace kvorum
