#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

namespace kvorum::health {

/// A member had applied `revision` at least `age` ago. The statement stays true in storage and in transit,
/// and depends on no wall clock.
struct RevisionAge {
  int64_t revision = 0;
  std::chrono::nanoseconds age{0};
  bool operator==(const RevisionAge&) const = default;
};
/// Oldest first.
using RevisionAges = std::vector<RevisionAge>;

}  // namespace kvorum::health
