#pragma once

#include <cmath>
#include <cstdint>
#include <string>
#include <string_view>

#include "fmt/format.h"

namespace kvorum {

/// Formats a size as etcd's tools do: "25 kB", "2.1 GB".
inline std::string HumanBytes(uint64_t bytes) {
  if (bytes < 10) return fmt::format("{} B", bytes);
  constexpr std::string_view kUnits[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
  size_t unit = 0;
  double value = static_cast<double>(bytes);
  for (; value >= 1000; value /= 1000) ++unit;
  value = std::floor(value * 10 + 0.5) / 10;
  return value < 10 ? fmt::format("{:.1f} {}", value, kUnits[unit])
                    : fmt::format("{:.0f} {}", value, kUnits[unit]);
}

}  // namespace kvorum
