#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include "base/memory_gauge.h"

namespace kvorum {

/// The bytes that this process may use, including page cache: the minimum of the machine's memory and the
/// control groups' limits (version 1 or 2). `root` is prepended to /proc and /sys.
uint64_t MemoryLimit(const std::string& root = "");
/// The same, but nothing if a file exists and cannot be read now, for example for lack of descriptors.
std::optional<uint64_t> CertainMemoryLimit(const std::string& root = "");

/// Measures this process against MemoryLimit. Without /proc, half of the limit counts as used.
const MemoryGauge& ProcessMemory();
/// Reads the limit of ProcessMemory again. Returns whether the limit has changed.
bool RefreshProcessMemoryLimit();

}  // namespace kvorum
